package httpapi

import (
	"compress/gzip"
	"io"
	"math"
	"net/http"

	"connectrpc.com/connect"
)

// withGzip accepts compressed requests, which some clients send by default. Answers stay uncompressed.
var withGzip = connect.WithHandlerOptions(
	connect.WithCompression("gzip",
		func() connect.Decompressor { return new(boundedGzip) },
		func() connect.Compressor { return gzip.NewWriter(io.Discard) }),
	connect.WithCompressMinBytes(math.MaxInt))

// boundedGzip fails beyond maxBody. Connect's own reader unpacks the rest to report its size, which may be gigabytes.
type boundedGzip struct {
	io.ReadCloser
	unpacked gzip.Reader
}

func (g *boundedGzip) Reset(packed io.Reader) error {
	g.ReadCloser = http.MaxBytesReader(nil, io.NopCloser(&g.unpacked), maxBody)
	return g.unpacked.Reset(packed)
}
