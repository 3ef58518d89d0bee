package over

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// firstChange returns a time before which both states have the same records, given the present key's changed slots in order.
// A bundle's name tells only the beginning of its times, so a busy key's bundles are searched for their first new record.
func (c *timeChanges) firstChange(slots []crdt.Slot) int64 {
	w, past := c.after, c.prefix
	_, named := rows.HeadOf(slots[0])
	if past == nil || w.cache == nil || w.cache.countSince(w.in.Key, named) < cachedRows {
		return named
	}
	return w.firstNew(past, slots)
}

// firstNew returns a time before which some changed slots, in order, have only the records of a prefix.
func (w *overInput) firstNew(past *rows.Prefix, slots []crdt.Slot) int64 {
	_, named := rows.HeadOf(slots[0])
	first := record.BundleTime(named) + record.BundleTimes - 1
	for _, slot := range slots {
		if _, time := rows.HeadOf(slot); time >= first {
			break
		}
		first = min(first, w.in.FirstBeyond(past, slot))
	}
	return first
}
