package store

import (
	"encoding/binary"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
)

// The database has a record for each entry. Version 1 is the entry as package codec writes it. Version 2 says where its data is:
//
//	offset  size    what
//	0       1       version
//	1       8       the segment's name; all numbers are big-endian
//	9       8       the offset in it
//	17      4       the size of the data
//	21      4       its CRC-32C
//	25      to end  the entry without its data, in version 1
const (
	recordVersion = 2
	placeSize     = 25
)

type record struct {
	entry *raft.Log
	place place // zero if the record holds the data itself
}

// place is where a segment has the data of an entry.
type place struct {
	segment, offset uint64
	size, sum       uint32
}

// recordsOf returns records that hold their data themselves.
func recordsOf(entries []*raft.Log) []record {
	return lists.Map(entries, func(e *raft.Log) record { return record{entry: e} })
}

func (r record) size() int {
	if r.place == (place{}) {
		return codec.EntrySize(r.entry)
	}
	return placeSize + codec.EntrySize(r.entry) - len(r.entry.Data)
}

// put writes the record into dst, which has its size.
func (r record) put(dst []byte) {
	if r.place == (place{}) {
		codec.PutEntry(dst, r.entry)
		return
	}
	dst[0] = recordVersion
	binary.BigEndian.PutUint64(dst[1:], r.place.segment)
	binary.BigEndian.PutUint64(dst[9:], r.place.offset)
	binary.BigEndian.PutUint32(dst[17:], r.place.size)
	binary.BigEndian.PutUint32(dst[21:], r.place.sum)
	head := *r.entry
	head.Data = nil
	codec.PutEntry(dst[placeSize:], &head)
}

// decodeRecord fills entry, which shares the bytes of value. It returns the place of the data, if that is in a segment.
func decodeRecord(value []byte, entry *raft.Log) (place, error) {
	if len(value) == 0 || value[0] < recordVersion {
		return place{}, codec.DecodeEntry(value, entry)
	}
	if err := codec.CheckVersion("log entry", int(value[0]), recordVersion); err != nil {
		return place{}, err
	}
	if len(value) < placeSize {
		return place{}, fmt.Errorf("%w Raft log entry: its record of %d bytes is truncated", codec.ErrCorrupt, len(value))
	}
	p := place{
		segment: binary.BigEndian.Uint64(value[1:]), offset: binary.BigEndian.Uint64(value[9:]),
		size: binary.BigEndian.Uint32(value[17:]), sum: binary.BigEndian.Uint32(value[21:]),
	}
	return p, codec.DecodeEntry(value[placeSize:], entry)
}

// batchBytes returns about how much records add to a batch.
func batchBytes(records []record) (size int) {
	for _, r := range records {
		size += logKeySize + r.size() + 16
	}
	return size
}

func appendRecords(batch *pebble.Batch, shard uint32, records []record) error {
	for _, r := range records {
		op := batch.SetDeferred(logKeySize, r.size())
		appendLogKey(op.Key[:0], shard, r.entry.Index)
		r.put(op.Value)
		if err := op.Finish(); err != nil {
			return fmt.Errorf("write Raft log entries: %w", err)
		}
	}
	return nil
}
