package kafka

import (
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/borrowed"
)

// maxPooledBytes is the size of the largest decompression buffer that is kept for the next fetch.
const maxPooledBytes = 8 << 20

// bufferPool keeps the buffers of fetched batches for the next poll. A batch's buffers return to it when Consumer.recycle has recycled
// all of the batch's records. Buffers that the client itself discards go to the garbage collector.
type bufferPool struct {
	bytes, records sync.Pool
}

var (
	_ kgo.PoolDecompressBytes = (*bufferPool)(nil)
	_ kgo.PoolRecords         = (*bufferPool)(nil)
)

// GetDecompressBytes implements kgo.PoolDecompressBytes.
func (p *bufferPool) GetDecompressBytes(compressed []byte, _ kgo.CompressionCodecType) []byte {
	if b, ok := p.bytes.Get().(*[]byte); ok {
		return *b
	}
	return make([]byte, 0, min(4*len(compressed), maxPooledBytes))
}

// PutDecompressBytes implements kgo.PoolDecompressBytes.
func (p *bufferPool) PutDecompressBytes(b []byte) {
	borrowed.Release(b)
	if cap(b) <= maxPooledBytes {
		p.bytes.Put(&b)
	}
}

// GetRecords implements kgo.PoolRecords.
func (p *bufferPool) GetRecords(n int) []kgo.Record {
	if r, ok := p.records.Get().(*[]kgo.Record); ok && cap(*r) >= n {
		return (*r)[:0]
	}
	return make([]kgo.Record, 0, n)
}

// PutRecords implements kgo.PoolRecords.
func (p *bufferPool) PutRecords(r []kgo.Record) { p.records.Put(&r) }
