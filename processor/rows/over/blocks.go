package over

import (
	"slices"
	"sort"

	"github.com/watershed-db/watershed/processor/frame"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

const (
	// A block has at least blockRows rows. Reading one costs about as much as merging blocksPerRow blocks, so the blocks of a large key
	// grow with the square root of its rows.
	blockRows, blocksPerRow = 16, 16
	// blockBytes is about what a block takes besides its totals.
	blockBytes = 96
)

// subtotal is what the ranks and the unbounded frames of a sorted plan.Over need of the rows in a range of positions.
type subtotal struct {
	rows, peerGroups int64
	totals           []*frame.Total // by frame; nil for ranks and bounded frames
}

func newSubtotal(over *plan.Over) *subtotal {
	s := &subtotal{totals: make([]*frame.Total, len(over.Frames))}
	for i := range over.Frames {
		if f := &over.Frames[i]; f.From == plan.Unbounded && f.Ranks == plan.NoRank {
			s.totals[i] = frame.NewTotal(f)
		}
	}
	return s
}

func (s *subtotal) add(n *sortedRow) {
	s.rows++
	if !n.peer {
		s.peerGroups++
	}
	for i, t := range s.totals {
		if t != nil {
			t.Add(n.args[i], n.Time, n.tie)
		}
	}
}

func (s *subtotal) merge(other *subtotal) {
	s.rows += other.rows
	s.peerGroups += other.peerGroups
	for i, t := range s.totals {
		if t != nil {
			t.Merge(other.totals[i])
		}
	}
}

// block has the subtotal of a key's rows at the positions in [from, to). That is nil once one of them has changed.
type block struct {
	from, to int64
	*subtotal
}

// blocks cover all positions, in order.
type blocks []block

// find returns the index of the block that has a position.
func (b blocks) find(position int64) int {
	return sort.Search(len(b), func(i int) bool { return b[i].to > position })
}

// invalidate forgets the subtotal that has a position. b may be nil.
func (b blocks) invalidate(position int64) {
	if b != nil {
		b[b.find(position)].subtotal = nil
	}
}

// without returns a copy that is valid for a state which differs at some positions.
func (b blocks) without(changes []sortedChange) blocks {
	b = slices.Clone(b)
	for _, c := range changes {
		b.invalidate(c.position)
	}
	return b
}

// size returns about how many bytes the blocks take. All must be valid.
func (b blocks) size() int {
	size := blockBytes * len(b)
	for i := range b {
		for _, t := range b[i].totals {
			if t != nil {
				size += t.Size()
			}
		}
	}
	return size
}

// push appends a block, or merges it into the last one if both together have at most some rows.
func (b blocks) push(next block, rows int64) blocks {
	if len(b) == 0 || b[len(b)-1].rows+next.rows > rows {
		return append(b, next)
	}
	last := &b[len(b)-1]
	last.merge(next.subtotal)
	last.to = next.to
	return b
}

// refresh returns valid blocks of the present key. It reads the rows for which the cached ones, which it consumes, have no subtotal.
func (w *sortedWalk) refresh(cached blocks) blocks {
	if cached == nil {
		cached = blocks{{from: -rows.Far, to: rows.Far}}
	}
	fresh := make(blocks, 0, len(cached)+1)
	rows := func() int64 { return int64(max(blockRows, max(len(cached), len(fresh))/blocksPerRow)) }
	for _, b := range cached {
		if b.subtotal == nil {
			b.subtotal = newSubtotal(w.Over)
			for n := range w.between(b.from, b.to) {
				if n.tie == 0 && b.rows >= rows() {
					fresh = append(fresh, block{b.from, n.Time, b.subtotal})
					b.from, b.subtotal = n.Time, newSubtotal(w.Over)
				}
				b.add(n)
			}
		}
		fresh = fresh.push(b, rows())
	}
	return fresh
}

// addUp adds the present key's rows at the positions in [from, to) to a subtotal.
func (w *sortedWalk) addUp(s *subtotal, from, to int64) {
	readTo := func(end int64) {
		if from < end {
			for n := range w.between(from, end) {
				s.add(n)
			}
		}
	}
	for _, b := range w.blocks[w.blocks.find(from):w.blocks.find(to)] {
		if b.subtotal != nil && b.from >= from {
			readTo(b.from)
			s.merge(b.subtotal)
			from = b.to
		}
	}
	readTo(to)
}
