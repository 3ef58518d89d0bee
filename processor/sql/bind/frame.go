package bind

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// windowFunctions expresses one call with OVER by aggregates of frames, which it adds to a node.
type windowFunctions struct {
	*overs
	node      *logical.Over
	call      *sql.Call // its arguments are bound
	isRanking bool
}

const knownFunctions = "LAG, LEAD, FIRST_VALUE, LAST_VALUE, NTH_VALUE, ROW_NUMBER, RANK, DENSE_RANK, PERCENT_RANK, CUME_DIST, NTILE, or an aggregate such as sum(x)"

// add returns the call's result.
func (w windowFunctions) add() sql.Expr {
	call := w.call
	neighbour, ranks := sql.IsCall(call, "lag", "lead"), sql.IsCall(call, "rank", "dense_rank", "percent_rank", "cume_dist", "ntile")
	switch {
	case call.Name == "nth_value": // package scalar composes the others
		refuse(call, "NTH_VALUE(x, 2) with an ORDER BY, and without IGNORE NULLS", "this NTH_VALUE is not supported")
	case !neighbour && !ranks && call.Name != "row_number" && !scalar.IsAggregate(call):
		refuse(call, knownFunctions, "%q with OVER is not supported", strict.Shorten(call.Name))
	case w.node.Order == nil:
		refuse(call.Over, "ORDER BY; or an aggregate without a frame, for all rows", "OVER without ORDER BY is not supported")
	case len(w.node.Functions) >= job.MaxAggregates:
		fail(sql.Errorf(call, sql.TooComplex, "", "more than %d window functions", job.MaxAggregates))
	case ranks:
		return w.rank()
	case neighbour:
		return w.neighbour()
	case call.Name == "row_number" && (call.Args != nil || call.Filter != nil):
		fail(sql.Errorf(call, sql.Syntax, "ROW_NUMBER()", "a ranking takes no arguments"))
	case call.Name == "row_number":
		return w.rows(logical.Frame{Unbounded: true})
	}
	aggregate := *call
	aggregate.Over = nil
	f := &logical.Function{Frame: frameOf(call.Over.Frame), Aggregate: &aggregate, KeepsNull: sql.IsCall(call, "first_value", "last_value") && !call.Over.IgnoreNulls}
	if f.Measures() && f.HasOffset() && len(w.node.Order) > 1 {
		fail(sql.Errorf(w.node.Order[1].Expr, sql.Syntax, "the first one alone; or ROWS", "RANGE with offset PRECEDING/FOLLOWING requires exactly one ORDER BY column"))
	}
	return w.function(f)
}

// function adds a function unless the node has its equal, and returns its result. A ranking has its own, since it may leave the node.
func (w windowFunctions) function(f *logical.Function) sql.Expr {
	same, ok := lists.Find(w.node.Functions, func(other *logical.Function) bool {
		return f.Frame == other.Frame && f.KeepsNull == other.KeepsNull && sql.Equal(f.Aggregate, other.Aggregate) && other != w.ranking
	})
	if ok && !w.isRanking {
		return same.At(w.call)
	}
	a, err := scalar.TranslateAggregate(f.Aggregate, GroupScope(nil, w.ofRows))
	check(err)
	f.Column, f.Called = w.newColumn(sql.Name{Pos: w.call.Pos}, a.Type), w.call.Name
	w.node.Functions = append(w.node.Functions, f)
	if w.isRanking {
		w.ranking = f
	}
	return f.At(w.call)
}

// rows returns the number of rows in a frame.
func (w windowFunctions) rows(of logical.Frame) sql.Expr {
	return w.function(&logical.Function{Frame: of, Aggregate: sql.CallAt(w.call, "count")})
}

// ntileFormula is the bucket of row $1 of $2, with $3 buckets. The first buckets have one more row, and those after them are counted from the end.
const ntileFormula = `CAST(CASE WHEN $1 <= $2 % $3 * (div($2, $3) + 1) THEN div($1 - 1, div($2, $3) + 1) + 1
	ELSE $3 - div($2 - $1, div($2, $3)) END AS INTEGER)`

// rank is add for the functions that tell a row's place, other than row_number. They ignore a frame.
func (w windowFunctions) rank() sql.Expr {
	call := w.call
	usage, takes := strings.ToUpper(call.Name)+"()", 0
	if call.Name == "ntile" {
		usage, takes = "NTILE(4)", 1
	}
	if len(call.Args) != takes || call.Distinct || call.Filter != nil || call.OrderBy != nil {
		fail(sql.Errorf(call, sql.Syntax, usage, "function %s does not exist for these arguments", call.Name))
	}
	count := func(of logical.Frame) sql.Expr {
		of.Unbounded = true
		return w.rows(of)
	}
	switch whole := (logical.Frame{Whole: true}); call.Name {
	case "percent_rank":
		return sql.Fill(call, "($1 - 1)::float8 / greatest($2 - 1, 1)", count(logical.Frame{Rank: "rank"}), count(whole))
	case "cume_dist":
		return sql.Fill(call, "$1::float8 / $2", count(logical.Frame{Range: true}), count(whole))
	case "ntile":
		if buckets, ok := sql.WholeNumber(call.Args[0]); !ok || buckets < 1 {
			fail(sql.Errorf(call.Args[0], sql.WrongValue, usage, "argument of ntile must be a constant greater than zero"))
		}
		return sql.Fill(call, ntileFormula, count(logical.Frame{}), count(whole), call.Args[0])
	}
	return count(logical.Frame{Rank: call.Name})
}

// neighbour is add for LAG and LEAD, which give the last value of a frame of one row.
func (w windowFunctions) neighbour() sql.Expr {
	call := w.call
	if len(call.Args) < 1 || len(call.Args) > 3 || call.Distinct || call.Filter != nil || call.OrderBy != nil {
		fail(sql.Errorf(call, sql.Syntax, fmt.Sprintf("%[1]s(x), %[1]s(x, 2) or %[1]s(x, 2, default)", call.Name), "function %s does not exist for these arguments", call.Name))
	}
	away := int64(1)
	if len(call.Args) > 1 {
		away = numberOfRows(call.Args[1])
	}
	if call.Name == "lag" {
		away = -away
	}
	of := logical.Frame{From: away, To: away, Unbounded: call.Over.IgnoreNulls}
	if of.Unbounded && away != -1 {
		refuse(call, "LAG(x) or LEAD(x) before IGNORE NULLS, without an offset", "this IGNORE NULLS is not supported")
	}
	value := w.function(&logical.Function{Frame: of, Aggregate: sql.CallAt(call, "last", call.Args[0])})
	switch {
	case len(call.Args) < 3:
		return value
	case of.Unbounded:
		return sql.CallAt(call, "coalesce", value, call.Args[2])
	}
	// The default stands for a missing row, and not for a null in it.
	return sql.Fill(call, "CASE WHEN $1 > 0 THEN $2 ELSE $3 END", w.rows(of), value, call.Args[2])
}

// frameOf returns the bounds of a frame. Without one, a row has all rows up to its last peer.
func frameOf(f *sql.Frame) logical.Frame {
	if f == nil {
		return logical.Frame{Unbounded: true, Range: true}
	}
	bounds := logical.Frame{Unbounded: f.From.Side < 0 && f.From.Distance == nil, Range: f.Range}
	if bounds.Unbounded && f.To.Side > 0 && f.To.Distance == nil {
		return logical.Frame{Unbounded: true, Whole: true}
	}
	_, isLiteral := cmp.Or(f.From.Distance, f.To.Distance).(*sql.Literal)
	bounds.ByNumber = f.Range && isLiteral
	bounds.From, bounds.To = distance(f.From, bounds), distance(f.To, bounds)
	if (!bounds.Unbounded && bounds.From > bounds.To) || (f.To.Side < 0 && f.To.Distance == nil) {
		fail(sql.Errorf(f, sql.WrongValue, "the earlier bound first: BETWEEN 2 PRECEDING AND CURRENT ROW", "frame start cannot be after frame end"))
	}
	return bounds
}

// distance returns how far from the current row a bound lies. It is 0 for UNBOUNDED PRECEDING.
func distance(b sql.Bound, of logical.Frame) int64 {
	switch {
	case b.Side > 0 && b.Distance == nil:
		fail(sql.Errorf(b, sql.WrongValue, "an earlier bound, such as CURRENT ROW", "frame start cannot be UNBOUNDED FOLLOWING"))
	case b.Distance == nil:
		return 0
	case of.ByNumber:
		return int64(b.Side) * numberAway(b.Distance)
	case !of.Range:
		return int64(b.Side) * numberOfRows(b.Distance)
	}
	check(logical.CheckLength(b.Distance))
	interval := b.Distance.(*sql.Interval)
	if interval.Months != 0 || interval.Millis < 0 {
		refuse(interval, "days or shorter units, such as INTERVAL '30' DAY", "a RANGE of months or of a negative interval is not supported")
	}
	return int64(b.Side) * interval.Millis
}

func numberOfRows(e sql.Expr) int64 {
	rows, ok := sql.WholeNumber(e)
	if !ok || rows < 0 || rows > plan.MaxFrameRows {
		fail(sql.Errorf(e, sql.WrongValue, "a constant from 0 to "+strconv.Itoa(plan.MaxFrameRows), "frame offset must be a constant number of rows"))
	}
	return rows
}

// numberAway returns the offset of a bound of a RANGE of numbers.
func numberAway(e sql.Expr) int64 {
	if l, ok := e.(*sql.Literal); ok && l.Kind == sql.Number {
		if n, err := strconv.ParseInt(l.Text, 10, 64); err == nil && n >= 0 && n <= plan.MaxDistance {
			return n
		}
	}
	refuse(e, "two intervals, or two integers: for 0.5, ORDER BY 10 * x RANGE 5 PRECEDING", "this offset of a RANGE is not supported")
	return 0
}
