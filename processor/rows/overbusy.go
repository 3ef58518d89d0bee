package rows

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/record"
)

// firstChange returns a time before which both states have the same records, given the present key's changed slots in order.
// A bundle's name tells only the beginning of its times, so a busy key's bundles are searched for their first new record.
func (c *overChanges) firstChange(slots []crdt.Slot) int64 {
	w, past := c.after, c.before.r.upTo
	_, named := headOf(slots[0])
	if !w.r.grows[0] || past == nil || w.cache == nil || w.cache.passedSince(w.r.key, named) < cachedRows {
		return named
	}
	first := record.BundleTime(named) + record.BundleTimes - 1
	for _, slot := range slots {
		if _, time := headOf(slot); time >= first {
			break
		}
		first = min(first, w.r.firstBeyond(past, slot))
	}
	return first
}

// firstBeyond returns a time before which a slot of the first input has only records of a prefix. It decodes no values.
func (r *JoinReader) firstBeyond(p *Prefix, slot crdt.Slot) int64 {
	_, named := headOf(slot)
	if !r.open(markedSeeker, slot, len(slot.Key)) {
		return named
	}
	found := r.records.Next()
	r.within.passed(r.records.Slot.Key)
	r.fail(r.records.Err())
	if !found || r.records.Cell.Members == nil {
		return named
	}
	b, end := &r.bundle, p.end(0, &kept{name: r.name()})
	for b.Reset(r.name(), r.records.Cell.Members); b.Next(); {
		if b.Offset >= end {
			return b.Time
		}
	}
	r.fail(b.Err())
	return far
}
