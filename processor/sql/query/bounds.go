package query

import (
	"maps"
	"math"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/times"
)

// Bounds only spare the scan some rows. WHERE is still checked on each row that it gives, so a bound may be wider than its condition, and
// what is not understood here bounds nothing.

// equality says that a join pairs only rows with equal values in two slots.
type equality [2]*slot

// equalityOf reports whether a condition is an equality of two columns that SQL compares as they are.
func (l *level) equalityOf(c *condition) (equality, bool) {
	b, ok := c.written.(*sql.Binary)
	if !ok || b.Op != "=" || c.sides == nil || c.sides[0].Path() == nil || c.sides[1].Path() == nil {
		return equality{}, false
	}
	x, y := l.slotOf(b.X), l.slotOf(b.Y)
	return equality{x, y}, x != nil && y != nil && x.Type.Base() == y.Type.Base()
}

// narrow finds the bounds of the slots. asked has those of the result's columns.
//
// No bound allows null. So where a scan leaves out a row, and an outer join puts nulls in its place, those fail as the row would have.
func (p *selection) narrow(asked map[int]Bound) {
	always := slices.Concat(p.where, p.from.always())
	sure := p.boundsOfAll(always)
	if p.groups == nil && p.windows.calls == nil && p.distinctOn == nil && p.limit == nil && p.offset == nil {
		for i, b := range asked {
			if i >= len(p.items) { // see withBounds
				continue
			}
			if s := p.slotOf(p.items[i]); s != nil {
				sure[s.index] = sure[s.index].and(b)
			}
		}
	}
	for _, c := range always {
		if e, ok := p.equalityOf(c); ok {
			e.pass(sure, sure)
		}
	}
	p.bounds = maps.Clone(sure)
	for _, e := range p.equalities { // what these bound may still be null in the result, so it bounds nothing further
		e.pass(sure, p.bounds)
	}
}

// pass gives each of the two slots the bound of the other.
func (e equality) pass(from, to map[int]Bound) {
	for i, s := range e {
		if b, ok := from[e[1-i].index]; ok {
			to[s.index] = to[s.index].and(b)
		}
	}
}

func (l *level) boundsOfAll(all []*condition) map[int]Bound {
	bounds := map[int]Bound{}
	for _, c := range all {
		if c.bounds == nil {
			c.bounds = l.boundsOf(c.written)
		}
		bounds = joined(bounds, c.bounds, true)
	}
	return bounds
}

// tidied returns a bound as a Scan has it.
func (b Bound) tidied() Bound {
	if b.Values != nil {
		b.Values = lists.Filter(b.Values, b.encloses)
		slices.SortFunc(b.Values, crdt.Compare)
		b = Bound{Values: slices.CompactFunc(append([]crdt.Value{}, b.Values...), equal)}
	}
	if len(b.Values) > 0 {
		b.Low, b.High = b.Values[0], b.Values[len(b.Values)-1]
	}
	return b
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

// boundsOf returns the bounds of a condition by the index of their slot. Their Values are neither sorted nor within Low and High.
func (l *level) boundsOf(e sql.Expr) map[int]Bound {
	switch e := e.(type) {
	case *sql.Quantified:
		return l.among(e)
	case *sql.In:
		return l.compared(e.X, "=", e.List...)
	case *sql.Binary:
		if e.Op == "AND" || e.Op == "OR" {
			return joined(l.boundsOf(e.X), l.boundsOf(e.Y), e.Op == "AND")
		}
		switch mirrored, ok := mirrors[e.Op]; {
		case ok && logical.HasPart(e.Y, logical.IsColumn):
			return l.compared(e.Y, mirrored, e.X)
		case ok:
			return l.compared(e.X, e.Op, e.Y)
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

// boundable returns the slot that an expression is, and reports whether it is one whose values compare as they are.
func (l *level) boundable(e sql.Expr) (*slot, bool) {
	s := l.slotOf(e)
	if s == nil {
		return nil, false
	}
	t := s.Type
	return s, t.Kind != sqltype.Any && t.Kind != sqltype.List && t.Kind != sqltype.Inet && !t.IsInterval() && !t.IsJSON()
}

// among returns the bound of x = ANY (an array of texts or integers).
func (l *level) among(e *sql.Quantified) map[int]Bound {
	s, ok := l.boundable(e.X)
	if !ok || e.All || e.Op != "=" || (s.Type.Base() != sqltype.Text && s.Type.Kind != sqltype.Int) {
		return nil
	}
	array, err := l.constants().term(e.Of, sqltype.ArrayOf(s.Type))
	if err != nil || array.needs != 0 || array.Type.HasJSON() || array.Type.Element().Base() != s.Type.Base() {
		return nil
	}
	v, err := array.eval(nil)
	if err != nil {
		return nil
	}
	return map[int]Bound{s.index: {Values: slices.AppendSeq([]crdt.Value{}, v.Items())}}
}

// compared returns the bound of a comparison with a constant, or with any of several.
func (l *level) compared(x sql.Expr, op string, with ...sql.Expr) map[int]Bound {
	call, epoch := x.(*sql.Call)
	if epoch = epoch && op != "=" && isEpoch(call); epoch {
		x = call.Args[1]
	}
	s, ok := l.boundable(x)
	if !ok {
		return nil
	}
	i, t := s.index, s.Type
	if epoch {
		t = sqltype.Type{Kind: sqltype.Float}
	}
	values := make([]crdt.Value, len(with))
	for j, e := range with {
		if values[j], ok = l.bounding(e, t, epoch); !ok {
			return nil
		}
		if ms, ok := Millis(values[j]); ok && !epoch && l.crossesZones(e, t) { // no offset reaches a day
			if op == "=" {
				return nil
			}
			const day = 24 * 60 * 60 * 1000
			values[j] = Time(min(ms+day, times.Max))
			if op[0] == '>' {
				values[j] = Time(max(ms-day, times.Min))
			}
		}
		// Bounds compare texts, and those with microseconds don't sort among the others. So the bound widens to whole milliseconds.
		if ms, ok := Millis(values[j]); ok && t.IsTime() && !equal(values[j], Time(ms)) {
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

// crossesZones reports whether a constant is an instant, and the session's zone converts a local time of a type that is compared with it.
func (l *level) crossesZones(e sql.Expr, t sqltype.Type) bool {
	if _, literal := e.(*sql.Literal); literal || !t.IsLocal() || l.reader.Zone == "" {
		return false
	}
	x, err := l.constants().term(e, t)
	return err != nil || !x.Type.IsLocal()
}

// bounding returns the value of a constant that is compared with a value of a type. It reports whether that comparison is crdt.Compare,
// which it is not where SQL converts one side. With roughly, every number is taken as a float.
func (l *level) bounding(e sql.Expr, t sqltype.Type, roughly bool) (crdt.Value, bool) {
	if roughly {
		e = castTo("float8", e)
	}
	if _, param := e.(*sql.Param); param && (t.Kind == sqltype.UUID || t.Kind == sqltype.TimeOfDay) { // as the comparison converts it
		e = castTo(t.String(), e)
	}
	x, err := l.constants().term(e, t)
	if err == nil && x.Type.IsLocal() && t.IsTime() {
		x, err = l.constants().as(e, t) // by the session's zone
	}
	if err != nil || x.needs != 0 || x.Type.IsJSON() || x.Type.Base() != t.Base() && (x.Type.Kind != sqltype.Int || t.Kind != sqltype.Decimal) {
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
