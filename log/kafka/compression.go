package kafka

import "github.com/twmb/franz-go/pkg/kgo"

// codecs are the values of Config.Compression.
var codecs = map[string]kgo.CompressionCodec{
	"":       kgo.SnappyCompression(),
	"none":   kgo.NoCompression(),
	"snappy": kgo.SnappyCompression(),
	"gzip":   kgo.GzipCompression(),
	"lz4":    kgo.Lz4Compression(),
	"zstd":   kgo.ZstdCompression(),
}

// compression is how Transactors compress batches.
type compression struct {
	usual kgo.Compressor // nil for none
	// stronger are tried in turn on a record that is too large for its topic, since Kafka counts compressed bytes.
	stronger []kgo.Compressor
}

// newCompression returns that of a name in codecs. Whoever names a codec gets no other: a broker or a consumer may lack it.
func newCompression(name string) compression {
	compressor := func(name string) kgo.Compressor {
		c, _ := kgo.DefaultCompressor(codecs[name]) // it fails only for an unknown codec
		return c
	}
	c := compression{usual: compressor(name)}
	if name == "" {
		c.stronger = []kgo.Compressor{compressor("gzip"), compressor("zstd")}
	}
	return c
}
