package query

import (
	"math"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
	"github.com/watershed-db/watershed/processor/times"
)

// Bounds only spare the scan some rows. WHERE is still checked on each row that it gives, so a bound may be wider than its condition, and
// what is not understood here bounds nothing.

// bounds returns what WHERE allows of each column.
func (p *planner) bounds() []Bound {
	all := make([]Bound, len(p.relation.Columns))
	for i, b := range p.boundsOf(p.sel.Where) {
		if b.Values != nil {
			b.Values = lists.Filter(b.Values, b.encloses)
			slices.SortFunc(b.Values, crdt.Compare)
			b = Bound{Values: slices.CompactFunc(append([]crdt.Value{}, b.Values...), equal)}
		}
		if len(b.Values) > 0 {
			b.Low, b.High = b.Values[0], b.Values[len(b.Values)-1]
		}
		all[i] = b
	}
	return all
}

func equal(a, b crdt.Value) bool { return crdt.Compare(a, b) == 0 }

// empty reports whether the bound allows no value.
func (b Bound) empty() bool {
	return b.Values != nil && len(b.Values) == 0 || !b.High.IsNull() && crdt.Compare(b.Low, b.High) > 0
}

func (b Bound) encloses(v crdt.Value) bool {
	return !v.IsNull() && crdt.Compare(b.Low, v) <= 0 && (b.High.IsNull() || crdt.Compare(v, b.High) <= 0)
}

// and returns what both allow.
func (b Bound) and(o Bound) Bound {
	if crdt.Compare(o.Low, b.Low) > 0 {
		b.Low = o.Low
	}
	if b.High.IsNull() || !o.High.IsNull() && crdt.Compare(o.High, b.High) < 0 {
		b.High = o.High
	}
	if b.Values == nil || o.Values != nil && len(o.Values) < len(b.Values) {
		b.Values = o.Values
	}
	return b
}

// boundsOf returns the bounds of a condition by the index of their column. Their Values are neither sorted nor within Low and High.
func (p *planner) boundsOf(e sql.Expr) map[int]Bound {
	switch e := e.(type) {
	case *sql.In:
		return p.compared(e.X, "=", e.List...)
	case *sql.Binary:
		if e.Op == "AND" || e.Op == "OR" {
			return joined(p.boundsOf(e.X), p.boundsOf(e.Y), e.Op == "AND")
		}
		switch mirrored, ok := mirrors[e.Op]; {
		case ok && has(e.Y, is[*sql.Column]):
			return p.compared(e.Y, mirrored, e.X)
		case ok:
			return p.compared(e.X, e.Op, e.Y)
		}
	}
	return nil
}

// mirrors has the operator that says the same with the operands swapped.
var mirrors = map[string]string{"=": "=", "<": ">", "<=": ">=", ">": "<", ">=": "<="}

// joined returns the bounds of x AND y, or of x OR y.
func joined(x, y map[int]Bound, and bool) map[int]Bound {
	out := map[int]Bound{}
	for i, b := range x {
		switch {
		case and:
			out[i] = b
		case b.Values != nil && y[i].Values != nil:
			out[i] = Bound{Values: append(slices.Clip(b.Values), y[i].Values...)}
		}
	}
	for i, b := range y {
		if and {
			out[i] = out[i].and(b)
		}
	}
	return out
}

// compared returns the bound of a comparison with a constant, or with any of several.
func (p *planner) compared(x sql.Expr, op string, with ...sql.Expr) map[int]Bound {
	call, epoch := x.(*sql.Call)
	if epoch = epoch && op != "=" && isEpoch(call); epoch {
		x = call.Args[1]
	}
	c, ok := x.(*sql.Column)
	if !ok {
		return nil
	}
	i, _ := p.column(c) // WHERE is checked already
	t := p.relation.Columns[i].Type
	if t.Kind == scalar.Any || t.Kind == scalar.List {
		return nil
	}
	if epoch {
		t = scalar.Type{Kind: scalar.Float}
	}
	values := make([]crdt.Value, len(with))
	for j, e := range with {
		if values[j], ok = p.bounding(e, t, epoch); !ok {
			return nil
		}
		// Bounds compare texts, and those with microseconds don't sort among the others. So the bound widens to whole milliseconds.
		if ms, ok := Millis(values[j]); ok && t.Kind == scalar.Time && !equal(values[j], Time(ms)) {
			if op == "=" || ms == times.Max {
				return nil
			}
			if op[0] == '<' {
				ms++
			}
			values[j] = Time(ms)
		}
	}
	switch v := values[0]; {
	case op == "=" || v.IsNull():
		return map[int]Bound{i: {Values: values}}
	case op == ">" || op == ">=":
		return map[int]Bound{i: {Low: timeOf(v, epoch, -1)}}
	default:
		return map[int]Bound{i: {High: timeOf(v, epoch, +1)}}
	}
}

// bounding returns the value of a constant that is compared with a value of a type. It reports whether that comparison is crdt.Compare,
// which it is not where SQL converts one side. With roughly, every number is taken as a float.
func (p *planner) bounding(e sql.Expr, t scalar.Type, roughly bool) (crdt.Value, bool) {
	if roughly {
		e = &sql.Cast{Pos: e.Place(), X: e, To: sql.Type{Name: "float8"}}
	}
	x, err := p.term(e, t, p.constants)
	if err != nil || x.Type.Kind != t.Kind && (x.Type.Kind != scalar.Int || t.Kind != scalar.Decimal) {
		return crdt.Null(), false
	}
	v, err := x.eval(nil)
	return v, err == nil
}

// isEpoch reports whether a call is extract(epoch FROM t), which Grafana's macros compare with seconds.
func isEpoch(c *sql.Call) bool {
	return (c.Name == "extract" || c.Name == "date_part") && sql.Equal(c.Args[0], &sql.Literal{Kind: sql.String, Text: "epoch"})
}

// timeOf returns v, or for seconds since 1970 their time, a millisecond further in a direction. That is null beyond the years of four digits.
func timeOf(v crdt.Value, seconds bool, direction int64) crdt.Value {
	switch {
	case !seconds:
		return v
	case v.Float() < -6e10 || v.Float() > 2.5e11:
		return crdt.Null()
	}
	return Time(int64(math.Round(v.Float()*1000)) + direction)
}
