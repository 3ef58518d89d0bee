package scalar

import (
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
)

const millisPerDay = 24 * 3600 * 1000

var integers = Type{Kind: Int}

// intervalOf returns the interval of some microseconds.
func intervalOf(micros Expr) Expr { return Call("interval", Interval, micros) }

// microsOf undoes intervalOf.
func microsOf(x Expr) Expr {
	if micros, ok := argumentOf("interval", x); ok {
		return micros.As(integers)
	}
	return Call("interval_micros", integers, x)
}

func (t *translator) interval(e *sql.Interval) Expr {
	if e.Months != 0 {
		return t.fail(e, sql.Unsupported, "a time plus or minus it, or timestampadd(MONTH, n, t)", "an interval of months is no value of its own")
	}
	return intervalOf(Whole(1000 * e.Millis))
}

// temporal translates arithmetic whose operands are times or intervals. It reports whether it knows the operator for these.
func (t *translator) temporal(e *sql.Binary, x, y Expr) (Expr, bool) {
	if (e.Op == "+" && y.Type.Kind == Time) || (e.Op == "*" && y.Type.interval) {
		x, y = y, x
	}
	adds := e.Op == "+" || e.Op == "-"
	fine := Type{Kind: Time, Micros: true, local: x.Type.local}
	switch a, b := x.Type, y.Type; {
	case e.Op == "-" && a.date && b.date:
		return Call("div", Type{Kind: Int, narrow: true}, Infix(ticks(x, Date), "-", ticks(y, Date), integers), Whole(millisPerDay)), true
	case e.Op == "-" && a.Kind == Time && b.Kind == Time:
		return intervalOf(Infix(ticks(x, fine), "-", ticks(y, fine), integers)), true
	case adds && a.date && b.Kind == Int:
		return ofTicks(Infix(ticks(x, Date), e.Op, Infix(y, "*", Whole(millisPerDay), integers), integers), Date), true
	case adds && a.Kind == Time && b.interval:
		return ofTicks(Infix(ticks(x, fine), e.Op, microsOf(y), integers), fine), true
	case adds && a.interval && b.interval:
		return intervalOf(Infix(microsOf(x), e.Op, microsOf(y), integers)), true
	case e.Op == "*" && a.interval && b.Kind.numeric():
		return intervalOf(t.formula(e, "($1 * $2)::bigint", microsOf(x), y)), true
	case e.Op == "/" && a.interval && b.Kind.numeric():
		return intervalOf(t.formula(e, "($1 / $2::float8)::bigint", microsOf(x), y)), true
	}
	return Null, false
}

// intervalParts has each field of an interval, from its microseconds.
var intervalParts = map[string]string{
	"epoch": "$1 / 1e6", "day": "div($1, 86400000000)", "hour": "div($1, 3600000000) % 24", "minute": "div($1, 60000000) % 60",
	"second": "$1 % 60000000 / 1e6", "millisecond": "$1 % 60000000 / 1e3", "microsecond": "div($1 % 60000000, 1)",
}

func (t *translator) extractOfInterval(c *sql.Call, field string, x Expr) Expr {
	if intervalParts[field] == "" {
		return t.fail(c.Args[0], sql.Unsupported, "epoch, day, hour, minute, second or milliseconds", "an interval has no field '%s'", strict.Shorten(field))
	}
	x = t.formula(c, intervalParts[field], microsOf(x))
	x.Type.exact = x.Type.Kind == Float && c.Name == "extract"
	return x
}

// factor makes a number of an operand without a type, if the other one is an interval: $1 * INTERVAL '1 day'.
func factor(e, other sql.Expr) sql.Expr {
	if _, ok := other.(*sql.Interval); ok && isUntyped(e) {
		return sql.Fill(e, "$1::float8", e)
	}
	return e
}
