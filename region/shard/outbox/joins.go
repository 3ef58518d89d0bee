package outbox

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// marksSlots reports whether the marks of a stage name its slots, and not only their keys.
func marksSlots(stage *plan.Stage) bool { return stage.Needs().Pairs }

// markSlots is Touch for such a stage.
func (s *Step) markSlots(deltas []crdt.Delta) {
	stage := s.Stage.Source()
	keys := stage.Keys()
	idle := -1 // the last delta that no planned window reads; its neighbours mostly have the same windows
	for i := range deltas {
		slot := deltas[i].Slot
		if idle >= 0 && sameWindows(deltas[idle].Slot, slot) {
			continue
		}
		first, last := windowsOf(stage, s.Seams, slot)
		if first <= s.Horizon {
			first = stage.Window.NextEnd(s.Horizon)
		}
		if last = min(last, s.Planned()); first > last || (s.Share.Skip(first-1) >= last && !s.mayGainRows()) {
			idle = i
			continue
		}
		slot.Key = keys.WithoutPart(slot.Key)
		_, name := record.Cut(slot.Key)
		if input, _ := record.Head(name); isVersion(stage, slot) || input >= len(stage.Inputs) || !stage.OnlyGrows(input) {
			s.marks.altered = s.Index
		}
		s.mark(slotMark(stage, slot), first)
	}
}

// timeSize is the size of a slot's time at the end of its mark.
const timeSize = 8

// slotMark returns the name of a slot's mark. The slots of a key that make rows together are neighbours, so those of an interval join
// don't sort by their times.
func slotMark(stage *plan.Stage, slot crdt.Slot) window {
	var time [timeSize]byte
	k := window{min(slot.Time, GlobalEnd), string(slot.Key) + string(appendTime(time[:0], slot.Time))}
	if stage.Window.Sliced() {
		k.end = GlobalEnd
	}
	return k
}

// markedSlot is the reverse of slotMark.
func markedSlot(key []byte) crdt.Slot {
	n := len(key) - timeSize
	return crdt.Slot{Time: readTime(key[n:]), Key: key[:n]}
}

func isVersion(stage *plan.Stage, slot crdt.Slot) bool {
	return slot.Time == rows.VersionsTime && stage.Needs().Versions
}

// sameWindows reports whether two slots have the same windowsOf, whatever their keys.
func sameWindows(a, b crdt.Slot) bool {
	return a.Time == b.Time && a.Class == b.Class && a.Time != rows.VersionsTime
}

// windowsOf returns the ends of the first and the last window that read a slot of a join. A version is read from its time on.
func windowsOf(stage *plan.Stage, seams []plan.Seam, slot crdt.Slot) (first, last int64) {
	w := &stage.Window
	switch {
	case w.Kind == keyspace.Global:
		return GlobalEnd, GlobalEnd
	case slot.Time == rows.VersionsTime:
		_, time, _ := rows.CutVersionKey(slot.Key)
		return w.NextEnd(time), GlobalEnd
	}
	first, last = w.Windows(slot.Time, slot.Class)
	if stage.ReachesBreaks() {
		return first, GlobalEnd
	}
	for _, seam := range seams {
		if further := last + seam.Back(stage.Selection()); last < seam.Until(stage.Selection()) && further > seam.At {
			last = further
		}
	}
	return first, last
}
