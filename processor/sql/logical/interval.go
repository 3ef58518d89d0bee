package logical

import (
	"math"

	"github.com/watershed-db/watershed/processor/sql"
)

// Bounds are those of the time between the two records of a pair: the second side's minus the first's, in milliseconds. Both are included.
type Bounds struct {
	Bounded   bool
	Low, High int64
}

// SideTime reports whether an expression is the event time of one side of a join plus a constant, and returns those.
type SideTime func(sql.Expr) (side int, ms int64, ok bool)

// TakeInterval returns the bounds that a join's conditions give both ways, and the other conditions. Without such bounds it returns all.
// Bounds go by whole milliseconds. So where hasMicros is true of a column, they take all that may match, and the condition stays.
func TakeInterval(conditions []sql.Expr, time SideTime, hasMicros func(sql.Expr) bool) (_ Bounds, rest []sql.Expr) {
	b := Bounds{Bounded: true, Low: math.MinInt64, High: math.MaxInt64}
	for _, e := range conditions {
		op, ms, ok := time.bound(e)
		fine := sql.HasPart(e, hasMicros)
		if !ok || fine {
			rest = append(rest, e)
		}
		if !ok {
			continue
		}
		var open int64
		if (op == "<" || op == ">") && !fine {
			open = 1
		}
		if op[0] != '<' {
			b.Low = max(b.Low, ms+open)
		}
		if op[0] != '>' {
			b.High = min(b.High, ms-open)
		}
	}
	if b.Low == math.MinInt64 || b.High == math.MaxInt64 {
		return Bounds{}, conditions
	}
	return b, rest
}

// bound reads a condition as: the second side's time minus the first's, an operator, and milliseconds.
func (time SideTime) bound(e sql.Expr) (op string, ms int64, ok bool) {
	c, ok := e.(*sql.Binary)
	if !ok || sql.Mirrored[c.Op] == "" {
		return "", 0, false
	}
	x, y := inSeconds(c.X, c.Y)
	y, x = inSeconds(y, x)
	sum := timeSum{of: time}
	if !sum.add(x, 1) || !sum.add(y, -1) {
		return "", 0, false
	}
	if sum.times == [2]int64{1, -1} {
		return sql.Mirrored[c.Op], sum.ms, true
	}
	return c.Op, -sum.ms, sum.times == [2]int64{-1, 1}
}

// inSeconds turns extract(epoch FROM d) and a number into d and an interval. It leaves other operands as they are.
func inSeconds(x, y sql.Expr) (_, _ sql.Expr) {
	seconds, ok := sql.WholeNumber(y)
	if call, _ := x.(*sql.Call); ok && call != nil && call.Name == "extract" && len(call.Args) == 2 &&
		sql.Equal(call.Args[0], &sql.Literal{Kind: sql.String, Text: "epoch"}) {
		return call.Args[1], &sql.Interval{Millis: seconds * 1000}
	}
	return x, y
}

// timeSum is a sum of the two sides' event times, each so many times, and of milliseconds.
type timeSum struct {
	of    SideTime
	times [2]int64
	ms    int64
}

// add adds an expression with a sign, and reports whether it is such a sum.
func (t *timeSum) add(e sql.Expr, sign int64) bool {
	signs := map[string]int64{"+": sign, "-": -sign}
	switch e := e.(type) {
	case *sql.Interval:
		t.ms += sign * e.Millis
		return e.Months == 0 && max(t.ms, -t.ms) < math.MaxInt64/4
	case *sql.Unary:
		return signs[e.Op] != 0 && t.add(e.X, signs[e.Op])
	case *sql.Binary:
		return signs[e.Op] != 0 && t.add(e.X, sign) && t.add(e.Y, signs[e.Op])
	}
	side, ms, ok := t.of(e)
	t.times[side] += sign
	t.ms += sign * ms
	return ok
}
