package spill

import (
	"bytes"
	"cmp"
	"container/heap"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
)

// CellError says that a slot's cell is larger than Limits.Cell.
type CellError struct {
	Slot crdt.Slot
	Size int
}

func (e *CellError) Error() string { return fmt.Sprintf("a cell has %d bytes", e.Size) }

// checkCell fails if a cell has more than most bytes, unless that is 0.
func checkCell(slot crdt.Slot, cell []byte, most int) error {
	if most == 0 || len(cell) <= most {
		return nil
	}
	slot.Key = bytes.Clone(slot.Key)
	return &CellError{slot, len(cell)}
}

// runBlock is the size of the pieces of memory that merged runs are stored in.
const runBlock = 256 << 10

// mergeRuns returns the deltas of two runs as one, which shares no memory with them: of theirs much may be out of date.
func mergeRuns(a, b []crdt.Delta, maxCell int) ([]crdt.Delta, error) {
	out, block := make([]crdt.Delta, 0, max(len(a), len(b))), []byte(nil)
	for len(a) > 0 || len(b) > 0 {
		var d crdt.Delta
		var other []byte // the cell of the same slot in b
		switch order := compareFirst(a, b); {
		case order < 0:
			d, a = a[0], a[1:]
		case order > 0:
			d, b = b[0], b[1:]
		default:
			d, other, a, b = a[0], b[0].Cell, a[1:], b[1:]
		}
		if size := len(d.Slot.Key) + len(d.Cell) + len(other); cap(block)-len(block) < size {
			block = make([]byte, 0, max(runBlock, size))
		}
		start := len(block)
		block = append(block, d.Slot.Key...)
		middle := len(block)
		if other == nil {
			block = append(block, d.Cell...)
		} else {
			var err error
			if block, err = crdt.MergeCells(block, d.Cell, other); err != nil {
				return nil, err
			}
			if err := checkCell(d.Slot, block[middle:], maxCell); err != nil {
				return nil, err
			}
		}
		d.Slot.Key, d.Cell = block[start:middle:middle], block[middle:len(block):len(block)]
		out = append(out, d)
	}
	return out, nil
}

// compareFirst compares the first slots of two runs. An empty one comes last.
func compareFirst(a, b []crdt.Delta) int {
	switch {
	case len(a) == 0:
		return 1
	case len(b) == 0:
		return -1
	}
	return crdt.CompareSlots(a[0].Slot, b[0].Slot)
}

// merged is the slots of several streams in order, each once, with the sum of its cells.
type merged struct {
	heads   heads
	maxCell int
	taken   bool // the least head's slot was given
	slot    crdt.Slot
	cell    []byte
	key     []byte    // of a slot that several streams have,
	sums    [2][]byte // and the last two sums of its cells
	err     error
}

// head is a stream, and the slot that it stands at.
type head struct {
	rows.Stream
	slot crdt.Slot
}

// heads is a heap, with the least slot first.
type heads []head

func (h heads) Len() int           { return len(h) }
func (h heads) Less(i, j int) bool { return crdt.CompareSlots(h[i].slot, h[j].slot) < 0 }
func (h heads) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *heads) Push(x any)        { *h = append(*h, x.(head)) }
func (h *heads) Pop() any {
	*h = (*h)[:len(*h)-1]
	return nil
}

func merge(streams []rows.Stream, maxCell int) *merged {
	m := &merged{maxCell: maxCell}
	for _, s := range streams {
		if s.Next() {
			heap.Push(&m.heads, head{s, s.Slot()})
		}
		m.err = cmp.Or(m.err, s.Err())
	}
	return m
}

// advance moves the least stream on.
func (m *merged) advance() {
	if h := &m.heads[0]; h.Next() {
		h.slot = h.Slot()
		heap.Fix(&m.heads, 0)
	} else {
		m.err = cmp.Or(m.err, h.Err())
		heap.Pop(&m.heads)
	}
}

// take returns the least stream's cell.
func (m *merged) take() []byte {
	cell := m.heads[0].Cell()
	if cell == nil {
		m.err = cmp.Or(m.err, m.heads[0].Err())
	}
	return cell
}

// repeats reports whether another stream stands at the least one's slot.
func (m *merged) repeats() bool {
	h := m.heads
	return len(h) > 1 && !h.Less(0, 1) || len(h) > 2 && !h.Less(0, 2)
}

// Next implements rows.Stream.
func (m *merged) Next() bool {
	if m.taken {
		m.taken = false
		m.advance()
	}
	if m.err != nil || len(m.heads) == 0 {
		return false
	}
	m.slot, m.cell, m.taken = m.heads[0].slot, m.take(), true
	if m.repeats() {
		m.sum()
	}
	return m.err == nil
}

// sum adds the cells that other streams have of the present slot.
func (m *merged) sum() {
	m.key, m.sums[0] = append(m.key[:0], m.slot.Key...), append(m.sums[0][:0], m.cell...)
	for m.err == nil && m.repeats() {
		if m.advance(); m.err != nil {
			return
		}
		sum, err := crdt.MergeCells(m.sums[1][:0], m.sums[0], m.take())
		m.slot.Key, m.cell, m.sums = m.key, sum, [2][]byte{sum, m.sums[0]}
		m.err = cmp.Or(m.err, err, checkCell(m.slot, sum, m.maxCell))
	}
}

// Slot implements rows.Stream.
func (m *merged) Slot() crdt.Slot { return m.slot }

// Cell implements rows.Stream.
func (m *merged) Cell() []byte { return m.cell }

// Err implements rows.Stream.
func (m *merged) Err() error { return m.err }
