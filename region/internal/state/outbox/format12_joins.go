package outbox

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/record"
)

// touchJoin is Touch for the slots of a join before format.Marks. A dirty row stands for all rows that a key has in a window.
func (s *Step) touchJoin(deltas []crdt.Delta) {
	var marked window // the first window that was marked for the last key; so were all later ones that its slots change
	markedAt := crdt.MinTime
	for i := range deltas {
		slot := deltas[i].Slot
		first, last := windowsOf(s.Stage, s.Seams, slot)
		if first > s.Planned() {
			continue
		}
		key, _ := record.Cut(slot.Key)
		if slot.Time == markedAt && string(key) == marked.key {
			last = min(last, marked.end-1)
		}
		if first <= last {
			marked, markedAt = window{first, string(key)}, slot.Time
			s.markFrom(marked, min(last, s.Planned()))
		}
	}
}

// markFrom marks a key in the windows from one to the last, as far as they are above the horizon. If the dirty rows have no room for
// them all, it marks none and takes the cursors back at once. So a version from long ago costs no more than any other.
func (s *Step) markFrom(k window, last int64) {
	w := &s.Stage.Window
	if k.end <= s.Horizon {
		k.end = w.NextEnd(s.Horizon)
	}
	if k.end < last && (last-k.end)/w.Period() >= int64(MaxDirty-s.Pending) {
		if s.Pending > 0 {
			k.end = min(k.end, s.Oldest)
		}
		s.Rewind(below(k.end))
		return
	}
	for ; k.end <= min(last, s.Planned()); k.end = w.NextEnd(k.end) {
		s.markDirty(k)
	}
}
