package scalar

import (
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
)

const (
	millisPerDay = 24 * 3600 * 1000
	microsPerDay = 1000 * millisPerDay
)

var integers = Type{Kind: Int}

// intervalOf returns the interval of some microseconds.
func intervalOf(micros Expr) Expr { return Call("interval", intervalType, micros) }

// microsOf undoes intervalOf.
func microsOf(x Expr) Expr {
	if micros, ok := argumentOf("interval", x); ok {
		return micros.As(integers)
	}
	return Call("interval_micros", integers, x)
}

// withDays is intervalOf for an interval whose days are known. PostgreSQL's arithmetic carries nothing between the time and the days,
// so 1 day minus 1 hour has the fields 1 and -1. Only extract reads the days: the value is the total.
func (t *translator) withDays(micros, days Expr) Expr {
	x := intervalOf(micros)
	x.root.days = days.root
	return x
}

// daysOf returns the days of an interval.
func daysOf(x Expr) Expr {
	if x.root.days != nil {
		return Expr{x.root.days, integers}
	}
	return wholeDays(microsOf(x))
}

func wholeDays(micros Expr) Expr { return Call("div", integers, micros, Whole(microsPerDay)) }

func microsOfDays(x Expr) Expr { return Infix(daysOf(x), "*", Whole(microsPerDay), integers) }

// scaled multiplies an interval. A fraction of a day goes to its time.
func (t *translator) scaled(x Expr, scale func(micros Expr) Expr) Expr {
	micros := scale(microsOf(x))
	return t.withDays(micros, wholeDays(scale(microsOfDays(x))))
}

// justifyHours counts each 24 hours of an interval as a day.
func justifyHours(t *translator, c *sql.Call, _ []Expr) Expr {
	if len(c.Args) != 1 {
		return t.misuse(c)
	}
	x := t.expr(c.Args[0], intervalType)
	if !x.Type.IsInterval() && !x.Equal(Null) {
		return t.fail(c.Args[0], sql.WrongType, sql.CastOrOther, "the argument of %s must be an interval, not %s", c.Name, x.Type)
	}
	return intervalOf(microsOf(x))
}

func (t *translator) interval(e *sql.Interval) Expr {
	if e.Months != 0 {
		return t.refuseMonths(e)
	}
	return t.withDays(Whole(1000*e.Millis), Whole(e.Days))
}

func (t *translator) refuseMonths(at sql.Node) Expr {
	return t.fail(at, sql.Unsupported, "a time plus or minus it, or timestampadd(MONTH, n, t)", "an interval of months is no value of its own")
}

// temporal translates arithmetic whose operands are times or intervals. It reports whether it knows the operator for these.
func (t *translator) temporal(e *sql.Binary, x, y Expr) (Expr, bool) {
	if (e.Op == "+" && y.Type.IsTime()) || (e.Op == "*" && y.Type.IsInterval()) {
		x, y = y, x
	}
	adds := e.Op == "+" || e.Op == "-"
	fine := Type{Kind: timestampKind(x.Type.IsLocal()), Micros: true}
	switch a, b := x.Type, y.Type; {
	case e.Op == "-" && a.IsDate() && b.IsDate():
		return Call("div", Type{Kind: Int, Narrow: true}, Infix(ticks(x, dateType), "-", ticks(y, dateType), integers), Whole(millisPerDay)), true
	case e.Op == "-" && a.IsTime() && b.IsTime():
		return intervalOf(Infix(ticks(x, fine), "-", ticks(y, fine), integers)), true
	case adds && a.IsDate() && b.Kind == Int:
		return ofTicks(Infix(ticks(x, dateType), e.Op, Infix(y, "*", Whole(millisPerDay), integers), integers), dateType), true
	case adds && a.IsTime() && b.IsInterval():
		return ofTicks(Infix(ticks(x, fine), e.Op, microsOf(y), integers), fine), true
	case adds && a.IsInterval() && b.IsInterval():
		return t.withDays(Infix(microsOf(x), e.Op, microsOf(y), integers), Infix(daysOf(x), e.Op, daysOf(y), integers)), true
	case e.Op == "*" && a.IsInterval() && b.Kind.IsNumber():
		return t.scaled(x, func(micros Expr) Expr { return t.formula(e, "($1 * $2)::bigint", micros, y) }), true
	case e.Op == "/" && a.IsInterval() && b.Kind.IsNumber():
		return t.scaled(x, func(micros Expr) Expr { return t.formula(e, "($1 / $2::float8)::bigint", micros, y) }), true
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
	timePart := Infix(microsOf(x), "-", microsOfDays(x), integers)
	switch {
	case x.root.days == nil || field == "epoch":
		x = t.formula(c, intervalParts[field], microsOf(x))
	case field == "day":
		x = t.formula(c, intervalParts[field], microsOfDays(x))
	case field == "hour": // there may be more than 23
		x = t.formula(c, "div($1, 3600000000)", timePart)
	default:
		x = t.formula(c, intervalParts[field], timePart)
	}
	x.Type.Exact = x.Type.Kind == Float && c.Name == "extract"
	return x
}

// factor makes a number of an operand without a type, if the other one is an interval: $1 * INTERVAL '1 day'.
func factor(e, other sql.Expr) sql.Expr {
	if _, ok := other.(*sql.Interval); ok && isUntyped(e) {
		return sql.Fill(e, "$1::float8", e)
	}
	return e
}
