package record

import (
	"encoding/binary"

	"github.com/watershed-db/watershed/crdt"
)

// Stamp says which record has made a cell. In a consistent job, each record's cells wait in an inbox under stamped slots, until a cut has them.
type Stamp struct {
	Time        int64 // by which cuts take the record
	Offset      int64
	Input       uint16
	Partition   int32
	Incarnation uint32
}

// StampSize is by how many bytes a stamped slot's key is longer.
const StampSize = 8 + 2 + 4 + 4 + 8

// StampOf returns the stamp of a source's record.
func StampOf(source *crdt.Source, offset, time int64) Stamp {
	return Stamp{Time: time, Offset: offset, Input: source.Input, Partition: source.Partition, Incarnation: source.Incarnation}
}

// BulkStamp returns the stamp that a source's records share if the next cut is sure to have them: those before an offset, and up to a time.
// Their cells add up as in any other job, and pass the inbox by.
func BulkStamp(source *crdt.Source, end, upTo int64) Stamp { return StampOf(source, -end, upTo) }

// Bulk returns the offset of a BulkStamp. ok is false for the stamp of a single record.
func (s *Stamp) Bulk() (end int64, ok bool) { return -s.Offset, s.Offset < 0 }

// Source returns the record's source, given what all stamps of its origin and input share.
func (s *Stamp) Source(origin crdt.RegionID, topic string) crdt.Source {
	return crdt.Source{Input: s.Input, Region: origin, Topic: topic, Partition: s.Partition, Incarnation: s.Incarnation}
}

// On returns a slot with the stamp, whose key it appends to room. Such slots sort by the stamp's time. They still begin with their keys, and so
// with the prefixes of their stages.
func (s *Stamp) On(slot crdt.Slot, room []byte) crdt.Slot {
	key := binary.BigEndian.AppendUint64(append(room, slot.Key...), uint64(slot.Time))
	key = binary.BigEndian.AppendUint16(key, s.Input)
	key = binary.BigEndian.AppendUint32(key, uint32(s.Partition))
	key = binary.BigEndian.AppendUint32(key, s.Incarnation)
	key = binary.BigEndian.AppendUint64(key, uint64(s.Offset))
	return crdt.Slot{Time: s.Time, Class: slot.Class, Key: key}
}

// CutStamp is the inverse of On. The slot shares the bytes of the stamped one. ok is false if that is too short for a stamp.
func CutStamp(stamped crdt.Slot) (slot crdt.Slot, s Stamp, ok bool) {
	end := len(stamped.Key) - StampSize
	if end < 0 {
		return slot, s, false
	}
	tail := stamped.Key[end:]
	slot = crdt.Slot{Time: int64(binary.BigEndian.Uint64(tail)), Class: stamped.Class, Key: stamped.Key[:end:end]}
	s = Stamp{
		Time:        stamped.Time,
		Input:       binary.BigEndian.Uint16(tail[8:]),
		Partition:   int32(binary.BigEndian.Uint32(tail[10:])),
		Incarnation: binary.BigEndian.Uint32(tail[14:]),
		Offset:      int64(binary.BigEndian.Uint64(tail[18:])),
	}
	return slot, s, true
}
