package outbox

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// touchJoin is Touch for the slots of a join. A dirty row stands for all rows that a key has in a window. A record can change those of
// every window that reads its slot, and a version of a lookup's table those of all windows from its time on.
func (s *Step) touchJoin(deltas []crdt.Delta) {
	w := &s.Stage.Window
	var marked window // the first window that was marked for the last key; so were all later ones that its slots change
	keys := s.Stage.Keys()
	markedAt := crdt.MinTime
	for i := range deltas {
		slot := deltas[i].Slot
		first, last := GlobalEnd, GlobalEnd
		switch {
		case w.Kind == keyspace.Global:
		case slot.Time == rows.VersionsTime:
			_, time, _ := rows.CutVersionKey(slot.Key)
			first = w.NextEnd(time)
		default:
			first, last = w.Windows(slot.Time, slot.Class)
		}
		if first > s.Planned() {
			continue
		}
		last = s.acrossSeams(last)
		key, _ := record.Cut(keys.WithoutPart(slot.Key))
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

// acrossSeams returns the last window that reads a slot, given the one that would without seams.
func (s *Step) acrossSeams(last int64) int64 {
	for _, seam := range s.Seams {
		if last >= seam.Until(s.Stage.Selection()) {
			continue
		}
		if further := last + seam.Back(s.Stage.Selection()); further > seam.At {
			last = further
		}
	}
	return last
}
