package bypass

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Batch is a record batch in Kafka's format 2.
type Batch []byte

// Where the fields of a batch begin. Its first offset is at 0.
const (
	atLength         = 8 // of all that follows it
	atEpoch          = 12
	atMagic          = 16
	atChecksum       = 17 // of all that follows it
	atAttributes     = 21
	atLastOffset     = 23 // relative to the first
	atFirstTimestamp = 27
	atMaxTimestamp   = 35
	atCount          = 57
	atRecords        = 61
)

// Bits of the attributes' second byte.
const compressionBits, logAppendTimeBit, controlBit = 0b111, 1 << 3, 1 << 5

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (b Batch) int64(at int) int64 { return int64(binary.BigEndian.Uint64(b[at:])) }
func (b Batch) int32(at int) int32 { return int32(binary.BigEndian.Uint32(b[at:])) }
func (b Batch) attributes() byte   { return b[atAttributes+1] }

// First returns the offset at which the batch begins. In a compacted log, no record may be left there.
func (b Batch) First() int64 { return b.int64(0) }

// Compression returns how the batch's records are compressed.
func (b Batch) Compression() kgo.CompressionCodecType {
	return kgo.CompressionCodecType(b.attributes() & compressionBits)
}

// Payload returns the batch's records as they are stored.
func (b Batch) Payload() []byte { return b[atRecords:] }

// isData reports whether b is an undamaged batch of format 2 that holds a producer's records.
func (b Batch) isData() bool {
	return b[atMagic] == 2 && b.attributes()&controlBit == 0 && b.First() >= 0 && b.int32(atLastOffset) >= 0 && b.int32(atCount) > 0 &&
		crc32.Checksum(b[atAttributes:], castagnoli) == uint32(b.int32(atChecksum))
}

// appendPlaceholder appends a batch that has b's header and one record with a key, at b's last offset.
func (b Batch) appendPlaceholder(out, key []byte) []byte {
	start := len(out)
	out = append(out, b[:atRecords]...)
	out = append(out, 0, 0, 0) // the record's length, which is set below; its attributes; its timestamp
	out = binary.AppendVarint(out, int64(b.int32(atLastOffset)))
	out = append(binary.AppendVarint(out, int64(len(key))), key...)
	out = append(out, 0, 0) // an empty value, and no headers

	p := out[start:]
	binary.PutVarint(p[atRecords:], int64(len(p)-atRecords-1)) // below 64, so one byte
	p[atAttributes+1] &^= compressionBits
	binary.BigEndian.PutUint32(p[atCount:], 1)
	binary.BigEndian.PutUint32(p[atLength:], uint32(len(p)-atEpoch))
	binary.BigEndian.PutUint32(p[atChecksum:], crc32.Checksum(p[atAttributes:], castagnoli))
	return out
}
