package batcher

import (
	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/batch"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/times"
)

// StampRecords gives each record slots of its own, which say where and when it is from; see record.Stamp. Shards need that of a consistent job.
// It must precede the first record.
func (f *Batcher) StampRecords() { f.stamps = true }

// StampInBulk gives a source's next records a record.BulkStamp, if they are before an offset and no later than a time.
func (f *Batcher) StampInBulk(source crdt.Source, end, upTo int64) {
	if i, ok := f.find(source); ok {
		f.sources[i].bulkEnd, f.sources[i].bulkUpTo = end, upTo
	}
}

// noteTime sets the time by which cuts take the last judged record, given its own. It is a function of the log's prefix, and lies within
// what the source's point tells: a late record gets the earliest time that is still to come, and one without a time that of the one before.
func (s *fed) noteTime(own int64) {
	in, watermark := s.op.Input(), s.op.Point().Watermark
	switch {
	case in.Clock: // it has no watermark, and the current time must not run ahead of the records that a cut holds back
		s.time = max(own, times.Min)
	case watermark == crdt.MinTime:
		s.time = times.Min
	case own == crdt.MinTime:
		s.time = watermark + in.Bound
	default:
		s.time = min(max(own, watermark-in.CutDelay()), watermark+in.Bound)
	}
}

// stamped returns a slot of the last judged record with its stamp. The key is valid until the next call.
func (f *Batcher) stamped(s *fed, offset int64, slot crdt.Slot) crdt.Slot {
	stamp := record.StampOf(&s.source, offset, s.time)
	if offset < s.bulkEnd && s.time <= s.bulkUpTo {
		stamp = record.BulkStamp(&s.source, s.bulkEnd, s.bulkUpTo)
	}
	slot = stamp.On(slot, f.stampedKey[:0])
	f.stampedKey = slot.Key
	return slot
}

// keep adds a record that is kept whole to a shard's batch.
func (f *Batcher) keep(s *fed, offset int64, kept *batch.Record, to shardBatch) {
	if !f.stamps {
		f.bytes += kept.Into(to[s.batch])
		return
	}
	stamped := *kept
	stamped.Slot = f.stamped(s, offset, kept.Slot)
	f.bytes += stamped.Into(to[s.batch])
}

// addStamped adds the last judged record to the aggregates of its stamped slot. That is mostly new, so it does not wait for a lookup.
func (f *Batcher) addStamped(s *fed, offset int64, keyHash uint64, to *batch.Batch) {
	var c batch.Contribution
	s.op.Contribute(&c, keyHash)
	c.Slot = f.stamped(s, offset, c.Slot)
	c.SetHash(xxh3.Hash(c.Slot.Key))
	before := to.Size()
	to.Add(&c)
	f.bytes += to.Size() - before
}
