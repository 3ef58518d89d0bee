// Package frame computes an aggregate over a frame that slides along a sequence of values. It is pure.
package frame

import (
	"math"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/processor/plan"
)

// MaxBytes bounds the values that a Frame holds. Each counts as valueBytes and its text.
const MaxBytes, valueBytes = 32 << 20, 64

// fewRows is the length of a frame up to which adding all its values anew is the fastest way.
const fewRows = 8

// Value is what an aggregate takes of one record.
type Value struct {
	crdt.Value       // as crdt.Check returns it
	Micros     int64 // the record's time
	Row        int64 // its number in the sequence
}

// sequence is the source of all values: their order is that of their rows.
var sequence = crdt.Source{Region: "over", Topic: "rows"}

// AddTo adds the value to a cell of Frame.NewCell. Rows may be numbered anew from each multiple of 1,024 µs.
func (v Value) AddTo(c *crdt.Cell) {
	c.Touch(0)
	c.Add(0, v.Value, crdt.Order{Time: v.Micros >> 10, Source: &sequence, Offset: v.Row})
}

func (v Value) size() int { return valueBytes + len(v.Text()) }

// Frame is one aggregate on its way along a sequence. It is not safe for concurrent use.
type Frame struct {
	spec   *plan.Frame
	schema *crdt.Schema
	sum    summary

	held    []Value // from first on: those in the frame, and then those that it has not reached
	first   int
	inside  int
	bytes   int
	dropped int64 // the place of the last value that had to go for lack of room

	result crdt.Value
	cut    bool
	stale  bool
}

// New returns a Frame that needs Reset.
func New(spec *plan.Frame) *Frame {
	f := &Frame{spec: spec, schema: &crdt.Schema{Ops: []crdt.Op{spec.Op}, Params: []aggregate.Param{spec.Param}}}
	large := spec.Op.Spec().Gives == aggregate.List || spec.Op == crdt.OpQuantile || spec.Op == crdt.OpApproxDistinct
	switch {
	case f.Running():
		f.sum = &running{f.NewCell()}
	case spec.Op == crdt.OpDistinct:
		f.sum = new(counted)
	case large || (!spec.ByTime && spec.To-spec.From < fewRows):
		f.sum = &refolded{f.NewCell()}
	default:
		f.sum = &stacks{newer: f.NewCell(), all: f.NewCell()}
	}
	return f
}

// Free returns a Frame of rows that is moved by Cover. A running one always begins with the first row.
func Free(op crdt.Op, param aggregate.Param, running bool) *Frame {
	spec := &plan.Frame{Aggregate: plan.Aggregate{Op: op, Param: param}, From: -plan.MaxFrameRows}
	if running {
		spec.From = plan.Unbounded
	}
	f := New(spec)
	f.Reset()
	return f
}

// Size returns about how many bytes the frame holds.
func (f *Frame) Size() int {
	if r, ok := f.sum.(*running); ok {
		return f.bytes + r.cell.Size()
	}
	return f.bytes
}

// Running reports whether no value ever leaves the frame.
func (f *Frame) Running() bool { return f.spec.From == plan.Unbounded }

// NewCell returns an empty cell of the frame's aggregate.
func (f *Frame) NewCell() *crdt.Cell { return crdt.NewCell(f.schema) }

// Reset begins a sequence.
func (f *Frame) Reset() {
	*f = Frame{spec: f.spec, schema: f.schema, sum: f.sum, held: f.held[:0], dropped: math.MinInt64, stale: true}
	f.sum.reset()
}

// Resume gives a Running frame the cell of all values before the sequence.
func (f *Frame) Resume(total *crdt.Cell) { f.sum.(*running).cell.Merge(total) }

// place returns where a value stands, in the unit of bounds.
func (f *Frame) place(v Value) int64 {
	if f.spec.ByTime {
		return v.Micros
	}
	return v.Row
}

// bounds returns the first and the last place of a record's frame.
func (f *Frame) bounds(of Value) (from, to int64) {
	unit := int64(1)
	if f.spec.ByTime {
		unit = 1000
	}
	from = math.MinInt64
	if !f.Running() {
		from = f.place(of) + f.spec.From*unit
	}
	return from, f.place(of) + f.spec.To*unit
}

// Push takes the next value of the sequence, and keeps its bytes. Before Slide it must get the record itself and all of its frame, and
// none after these.
func (f *Frame) Push(v Value) {
	if v.IsNull() {
		return
	}
	if f.first > len(f.held)/2 {
		f.held = f.held[:copy(f.held, f.held[f.first:])]
		f.first = 0
	}
	f.held = append(f.held, v)
	f.bytes += v.size()
	for f.bytes > MaxBytes {
		f.dropped = f.place(f.held[f.first])
		if f.inside == 0 {
			f.enter()
		}
		f.leave()
	}
}

// Slide moves the frame to a record. It reports whether the frame is right, which it is not if it would take more than MaxBytes.
// That depends only on the values from the frame's first bound on, so not on where the sequence began.
func (f *Frame) Slide(of Value) bool { return f.Cover(f.bounds(of)) }

// Cover is Slide to the values from one place to another. Neither place may go back.
func (f *Frame) Cover(from, to int64) bool {
	for f.first+f.inside < len(f.held) && f.place(f.held[f.first+f.inside]) <= to {
		f.enter()
	}
	for f.inside > 0 && (f.Running() || f.place(f.held[f.first]) < from) {
		f.leave()
	}
	if f.Running() { // what was dropped has entered, perhaps too early
		return f.dropped <= to
	}
	return f.dropped < from
}

func (f *Frame) enter() {
	f.sum.add(f.held[f.first+f.inside])
	f.inside++
	f.stale = true
}

func (f *Frame) leave() {
	f.sum.removeFirst(f.held[f.first:][:f.inside])
	f.bytes -= f.held[f.first].size()
	f.first++
	f.inside--
	f.stale = true
}

// Result returns the aggregate of the frame, and whether a limit of the aggregate has cut it.
func (f *Frame) Result() (v crdt.Value, cut bool) {
	if f.stale {
		f.result, f.cut = f.sum.result(f.held[f.first:][:f.inside])
		f.stale = false
	}
	return f.result, f.cut
}
