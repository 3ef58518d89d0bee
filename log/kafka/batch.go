package kafka

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"sync"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/log"
)

// Facts of Kafka's record batches: a bit of the attributes, and where the length and the checksum end. Each covers all that follows it.
const transactionalBit, lengthEnd, checksumEnd = 1 << 4, 12, 21

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	snappy, _  = kgo.DefaultCompressor(kgo.SnappyCompression()) // it fails only for an unknown codec
)

// batch is the records that one request takes to one partition.
type batch struct {
	log.Partition
	topicID  log.TopicID
	leader   int32
	sequence int32 // of the first record
	known    bool  // the coordinator knows that the transaction has this partition

	count       int32
	first, last int64 // the first timestamp and the highest
	records     []byte
	packed      bytes.Buffer // room for the compressor
	sealed      []byte       // as it is sent
}

var spareBatches = sync.Pool{New: func() any { return new(batch) }}

// free keeps the batch's buffers for another one.
func (b *batch) free() {
	if cap(b.records) <= 2*usualBatch {
		b.count, b.records = 0, b.records[:0]
		spareBatches.Put(b)
	}
}

// add copies a message into the batch.
func (b *batch) add(m *log.Message, timestamp int64) {
	if b.count == 0 {
		b.first, b.last = timestamp, timestamp
	}
	size := 1 + kbin.VarlongLen(timestamp-b.first) + kbin.VarintLen(b.count) + fieldSize(len(m.Key)) + fieldSize(len(m.Value)) +
		kbin.VarintLen(int32(len(m.Headers)))
	for _, h := range m.Headers {
		size += fieldSize(len(h.Key)) + fieldSize(len(h.Value))
	}
	r := append(kbin.AppendVarint(b.records, int32(size)), 0) // a record has no attributes
	r = kbin.AppendVarint(kbin.AppendVarlong(r, timestamp-b.first), b.count)
	r = kbin.AppendVarintBytes(kbin.AppendVarintBytes(r, m.Key), m.Value)
	r = kbin.AppendVarint(r, int32(len(m.Headers)))
	for _, h := range m.Headers {
		r = kbin.AppendVarintBytes(kbin.AppendVarintString(r, h.Key), h.Value)
	}
	b.records, b.count, b.last = r, b.count+1, max(b.last, timestamp)
}

// fieldSize returns what n bytes take with their length before them. Null takes as much as empty.
func fieldSize(n int) int { return kbin.VarintLen(int32(n)) + n }

// seal makes the bytes that are sent. Every try sends the same ones, so a broker recognizes a batch that it has already.
func (b *batch) seal(by identity) {
	whole := kmsg.RecordBatch{PartitionLeaderEpoch: -1, Magic: 2, Attributes: transactionalBit, LastOffsetDelta: b.count - 1,
		FirstTimestamp: b.first, MaxTimestamp: b.last, ProducerID: by.producer, ProducerEpoch: by.epoch, FirstSequence: b.sequence,
		NumRecords: b.count, Records: b.records}
	b.packed.Reset()
	if packed, codec := snappy.Compress(&b.packed, b.records); codec > kgo.CodecNone && len(packed) < len(b.records) {
		whole.Attributes, whole.Records = whole.Attributes|int16(codec), packed
	}
	b.sealed = whole.AppendTo(b.sealed[:0])
	binary.BigEndian.PutUint32(b.sealed[lengthEnd-4:], uint32(len(b.sealed)-lengthEnd))
	binary.BigEndian.PutUint32(b.sealed[checksumEnd-4:], crc32.Checksum(b.sealed[checksumEnd:], castagnoli))
}
