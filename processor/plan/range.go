package plan

import (
	"cmp"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/record"
)

// Range is a condition of a global join of two stages: a value of one input, the point, lies within bounds that the other gives. Both
// inputs are stored in an order in which a row's partners can be sought. Its expressions are over a pair, as Join.On is.
// Values compare as in crdt.Compare. One that is null or fails matches nothing.
type Range struct {
	Points    int // the input that Of reads
	Of        *expr.Program
	Low, High Bound // one of them may be missing
	// Single says that a key has about one row of bounds. That is not sorted, so it changes in place.
	Single bool
	// Nearest says that a row of the first input, which has one bound, meets only the points that are nearest to it. Join.On is tested
	// of those.
	Nearest bool
}

// IsNearest reports whether a range, which may be nil, has Nearest.
func (r *Range) IsNearest() bool { return r != nil && r.Nearest }

// Outward returns 1 if greater points are further from their bound, and otherwise -1. It is for a range with Nearest, which stores
// its points from the nearest to the furthest, and its bounds the other way round. So cursors find both going forwards.
func (r *Range) Outward() int64 {
	if r.Low.Value != nil {
		return 1
	}
	return -1
}

// Bound is one end of a Range.
type Bound struct {
	Value *expr.Program // nil without
	Open  bool          // the value itself is outside
}

// Eval returns the bound's value for a pair. That of a missing bound is null.
func (b Bound) Eval(pair []crdt.Value) (crdt.Value, error) {
	if b.Value == nil {
		return crdt.Null(), nil
	}
	return b.Value.Eval(pair)
}

// admits reports whether a point is on one side of the bound: 1 is above, and -1 below.
func (b Bound) admits(point crdt.Value, side int, pair []crdt.Value) bool {
	if b.Value == nil {
		return true
	}
	v, err := b.Value.Eval(pair)
	if err != nil || v.IsNull() {
		return false
	}
	order := crdt.Compare(point, v)
	return order*side > 0 || (order == 0 && !b.Open)
}

// Holds reports whether the condition is true of a pair. A failure has been reported when its row was stored.
func (r *Range) Holds(pair []crdt.Value) bool {
	point, err := r.Of.Eval(pair)
	return err == nil && !point.IsNull() && r.Low.admits(point, 1, pair) && r.High.admits(point, -1, pair)
}

// Binned reports whether the rows of bounds are stored in bins; see record.Span.Bin. With one bound, the widest comes first.
func (r *Range) Binned() bool { return r.Low.Value != nil && r.High.Value != nil && !r.Single }

// PointsWithin returns the positions of the points that may be within the bounds of a pair. All but its first and last certainly are.
func (r *Range) PointsWithin(pair []crdt.Value) (record.Span, error) {
	first, lowErr := positionOf(r.Low.Value, pair, record.WholeSpan.First)
	last, highErr := positionOf(r.High.Value, pair, record.WholeSpan.Last)
	if first == 0 || last == 0 {
		return record.NoSpan, cmp.Or(lowErr, highErr)
	}
	return record.Span{First: first, Last: last}, nil
}

// positionOf returns the position of a value, which is that of null if it fails. The program may be missing.
func positionOf(p *expr.Program, pair []crdt.Value, missing int64) (int64, error) {
	if p == nil {
		return missing, nil
	}
	v, err := p.Eval(pair)
	if err != nil {
		return 0, err
	}
	return record.Position(v), nil
}

// SortPoints is the Sort of the input with the points.
func (r *Range) SortPoints(pair []crdt.Value) (int64, error) {
	position, err := positionOf(r.Of, pair, 0)
	if r.Nearest {
		position *= r.Outward()
	}
	return position, err
}

// SortBounds is the Sort of the other input.
func (r *Range) SortBounds(pair []crdt.Value) (int64, error) {
	if r.Nearest {
		position, err := positionOf(cmp.Or(r.Low.Value, r.High.Value), pair, 0)
		return -position * r.Outward(), err
	}
	switch points, err := r.PointsWithin(pair); {
	case r.Single:
		return 0, err
	case points.Empty():
		return record.NoBin, err
	case r.Binned():
		return points.Bin(), nil
	case r.Low.Value != nil:
		return points.First, nil
	default:
		return -points.Last, nil
	}
}

// BoundsAround returns the first results of SortBounds, from one on, whose rows may match the points at a position. Only if the bounds
// are Binned may more follow.
func (r *Range) BoundsAround(point, from int64) record.Span {
	switch {
	case point == 0:
		return record.NoSpan
	case r.Single:
		return record.Span{First: max(from, 0)}
	case r.Binned():
		return record.BinsAround(point, from)
	case r.Low.Value != nil:
		return record.Span{First: max(from, 1), Last: point}
	}
	return record.Span{First: max(from, -record.MaxPosition), Last: -point}
}

// Programs returns the range's expressions, of which one may be nil. So may the range.
func (r *Range) Programs() []*expr.Program {
	if r == nil {
		return nil
	}
	return []*expr.Program{r.Of, r.Low.Value, r.High.Value}
}

func (r *Range) describe(d *description) {
	if r != nil {
		d.meaning("join.range", "%q %q %t %q %t %t", canon(r.Of), canon(r.Low.Value), r.Low.Open, canon(r.High.Value), r.High.Open, r.Single)
	}
	if r.IsNearest() {
		d.meaning("join.range.nearest", "%t", true)
	}
}
