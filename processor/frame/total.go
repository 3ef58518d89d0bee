package frame

import (
	"bytes"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
)

// Total is an aggregate of some sorted rows. The totals of disjoint rows merge exactly, in any order.
type Total struct {
	cell *crdt.Cell

	result     crdt.Value
	cut, known bool
}

// NewTotal returns the total of no rows.
func NewTotal(spec *plan.Frame) *Total { return &Total{cell: newCell(spec)} }

// Add adds the value of a row. tie is the row's number among those of its position.
func (t *Total) Add(v crdt.Value, position, tie int64) {
	if !v.IsNull() {
		t.cell.Touch(0)
		t.cell.Add(0, v.Clone(), crdt.Order{Time: position, Source: &sequence, Offset: tie})
		t.known = false
	}
}

// Merge adds the rows of another total.
func (t *Total) Merge(other *Total) {
	t.cell.Merge(other.cell)
	t.known = false
}

// Result is like that of a Frame.
func (t *Total) Result() (v crdt.Value, cut bool) {
	if !t.known {
		t.result, t.cut = resultOf(t.cell)
		t.known = true
	}
	return t.result, t.cut
}

// SameResult reports whether two totals have one result now.
func (t *Total) SameResult(other *Total) bool {
	a, aCut := t.Result()
	b, bCut := other.Result()
	return a == b && aCut == bCut
}

// Equivalent reports whether two totals are known to keep having one result if both get the same later rows.
func (t *Total) Equivalent(other *Total) bool {
	if !t.SameResult(other) {
		return false
	}
	switch t.cell.Op(0) {
	case crdt.OpCount, crdt.OpMin, crdt.OpMax, crdt.OpFirst, crdt.OpLast:
		return true
	}
	return bytes.Equal(t.cell.AppendTo(nil), other.cell.AppendTo(nil))
}

// Size returns about how many bytes the total holds.
func (t *Total) Size() int { return valueBytes + t.cell.Size() }
