package frame

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
)

// summary is a way to aggregate values that leave in the order in which they came. inside has those that have not left.
// Cells merge exactly, so all ways give the same bits.
type summary interface {
	reset()
	add(v Value)
	removeFirst(inside []Value)
	result(inside []Value) (v crdt.Value, cut bool)
}

func resultOf(c *crdt.Cell) (v crdt.Value, cut bool) {
	v = c.Result(0)
	return v, (v.IsNull() && c.Overflowed(0)) || (v.Kind() == crdt.KindList && c.Cut(0))
}

// running keeps counting the values that have left.
type running struct{ cell *crdt.Cell }

func (r *running) reset()                            { r.cell.Reset() }
func (r *running) add(v Value)                       { v.AddTo(r.cell) }
func (r *running) removeFirst([]Value)               {}
func (r *running) result([]Value) (crdt.Value, bool) { return resultOf(r.cell) }

// refolded adds all values anew for each result. It is for short frames, and for cells that are too large to keep one for each value.
type refolded struct{ cell *crdt.Cell }

func (r *refolded) reset()              {}
func (r *refolded) add(Value)           {}
func (r *refolded) removeFirst([]Value) {}

func (r *refolded) result(inside []Value) (crdt.Value, bool) {
	r.cell.Reset()
	for _, v := range inside {
		v.AddTo(r.cell)
	}
	return resultOf(r.cell)
}

// counted counts different values.
type counted struct{ times map[crdt.Value]int }

func (c *counted) reset()      { c.times = map[crdt.Value]int{} }
func (c *counted) add(v Value) { c.times[v.Value]++ }

func (c *counted) removeFirst(inside []Value) {
	v := inside[0].Value
	c.times[v]--
	if c.times[v] == 0 {
		delete(c.times, v)
	}
}

func (c *counted) result([]Value) (crdt.Value, bool) { return crdt.Int(int64(len(c.times))), false }

// stacks is a queue of two stacks. Each value is added twice, however long the frame is, and none is subtracted.
type stacks struct {
	// older has a cell for each of the older values, the oldest last. It covers that value and those of them that follow it.
	older      []span
	bytes      []byte
	newer, all *crdt.Cell
}

// span is where a cell is encoded in stacks.bytes.
type span struct{ start, end int }

func (s *stacks) reset() {
	s.older = s.older[:0]
	s.newer.Reset()
}

func (s *stacks) add(v Value) { v.AddTo(s.newer) }

func (s *stacks) removeFirst(inside []Value) {
	if len(s.older) == 0 {
		s.turn(inside)
	}
	s.older = s.older[:len(s.older)-1]
}

// turn makes all values older ones.
func (s *stacks) turn(inside []Value) {
	s.bytes = s.bytes[:0]
	s.newer.Reset()
	s.all.Reset()
	var last span
	for _, v := range slices.Backward(inside) {
		v.AddTo(s.all)
		s.all.Records = uint64(len(inside)) // so that equal aggregates are equal cells, and a long maximum is kept once
		s.bytes = s.all.AppendTo(s.bytes[:last.end])
		if !slices.Equal(s.bytes[last.start:last.end], s.bytes[last.end:]) {
			last = span{last.end, len(s.bytes)}
		}
		s.older = append(s.older, last)
	}
}

func (s *stacks) result([]Value) (crdt.Value, bool) {
	if len(s.older) == 0 {
		return resultOf(s.newer)
	}
	top := s.older[len(s.older)-1]
	s.all.Reset()
	if err := s.all.MergeEncoded(s.bytes[top.start:top.end]); err != nil {
		panic(fmt.Sprintf("frame: a cell does not read what it wrote: %v", err))
	}
	s.all.Merge(s.newer)
	return resultOf(s.all)
}
