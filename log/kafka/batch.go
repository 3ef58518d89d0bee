package kafka

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"math"
	"sync"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/log"
)

// Facts of Kafka's record batches: a bit of the attributes, and where the length and the checksum end. Each covers all that follows it.
const transactionalBit, lengthEnd, checksumEnd = 1 << 4, 12, 21

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// batch is the records that one flight takes to one partition. If the topic refuses so many at once, they go in several requests.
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

	limit  int    // bounds the bytes of records in one request, unless it has a single one; 0 for no bound
	done   part   // the records that are acknowledged
	next   part   // those that follow them in sealed
	sealed []byte // as it is sent

	placed log.Span // the offsets of those that are acknowledged, as far as the broker has told them
}

// part is the size of consecutive records.
type part struct {
	count int32
	bytes int
}

var spareBatches = sync.Pool{New: func() any { return new(batch) }}

// free keeps the batch's buffers for another one.
func (b *batch) free() {
	if cap(b.records) <= 2*usualBatch {
		b.count, b.records, b.done, b.placed = 0, b.records[:0], part{}, log.Span{}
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
func (b *batch) seal(by identity, compressor kgo.Compressor) {
	whole := kmsg.RecordBatch{PartitionLeaderEpoch: -1, Magic: 2, Attributes: transactionalBit, LastOffsetDelta: b.count - 1,
		FirstTimestamp: b.first, MaxTimestamp: b.last, ProducerID: by.producer, ProducerEpoch: by.epoch, FirstSequence: b.sequence,
		NumRecords: b.count, Records: b.records}
	b.next = part{b.count, len(b.records)}
	if b.limit > 0 && len(b.records) > b.limit {
		b.narrow(&whole)
	}
	if compressor != nil {
		b.packed.Reset()
		if packed, codec := compressor.Compress(&b.packed, whole.Records); codec > kgo.CodecNone && len(packed) < len(whole.Records) {
			whole.Attributes, whole.Records = whole.Attributes|int16(codec), packed
		}
	}
	b.sealed = whole.AppendTo(b.sealed[:0])
	binary.BigEndian.PutUint32(b.sealed[lengthEnd-4:], uint32(len(b.sealed)-lengthEnd))
	binary.BigEndian.PutUint32(b.sealed[checksumEnd-4:], crc32.Checksum(b.sealed[checksumEnd:], castagnoli))
}

// narrow leaves in a request only the next records that fit the limit. They keep their sequence numbers, and their offsets count from 0.
func (b *batch) narrow(to *kmsg.RecordBatch) {
	b.next = part{}
	to.Records = nil
	to.MaxTimestamp = math.MinInt64
	for rest := b.records[b.done.bytes:]; len(rest) > 0; {
		length, n := kbin.Varint(rest)
		size := n + int(length)
		if b.next.count > 0 && b.next.bytes+size > b.limit {
			break
		}
		var r kmsg.Record
		_ = r.UnsafeReadFrom(rest[:size]) // add has written it
		r.Length += int32(kbin.VarintLen(b.next.count) - kbin.VarintLen(r.OffsetDelta))
		r.OffsetDelta = b.next.count
		to.Records = r.AppendTo(to.Records)
		to.MaxTimestamp = max(to.MaxTimestamp, b.first+r.TimestampDelta64)
		b.next = part{b.next.count + 1, b.next.bytes + size}
		rest = rest[size:]
	}
	to.NumRecords = b.next.count
	to.LastOffsetDelta = b.next.count - 1
	to.FirstSequence = (b.sequence + b.done.count) & math.MaxInt32
}

// advance passes the sealed records, which a broker has acknowledged. It seals those that follow, and reports whether there are any.
func (b *batch) advance(by identity, with compression) bool {
	b.done = part{b.done.count + b.next.count, b.done.bytes + b.next.bytes}
	if b.done.count == b.count {
		return false
	}
	b.seal(by, with.usual)
	return true
}

// shrink seals less than what a broker has refused as too large, and reports whether it could. A refusal uses no sequence number.
func (b *batch) shrink(by identity, with compression) bool {
	if b.next.count > 1 {
		b.limit = b.next.bytes / 2
		b.seal(by, with.usual)
		return true
	}
	refused := len(b.sealed)
	for _, compressor := range with.stronger {
		b.seal(by, compressor)
		if len(b.sealed) < refused {
			return true
		}
	}
	return false
}
