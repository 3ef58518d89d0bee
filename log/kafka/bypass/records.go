package bypass

import (
	"fmt"
	"unsafe"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/prefetch"
	"github.com/watershed-db/watershed/log"
)

// ahead is how many bytes before their turn records are prefetched. Only a record's length tells where the next one is, so each would
// wait for memory.
const ahead = 2 << 10

// Records reads the records of one batch. They are the same as the client would make of it, since their hashes are stored.
type Records struct {
	head  [atRecords]byte // of the batch, whose buffer may be in other use once it is decompressed
	rest  []byte
	left  int32
	names []string // of the last record's headers, which the next one mostly repeats
}

// Records returns a reader of the batch's records. plain is its Payload after decompression.
func (b Batch) Records(plain []byte) Records {
	return Records{head: [atRecords]byte(b), rest: plain, left: b.int32(atCount)}
}

// More reports whether any records are left.
func (r *Records) More() bool { return r.left > 0 }

// Append appends records to out until it has limit, and their headers to headers. It skips those below offset from. They share their
// bytes with the batch. If a record is malformed, Append returns the ones before it and an error.
func (r *Records) Append(out []log.Record, headers *[]crdt.Header, from int64, limit int) ([]log.Record, error) {
	batch := Batch(r.head[:])
	first, began, relative := batch.First(), batch.int64(atFirstTimestamp), int64(1)
	if batch.attributes()&logAppendTimeBit != 0 {
		began, relative = batch.int64(atMaxTimestamp), 0
	}
	for ; r.left > 0 && len(out) < limit; r.left-- {
		size, at := varint(r.rest, 0)
		if size < 1 || size > int64(len(r.rest)-at) {
			return out, r.malformed()
		}
		if len(r.rest) > ahead {
			prefetch.Bytes(unsafe.Pointer(&r.rest[ahead]), min(int(size), ahead))
		}
		b := r.rest[at : at+int(size)]
		r.rest = r.rest[at+int(size):]
		time, at := varlong(b, 1) // after the attributes
		offset, at := varint(b, at)
		key, at := field(b, at)
		value, at := field(b, at)
		count, at := varint(b, at)
		var own []crdt.Header
		if count > 0 {
			own, at = r.headers(b, at, count, headers)
		}
		if at > len(b) {
			return out, r.malformed()
		}
		if first+offset >= from {
			out = append(out, log.Record{})
			to := &out[len(out)-1]
			to.Offset, to.Timestamp, to.Key, to.Value, to.Headers = first+offset, Timestamp(began+relative*time), key, value, own
		}
	}
	return out, nil
}

func (r *Records) malformed() error {
	batch := Batch(r.head[:])
	count := batch.int32(atCount)
	return fmt.Errorf("corrupt Kafka record batch: record %d of %d in the batch at offset %d is malformed, so the partition can't be read past this batch; if this persists, inspect the batch on the broker, for example with kafka-dump-log.sh", count-r.left+1, count, batch.First())
}

// headers reads a record's headers into arena.
func (r *Records) headers(b []byte, at int, count int64, arena *[]crdt.Header) ([]crdt.Header, int) {
	first := len(*arena)
	for i := 0; int64(i) < count && at <= len(b); i++ {
		var name, value []byte
		name, at = field(b, at)
		value, at = field(b, at)
		if i == len(r.names) {
			r.names = append(r.names, "")
		}
		if r.names[i] != string(name) {
			r.names[i] = string(name)
		}
		*arena = append(*arena, crdt.Header{Key: r.names[i], Value: value})
	}
	return (*arena)[first:len(*arena):len(*arena)], at
}

// Timestamp converts the milliseconds of a Kafka record. After the year 2262 they overflow, as if counted in nanoseconds. That must
// stay, since they are a part of the hashes that stored points have.
func Timestamp(ms int64) int64 {
	ns := ms * 1e6
	if ns < 0 {
		return log.NoTimestamp
	}
	return ns / 1e6
}

// The functions below read a value at an index, and return the index after it. That is beyond the end of b once anything is malformed.

func varint(b []byte, at int) (int64, int) {
	if u, n := short(b, at); n > 0 {
		return u>>1 ^ -(u & 1), at + n
	}
	v, n := kbin.Varint(b[min(at, len(b)):])
	if n <= 0 {
		return 0, len(b) + 1
	}
	return int64(v), at + n
}

func varlong(b []byte, at int) (int64, int) {
	if u, n := short(b, at); n > 0 {
		return u>>1 ^ -(u & 1), at + n
	}
	v, n := kbin.Varlong(b[min(at, len(b)):])
	if n <= 0 {
		return 0, len(b) + 1
	}
	return v, at + n
}

// short reads an unsigned varint of one or two bytes, as nearly all are. Its length is 0 for any other.
func short(b []byte, at int) (int64, int) {
	if at < len(b) && b[at] < 0x80 {
		return int64(b[at]), 1
	}
	if at+1 < len(b) && b[at+1] < 0x80 {
		return int64(b[at]&0x7f) | int64(b[at+1])<<7, 2
	}
	return 0, 0
}

// field reads bytes with their length before them. A negative length is null.
func field(b []byte, at int) ([]byte, int) {
	size, at := varint(b, at)
	switch {
	case size < 0:
		return nil, at
	case size > int64(len(b)-at):
		return nil, len(b) + 1
	}
	end := at + int(size)
	return b[at:end:end], end
}
