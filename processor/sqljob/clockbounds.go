package sqljob

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
)

// This file brings conditions with now() into the one form whose cost does not depend on the rows that stay: a value of the row, compared
// with a bound that moves.

const clockExample = "a comparison of a row's value with an expression of now(), such as ts > now() - INTERVAL '1' HOUR"

// clockBound is the condition: value op bound, or unless.
type clockBound struct {
	value  sql.Expr
	op     string // <, <=, > or >=
	bound  sql.Expr
	unless sql.Expr // nil for false
}

// isLower reports whether rows fall below the bound as it rises.
func (b clockBound) isLower() bool { return b.op[0] == '>' }

// negations has the opposite of each operator under NOT.
var negations = map[string]string{"<": ">=", "<=": ">", ">": "<=", ">=": "<", "AND": "OR", "OR": "AND"}

// clockBounds splits a condition into bounds and the rest, which does not read the clock. It is true if all of those are.
func clockBounds(e sql.Expr) (bounds []clockBound, rest sql.Expr, err error) {
	if !logical.ReadsClock(e) {
		return nil, e, nil
	}
	b, ok := withoutNot(e).(*sql.Binary)
	switch {
	case !ok:
	case b.Op == "AND":
		for _, part := range sql.Conjuncts(b) {
			own, plain, err := clockBounds(part)
			if err != nil {
				return nil, nil, err
			}
			bounds, rest = append(bounds, own...), sql.And(rest, plain)
		}
		return bounds, rest, nil
	case b.Op == "OR":
		return clockBoundsOfOr(b)
	case b.Op == "=" || negations[b.Op] != "":
		if bounds = boundsOfComparison(b); bounds != nil {
			return bounds, nil, nil
		}
	}
	return nil, nil, misplacedClock(sql.FirstPart(e, logical.IsClock))
}

func misplacedClock(call sql.Expr) error {
	return sql.Errorf(call, sql.Unsupported, clockExample+`; or "$timestamp" for when Kafka got the record`,
		"%s() is not supported here: every row would have to be computed again each second", call.(*sql.Call).Name)
}

// withoutNot moves NOT into a comparison, AND or OR.
func withoutNot(e sql.Expr) sql.Expr {
	not, ok := e.(*sql.Unary)
	if !ok || not.Op != "NOT" {
		return e
	}
	b, ok := withoutNot(not.X).(*sql.Binary)
	if !ok || negations[b.Op] == "" {
		return e
	}
	opposite := &sql.Binary{Pos: b.Pos, Op: negations[b.Op], X: b.X, Y: b.Y}
	if b.Op == "AND" || b.Op == "OR" {
		opposite.X, opposite.Y = sql.Fill(b.X, "NOT $1", b.X), sql.Fill(b.Y, "NOT $1", b.Y)
	}
	return opposite
}

func clockBoundsOfOr(or *sql.Binary) ([]clockBound, sql.Expr, error) {
	timed, other := or.X, or.Y
	if !logical.ReadsClock(timed) {
		timed, other = other, timed
	}
	if logical.ReadsClock(other) {
		return nil, nil, sql.Errorf(sql.FirstPart(other, logical.IsClock), sql.Unsupported, "one comparison, as in greatest(a, b) > now(); or a UNION of two queries",
			"now() on both sides of OR is not supported")
	}
	bounds, rest, err := clockBounds(timed)
	for i, b := range bounds {
		bounds[i].unless = other
		if b.unless != nil {
			bounds[i].unless = sql.Fill(or, "$1 OR $2", b.unless, other)
		}
	}
	if rest != nil {
		rest = sql.Fill(or, "$1 OR $2", rest, other)
	}
	return bounds, rest, err
}

// boundsOfComparison returns nil unless the comparison can have the clock on one side, and the row on the other.
func boundsOfComparison(c *sql.Binary) []clockBound {
	b := clockBound{value: c.X, op: c.Op, bound: c.Y}
	if logical.ReadsClock(b.value) {
		b = clockBound{value: c.Y, op: sql.Mirrored[c.Op], bound: c.X}
	}
	// An age, as in INTERVAL '1' HOUR > now() - ts. A month has no fixed length, so it can't change sides.
	hasMonths := func(e sql.Expr) bool { i, ok := e.(*sql.Interval); return ok && i.Months != 0 }
	if age, ok := b.bound.(*sql.Binary); ok && age.Op == "-" && sql.FirstPart(age, logical.IsColumn) != nil && sql.FirstPart(b.value, hasMonths) == nil {
		if logical.ReadsClock(age.X) {
			b = clockBound{value: age.Y, op: b.op, bound: sql.Fill(age, "$1 - $2", age.X, b.value)}
		} else {
			b = clockBound{value: age.X, op: sql.Mirrored[b.op], bound: sql.Fill(age, "$1 + $2", age.Y, b.value)}
		}
	}
	switch {
	case logical.ReadsClock(b.value) || sql.FirstPart(b.bound, logical.IsColumn) != nil:
		return nil
	case b.op == "=":
		return []clockBound{{value: b.value, op: ">=", bound: b.bound}, {value: b.value, op: "<=", bound: b.bound}}
	}
	return []clockBound{b}
}

const (
	hourMillis = 3600 * 1000
	dayMillis  = 24 * hourMillis
	// maxTrail is far longer than any job runs, and keeps sums from overflowing.
	maxTrail = 100 * 366 * dayMillis
)

// longestUnits has how much date_trunc takes from a time at most, in ms.
var longestUnits = map[string]int64{
	"second": 1000, "minute": 60 * 1000, "hour": hourMillis, "day": dayMillis, "week": 7 * dayMillis, "month": 31 * dayMillis,
	"quarter": 92 * dayMillis, "year": 366 * dayMillis,
}

// trail returns by how many ms an expression of the clock is at most behind it. ok is false if that is not known.
func trail(e sql.Expr) (ms int64, ok bool) {
	var of sql.Expr
	switch e := e.(type) {
	case *sql.Binary:
		switch of = e.X; e.Op {
		case "-":
			ms, ok = longest(e.Y)
		case "+":
			_, ok = longest(e.Y)
		case "AT TIME ZONE":
			ms, ok = dayMillis, true
		}
	case *sql.Cast:
		of, ok = e.X, strings.HasPrefix(e.To.Name, "timestamp") // the horizon allows for lost fractions of a second
		if e.To.Name == "date" {
			ms, ok = dayMillis, true
		}
	case *sql.Call:
		switch {
		case sql.IsCall(e, "current_date"):
			return dayMillis, true
		case logical.IsClock(e):
			return 0, true
		}
		of, ms, ok = trailOfCall(e)
	}
	if !ok {
		return 0, false
	}
	more, ok := trail(of)
	return ms + more, ok && ms+more <= maxTrail
}

// trailOfCall returns the time among a function's arguments, and how far the result is at most behind that. A time zone counts as a day.
func trailOfCall(c *sql.Call) (of sql.Expr, ms int64, ok bool) {
	if len(c.Args) < 2 || !slices.Contains([]string{"date_trunc", "timezone", "from_zone"}, c.Name) {
		return nil, 0, false
	}
	switch c.Name {
	case "timezone":
		return c.Args[1], dayMillis, true
	case "from_zone":
		return c.Args[0], dayMillis, true
	}
	if unit, isText := c.Args[0].(*sql.Literal); isText {
		ms, ok = longestUnits[strings.ToLower(unit.Text)]
	}
	if len(c.Args) > 2 {
		ms += dayMillis
	}
	return c.Args[1], ms, ok
}

// longest returns the greatest length in ms of a constant that is not negative: an interval, a multiple of one, or a number of days.
func longest(e sql.Expr) (ms int64, ok bool) {
	times, unit := int64(1), e
	if product, isProduct := e.(*sql.Binary); isProduct && product.Op == "*" {
		unit = product.X
		if times, ok = sql.WholeNumber(product.Y); !ok {
			unit = product.Y
			times, _ = sql.WholeNumber(product.X)
		}
	} else if days, isNumber := sql.WholeNumber(e); isNumber {
		times, unit = days, &sql.Interval{Millis: dayMillis}
	}
	i, ok := unit.(*sql.Interval)
	if !ok || times <= 0 || min(i.Months, i.Millis) < 0 || i.Months > 1200 || i.Millis > maxTrail {
		return 0, false
	}
	ms = i.Months*longestUnits["month"] + i.Millis
	return ms * times, ms <= maxTrail/times
}
