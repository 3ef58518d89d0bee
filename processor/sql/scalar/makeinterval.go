package scalar

import (
	"strings"

	"github.com/watershed-db/watershed/internal/interval"
	"github.com/watershed-db/watershed/processor/sql"
)

// This file has the intervals whose fields are computed.

// intervalFields are the parts of an interval that PostgreSQL keeps apart. A part that is not there is zero.
type intervalFields struct{ months, days, micros Expr }

// fieldsOf translates make_interval(...), and (n || ' days')::interval for an integer n. It reports whether e is one of these.
func (t *translator) fieldsOf(e sql.Expr) (f intervalFields, ok bool) {
	if c, ok := e.(*sql.Call); ok && c.Name == "make_interval" && !c.Declared && len(c.Args) == len(sql.IntervalFields) {
		return t.fieldsOfCall(c), true
	}
	count, unit, ok := countAndUnit(e)
	if !ok {
		return f, false
	}
	n := t.expr(count, Type{})
	switch {
	case n.Type.Kind != Int:
		return f, false
	case unit.Months != 0:
		f.months = Infix(n, "*", Whole(unit.Months), integers)
	case unit.Millis%millisPerDay == 0:
		f.days = Infix(n, "*", Whole(unit.Millis/millisPerDay), integers)
	default:
		f.micros = Infix(n, "*", Whole(1000*unit.Millis), integers)
	}
	return f, true
}

// countAndUnit returns the parts of (count || ' unit')::interval, and whether e is that.
func countAndUnit(e sql.Expr) (count sql.Expr, unit interval.Interval, ok bool) {
	cast, ok := e.(*sql.Cast)
	if !ok || cast.To.Name != "interval" {
		return nil, unit, false
	}
	joined, ok := cast.X.(*sql.Binary)
	if !ok || joined.Op != "||" {
		return nil, unit, false
	}
	name, ok := joined.Y.(*sql.Literal)
	if ok {
		unit, ok = interval.Units[strings.ToLower(strings.TrimSpace(name.Text))]
	}
	return joined.X, unit, ok
}

func (t *translator) fieldsOfCall(c *sql.Call) (f intervalFields) {
	add := func(to *Expr, argument int, size int64) {
		if l, ok := c.Args[argument].(*sql.Literal); ok && l.Kind == sql.Number && l.Text == "0" {
			return
		}
		var x Expr
		if sql.IntervalFields[argument] == "secs" {
			x = t.formula(c, "($1::float8 * $2)::bigint", t.argument(c, argument, Float), Whole(size))
		} else {
			x = Infix(t.argument(c, argument, Int), "*", Whole(size), integers)
		}
		if !to.IsZero() {
			x = Infix(*to, "+", x, integers)
		}
		*to = x
	}
	add(&f.months, 0, 12)
	add(&f.months, 1, 1)
	add(&f.days, 2, 7)
	add(&f.days, 3, 1)
	add(&f.micros, 4, 3600e6)
	add(&f.micros, 5, 60e6)
	add(&f.micros, 6, 1e6)
	return f
}

// ofFields returns the value of an interval.
func (t *translator) ofFields(at sql.Node, f intervalFields) Expr {
	if !f.months.IsZero() {
		return t.refuseMonths(at)
	}
	days, micros := f.days, f.micros
	if days.IsZero() {
		days = Whole(0)
	}
	if micros.IsZero() {
		micros = Whole(0)
	}
	total := Infix(Infix(days, "*", Whole(microsPerDay), integers), "+", micros, integers)
	return t.withDays(total, Choice(IsNull(micros), Null, days, integers))
}

func makeInterval(t *translator, c *sql.Call, _ []Expr) Expr {
	f, ok := t.fieldsOf(c)
	if !ok {
		return t.misuse(c)
	}
	return t.ofFields(c, f)
}

// intervalOfText casts a text that is computed.
func (t *translator) intervalOfText(e *sql.Cast, x Expr) Expr {
	if f, ok := t.fieldsOf(e); ok {
		return t.ofFields(e, f)
	}
	if _, unit, _ := countAndUnit(e); unit.Months != 0 {
		return t.refuseMonths(e)
	}
	return Call("to_interval", intervalType, x)
}

// shiftByFields translates a time plus or minus such an interval. Months and days go by the calendar. It reports whether e is that.
func (t *translator) shiftByFields(e *sql.Binary) (Expr, bool) {
	if e.Op != "+" && e.Op != "-" {
		return Null, false
	}
	from := e.X
	f, ok := t.fieldsOf(e.Y)
	if !ok && e.Op == "+" {
		from = e.Y
		f, ok = t.fieldsOf(e.X)
	}
	if !ok {
		return Null, false
	}
	x := t.expr(from, instants)
	if x.Type.IsInterval() {
		return t.temporal(e, x, t.ofFields(e, f))
	}
	x = t.require(from, x, Timestamptz, "what an interval is added to")
	typ := ZonedAs(Type{Kind: Timestamptz, Micros: x.Type.Micros}, x.Type)
	if !f.months.IsZero() || !f.days.IsZero() {
		x = t.reader.meet(x, localType)
		if !f.months.IsZero() {
			x = t.formula(e, "timestampadd(MONTH, "+e.Op+"$2, $1)", x, f.months)
		}
		if !f.days.IsZero() {
			x = t.formula(e, "timestampadd(DAY, "+e.Op+"$2, $1)", x, f.days)
		}
		x = t.reader.meet(x, typ).As(typ)
	}
	if f.micros.IsZero() {
		return x.As(typ), true
	}
	return t.temporal(e, x, intervalOf(f.micros))
}
