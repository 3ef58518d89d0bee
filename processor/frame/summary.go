package frame

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
)

// queue has the values of a sequence that are not null, from some index on.
type queue struct {
	first  int
	values []Value
}

func (q *queue) end() int                     { return q.first + len(q.values) }
func (q *queue) at(i int) Value               { return q.values[i-q.first] }
func (q *queue) between(from, to int) []Value { return q.values[from-q.first : to-q.first] }

// addTo adds the values in [from, to) to a cell.
func (q *queue) addTo(c *crdt.Cell, from, to int) {
	for _, v := range q.between(from, to) {
		v.addTo(c)
	}
}

// summary is a way to aggregate ranges of a queue, each of which is near the last one. Cells merge exactly, so all ways give the same bits.
type summary interface {
	// result aggregates the values in [from, to). That of a running frame also has all that were released.
	result(q *queue, from, to int) (v crdt.Value, cut bool)
	// release precedes the removal of the values before an index, and truncate that of the values from an index on.
	release(q *queue, before int)
	truncate(q *queue, from int)
	reset()
	clone() summary
	size() int
}

func resultOf(c *crdt.Cell) (v crdt.Value, cut bool) {
	v = c.Result(0)
	return v, (v.IsNull() && c.Overflowed(0)) || (v.Kind() == crdt.KindList && c.Cut(0))
}

// running is the summary of an unbounded frame whose cell is small.
type running struct {
	released *crdt.Cell
	all      *crdt.Cell // nil, or of the values before to
	to       int
}

func (r *running) result(q *queue, _, to int) (crdt.Value, bool) {
	if to == q.first {
		return resultOf(r.released)
	}
	if r.all == nil || r.to < q.first || r.to > to {
		r.all, r.to = r.released.Clone(), q.first
	}
	q.addTo(r.all, r.to, to)
	r.to = to
	return resultOf(r.all)
}

func (r *running) release(q *queue, before int) { q.addTo(r.released, q.first, before) }

func (r *running) truncate(_ *queue, from int) {
	if r.to > from {
		r.all = nil
	}
}

func (r *running) reset() {
	r.released.Reset()
	r.all = nil
}

func (r *running) clone() summary { return &running{released: r.released.Clone()} }

func (r *running) size() int {
	if r.all == nil {
		return r.released.Size()
	}
	return r.released.Size() + r.all.Size()
}

// counted adds the values that enter a frame to a multiset, and removes those that leave.
type counted struct {
	spec     *plan.Frame
	bag      crdt.Bag
	from, to int // the queue's values that it has
}

func (c *counted) move(q *queue, from, to int) {
	for i := c.from; i < min(from, c.to); i++ {
		c.bag.Remove(q.at(i).Value)
	}
	for i := max(to, c.from); i < c.to; i++ {
		c.bag.Remove(q.at(i).Value)
	}
	for i := from; i < min(c.from, to); i++ {
		c.bag.Add(q.at(i).Value)
	}
	for i := max(c.to, from); i < to; i++ {
		c.bag.Add(q.at(i).Value)
	}
	c.from, c.to = from, to
}

func (c *counted) result(q *queue, from, to int) (crdt.Value, bool) {
	c.move(q, from, to)
	return c.bag.Result()
}

func (c *counted) release(q *queue, before int) {
	if c.spec.From != plan.Unbounded {
		c.move(q, max(c.from, before), max(c.to, before))
		return
	}
	c.move(q, q.first, max(c.to, before))
	for _, v := range q.between(q.first, before) {
		c.bag.Commit(v.Value)
	}
	c.from = before
}

func (c *counted) truncate(q *queue, from int) { c.move(q, min(c.from, from), min(c.to, from)) }
func (c *counted) reset()                      { *c = counted{spec: c.spec, bag: crdt.NewBag(c.spec.Op, c.spec.Param)} }
func (c *counted) clone() summary              { return &counted{c.spec, c.bag.Clone(), c.from, c.to} }
func (c *counted) size() int                   { return c.bag.Size() }
