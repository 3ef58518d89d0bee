package rows

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
)

// Sorted is a Cursor over deltas in memory.
type Sorted struct {
	deltas []crdt.Delta
	at     int
}

// NewSorted returns a cursor that stands before the first of some deltas, which are in slot order.
func NewSorted(deltas []crdt.Delta) *Sorted { return &Sorted{deltas, -1} }

// Next implements Stream.
func (s *Sorted) Next() bool {
	s.at++
	return s.at < len(s.deltas)
}

// SeekGE implements Cursor.
func (s *Sorted) SeekGE(to crdt.Slot) bool {
	s.at, _ = slices.BinarySearchFunc(s.deltas, to, func(d crdt.Delta, to crdt.Slot) int { return crdt.CompareSlots(d.Slot, to) })
	return s.at < len(s.deltas)
}

// Slot implements Stream.
func (s *Sorted) Slot() crdt.Slot { return s.deltas[s.at].Slot }

// Cell implements Stream.
func (s *Sorted) Cell() []byte { return s.deltas[s.at].Cell }

// Err implements Stream.
func (s *Sorted) Err() error { return nil }
