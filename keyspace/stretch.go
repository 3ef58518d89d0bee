package keyspace

import (
	"iter"

	"github.com/watershed-db/watershed/crdt"
)

// minStretch is how many cells a Trail must have walked over before a Stretch is worth looking for, or making.
const minStretch = 3

// Stretch is consecutive cells of one session, merged. It is immutable.
type Stretch struct {
	Head, Tail int64  // the slot times of its first and last cell
	Cell       []byte // without its sets
	Sets       crdt.Sets
}

// Stretches keeps a Stretch for each key between reads, so that a long session is not walked again for each of its events.
type Stretches interface {
	// Of returns a stretch that is true of the cells that the Trail looks up, or nil.
	Of(key []byte) *Stretch
	// Renew may call build for a better stretch, whose cells must be before a slot time. That returns nil if it has none.
	Renew(key []byte, build func(before int64) *Stretch)
}

// With makes the trail use and renew some stretches, which may be nil. It is for Watershed's own packages.
func (t *Trail) With(s Stretches) *Trail {
	t.stretches = s
	return t
}

// headOf returns the slot time of the first cell of the session that holds a cell, and how many cells it has walked over.
func (t *Trail) headOf(time int64) (head int64, walked int) {
	gap := t.window.Size
	for s := t.at(time); t.Near(time-gap, s.first, s.last); s = t.at(time) {
		time -= gap
		if walked++; walked == minStretch && t.stretches != nil {
			t.known = t.stretches.Of(t.key)
		}
		if k := t.known; k != nil && k.Head < time && time <= k.Tail { // also after Put, since more events never split a session
			time = k.Head
		}
	}
	return time, walked
}

// Between returns sets and encoded cells that add up to the cells of a session with the slot times in [head, tail].
func (t *Trail) Between(head, tail int64) (sets crdt.Sets, _ iter.Seq[[]byte]) {
	k := t.known
	within := k != nil && !t.edited && head <= k.Head && k.Tail <= tail
	if within {
		sets = k.Sets
	}
	return sets, func(yield func([]byte) bool) {
		for time := head; time <= tail; time += t.window.Size {
			cells := t.Cells(time)
			if within && k.Head == time {
				cells, time = [][]byte{k.Cell}, k.Tail
			}
			for _, cell := range cells {
				if !yield(cell) {
					return
				}
			}
		}
	}
}

// stretchOf merges the cells of a session that are before a slot time. It leaves out the last two, which events out of order often change.
func (t *Trail) stretchOf(r Run, before int64) *Stretch {
	gap := t.window.Size
	tail := min(r.Tail-gap, before) - gap
	if k := t.known; tail <= r.Head || k != nil && k.Head == r.Head && k.Tail >= tail {
		return nil
	}
	var sum *crdt.Cell
	sets, cells := t.Between(r.Head, tail)
	for cell := range cells {
		var err error
		if sum == nil {
			sum, err = crdt.DecodeCell(cell)
		} else {
			err = sum.MergeEncoded(cell)
		}
		if err != nil { // whoever makes the row reports it
			return nil
		}
	}
	if t.Err != nil {
		return nil
	}
	sets, rest, err := sets.With(sum.AppendTo(nil))
	if err != nil {
		return nil
	}
	return &Stretch{Head: r.Head, Tail: tail, Cell: rest, Sets: sets}
}
