package frame

import (
	"fmt"
	"slices"
	"sort"

	"github.com/watershed-db/watershed/crdt"
)

const (
	// fewRows is the length of a frame up to which adding all its values anew is the fastest way.
	fewRows = 8
	// A stack has a cell for every stride values. Large cells are further apart, so that they take at most cellBytes for each value.
	stride, cellBytes = 4, 32
)

// stacks is the two-stacks algorithm, for frames that may also slide back. Partial aggregates grow outwards from a pivot, so a frame
// around the pivot is one cell of each stack, and a few values at its ends. Nothing is subtracted.
type stacks struct {
	pivot        int
	older, newer stack
	cell         *crdt.Cell // scratch
}

// stack has cells of the values on one side of the pivot. Each covers those of the one before it.
type stack struct {
	partials []partial
	bytes    []byte
}

// partial is the cell of the values that are nearest to the pivot. Its zero value has none.
type partial struct {
	values     int
	start, end int32 // of its encoding in the stack's bytes
}

func (s *stacks) result(q *queue, from, to int) (crdt.Value, bool) {
	if to-from <= fewRows {
		s.cell.Reset()
		q.addTo(s.cell, from, to)
		return resultOf(s.cell)
	}
	if s.pivot < from || s.pivot > to {
		s.reset()
		s.pivot = to - (to-from)/4 // a late record seldom moves the frame's end back as far
	}
	older := s.older.reach(s.pivot-from, s.cell, func(near, far int) { q.addTo(s.cell, s.pivot-far, s.pivot-near) })
	newer := s.newer.reach(to-s.pivot, s.cell, func(near, far int) { q.addTo(s.cell, s.pivot+near, s.pivot+far) })
	s.cell.Reset()
	s.older.merge(s.cell, older)
	s.newer.merge(s.cell, newer)
	q.addTo(s.cell, from, s.pivot-older.values)
	q.addTo(s.cell, s.pivot+newer.values, to)
	return resultOf(s.cell)
}

func (s *stacks) release(*queue, int) {}

func (s *stacks) truncate(_ *queue, from int) {
	if from < s.pivot {
		s.older.keep(0)
	}
	s.newer.keep(from - s.pivot)
}

func (s *stacks) reset() {
	s.pivot = 0
	s.older.keep(0)
	s.newer.keep(0)
}

func (s *stacks) clone() summary {
	return &stacks{s.pivot, s.older.clone(), s.newer.clone(), s.cell.Clone()}
}

func (s *stacks) size() int { return s.older.size() + s.newer.size() + s.cell.Size() }

// within returns how many of the cells have at most n values, and the last of these.
func (s *stack) within(n int) (count int, last partial) {
	count = sort.Search(len(s.partials), func(i int) bool { return s.partials[i].values > n })
	if count > 0 {
		last = s.partials[count-1]
	}
	return count, last
}

// next returns how many values the cell after this one has.
func (p partial) next() int { return p.values + max(stride, int(p.end-p.start)/cellBytes) }

// reach returns the largest cell of at most n values, and makes those that are missing. add adds the values between two distances
// from the pivot to the scratch cell.
func (s *stack) reach(n int, scratch *crdt.Cell, add func(near, far int)) partial {
	_, p := s.within(n)
	if p.next() > n {
		return p
	}
	scratch.Reset()
	s.merge(scratch, p)
	for p.next() <= n {
		add(p.values, p.next())
		s.bytes = scratch.AppendTo(s.bytes)
		p = partial{p.next(), p.end, int32(len(s.bytes))}
		s.partials = append(s.partials, p)
	}
	return p
}

func (s *stack) merge(into *crdt.Cell, p partial) {
	if p.values == 0 {
		return
	}
	if err := into.MergeEncoded(s.bytes[p.start:p.end]); err != nil {
		panic(fmt.Sprintf("frame: a cell does not read what it wrote: %v", err))
	}
}

// keep drops the cells of more than n values.
func (s *stack) keep(n int) {
	count, last := s.within(n)
	s.partials, s.bytes = s.partials[:count], s.bytes[:last.end]
}

func (s *stack) clone() stack { return stack{slices.Clone(s.partials), slices.Clone(s.bytes)} }
func (s *stack) size() int    { return 16*cap(s.partials) + cap(s.bytes) }
