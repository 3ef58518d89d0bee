package sqljob

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/rewrite"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// windowFunction is a call with OVER, as an aggregate of a frame.
type windowFunction struct {
	frame
	aggregate *sql.Call
	keepsNull bool // first or last gives its row's value, also if that is null

	stem   string
	mark   *sql.Over // that of the calls which stand for it
	result *column
}

// frame has the bounds of ROWS, or those of RANGE in ms. Before the current row they are negative.
type frame struct {
	from, to          int64
	unbounded, byTime bool
	endsAtRow         bool // it lacks the later peers of its row

	// Only a sorted sequence has these.
	byNumber bool   // the RANGE is not in ms
	whole    bool   // it has all rows of the partition
	rank     string // the function that takes the place of the aggregate
}

func (f frame) hasOffset() bool { return f.from != 0 || f.to != 0 }

// measures reports whether the frame depends on more than the order of rows.
func (f *windowFunction) measures() bool { return f.byTime && (!f.unbounded || f.to != 0) }

const windowFunctions = "LAG, LEAD, FIRST_VALUE, LAST_VALUE, NTH_VALUE, ROW_NUMBER, RANK, DENSE_RANK, PERCENT_RANK, CUME_DIST, NTILE, or an aggregate such as sum(x)"

// add adds a call to the sequence, and returns what stands for its result.
func (q *sequence) add(call *sql.Call) (sql.Expr, error) {
	neighbour, picks := call.Name == "lag" || call.Name == "lead", call.Name == "first_value" || call.Name == "last_value"
	ranks := q.timing.sorts && isRank(call)
	switch {
	case call.Name == "nth_value": // package scalar composes the others
		return nil, sql.Errorf(call, sql.Unsupported, "NTH_VALUE(x, 2) with an ORDER BY, and without IGNORE NULLS", "this NTH_VALUE is not supported")
	case !neighbour && !ranks && call.Name != "row_number" && !scalar.IsAggregate(call):
		return nil, sql.Errorf(call, sql.Unsupported, windowFunctions, "%q with OVER is not supported", strict.Shorten(call.Name))
	case q.order == nil:
		return nil, sql.Errorf(call.Over, sql.Unsupported, "ORDER BY; or an aggregate without a frame, for all rows",
			"OVER without ORDER BY is not supported")
	case len(q.functions) >= job.MaxAggregates:
		return nil, sql.Errorf(call, sql.TooComplex, "", "more than %d window functions", job.MaxAggregates)
	case ranks:
		return q.addRank(call)
	case neighbour:
		return q.addNeighbour(call)
	case call.Name == "row_number" && (call.Args != nil || call.Filter != nil):
		return nil, sql.Errorf(call, sql.Syntax, "ROW_NUMBER()", "a ranking takes no arguments")
	case call.Name == "row_number" && call.Over.Within > 0:
		recent := frame{from: -call.Over.Within, byTime: true, endsAtRow: true}
		return q.function(call, &windowFunction{frame: recent, aggregate: &sql.Call{Pos: call.Pos, Name: "count"}}), nil
	case call.Name == "row_number":
		return q.function(call, &windowFunction{frame: frame{unbounded: true}, aggregate: &sql.Call{Pos: call.Pos, Name: "count"}}), nil
	}
	aggregate := *call
	aggregate.Over = nil
	bounds, err := q.frameOf(call.Over.Frame)
	f := &windowFunction{frame: bounds, aggregate: &aggregate, keepsNull: picks && !call.Over.IgnoreNulls}
	if err == nil && f.measures() && len(q.order) > 1 && (f.hasOffset() || !q.timing.sorts) {
		err = sql.Errorf(q.order[1].Expr, sql.Syntax, "the first one alone; or ROWS", "RANGE with offset PRECEDING/FOLLOWING requires exactly one ORDER BY column")
	}
	return q.function(call, f), err
}

// addNeighbour is add for LAG and LEAD, which give the last value of a frame of one row.
func (q *sequence) addNeighbour(call *sql.Call) (_ sql.Expr, err error) {
	if len(call.Args) < 1 || len(call.Args) > 3 || call.Distinct || call.Filter != nil || call.OrderBy != nil {
		return nil, sql.Errorf(call, sql.Syntax, fmt.Sprintf("%[1]s(x), %[1]s(x, 2) or %[1]s(x, 2, default)", call.Name), "function %s does not exist for these arguments", call.Name)
	}
	away := int64(1)
	if len(call.Args) > 1 {
		if away, err = numberOfRows(call.Args[1]); err != nil {
			return nil, err
		}
	}
	if call.Name == "lag" {
		away = -away
	}
	of := frame{from: away, to: away, unbounded: call.Over.IgnoreNulls}
	if of.unbounded && away != -1 {
		return nil, sql.Errorf(call, sql.Unsupported, "LAG(x) IGNORE NULLS, of one row back", "this IGNORE NULLS is not supported")
	}
	at := call.Pos
	value := q.function(call, &windowFunction{frame: of, aggregate: &sql.Call{Pos: at, Name: "last", Args: call.Args[:1]}})
	switch {
	case len(call.Args) < 3:
		return value, nil
	case of.unbounded:
		return &sql.Call{Pos: at, Name: "coalesce", Args: []sql.Expr{value, call.Args[2]}}, nil
	}
	// The default stands for a missing row, and not for a null in it.
	rows := q.function(call, &windowFunction{frame: of, aggregate: &sql.Call{Pos: at, Name: "count"}})
	return &sql.Case{Pos: at, When: []sql.Expr{&sql.Binary{Pos: at, Op: ">", X: rows, Y: number(at, 0)}}, Then: []sql.Expr{value}, Else: call.Args[2]}, nil
}

// function adds a function unless the sequence has its equal, and returns what stands for its result.
func (q *sequence) function(call *sql.Call, f *windowFunction) sql.Expr {
	same, ok := lists.Find(q.functions, func(other *windowFunction) bool {
		return f.frame == other.frame && f.keepsNull == other.keepsNull && sql.Equal(f.aggregate, other.aggregate)
	})
	if !ok {
		f.stem = plainName(call.Name)
		f.mark = new(sql.Over)
		f.result = &column{name: f.stem, notNull: f.aggregate.Name == "count"}
		q.functions = append(q.functions, f)
		same = f
	}
	return &sql.Call{Pos: call.Pos, Name: "over", Over: same.mark}
}

// frameOf returns the bounds of a frame. Without one, a row has all rows up to its last peer.
func (q *sequence) frameOf(f *sql.Frame) (frame, error) {
	if f == nil {
		return frame{unbounded: true, byTime: true}, nil
	}
	bounds := frame{unbounded: f.From.Side < 0 && f.From.Distance == nil, byTime: f.Range}
	if q.timing.sorts && bounds.unbounded && f.To.Side > 0 && f.To.Distance == nil {
		return frame{unbounded: true, whole: true}, nil
	}
	_, isLiteral := cmp.Or(f.From.Distance, f.To.Distance).(*sql.Literal)
	bounds.byNumber = q.timing.sorts && f.Range && isLiteral
	from, fromErr := q.distance(f.From, bounds)
	to, toErr := q.distance(f.To, bounds)
	bounds.from, bounds.to = from, to
	err := cmp.Or(fromErr, toErr)
	if err == nil && ((!bounds.unbounded && from > to) || (f.To.Side < 0 && f.To.Distance == nil)) {
		err = sql.Errorf(f, sql.WrongValue, "the earlier bound first: BETWEEN 2 PRECEDING AND CURRENT ROW", "frame start cannot be after frame end")
	}
	return bounds, err
}

// distance returns how far from the current row a bound lies. It is 0 for UNBOUNDED PRECEDING.
func (q *sequence) distance(b sql.Bound, of frame) (int64, error) {
	switch {
	case b.Side > 0 && ((of.byTime && !q.timing.sorts) || b.Distance == nil):
		return 0, sql.Errorf(b, sql.Unsupported, "the reverse order, with UNBOUNDED PRECEDING; or ROWS with a number before FOLLOWING", "a frame that ends here is not supported")
	case b.Distance == nil:
		return 0, nil
	case of.byNumber:
		return numberAway(b)
	case !of.byTime:
		rows, err := numberOfRows(b.Distance)
		return int64(b.Side) * rows, err
	}
	if _, err := lengthOf(b.Distance); err != nil {
		return 0, err
	}
	interval := b.Distance.(*sql.Interval)
	if interval.Months != 0 || interval.Millis < 0 {
		return 0, sql.Errorf(interval, sql.Unsupported, "days or shorter units, such as INTERVAL '30' DAY", "a RANGE of months or of a negative interval is not supported")
	}
	return int64(b.Side) * interval.Millis, nil
}

func numberOfRows(e sql.Expr) (int64, error) {
	rows, ok := rewrite.WholeNumber(e)
	if !ok || rows < 0 || rows > plan.MaxFrameRows {
		return 0, sql.Errorf(e, sql.WrongValue, "a constant from 0 to "+strconv.Itoa(plan.MaxFrameRows), "frame offset must be a constant number of rows")
	}
	return rows, nil
}

// translate returns the function as one of the values of a stage's `over`, and tells its column how to read that.
func (f *windowFunction) translate(s *stage, name string) (*node, error) {
	a, err := scalar.TranslateAggregate(f.aggregate, s.in.scope)
	if err != nil {
		return nil, err
	}
	f.result.Expr = scalar.Field(a.Type, name)
	if f.keepsNull { // aggregates skip null, and a row is never null
		a.Args[0] = scalar.Row(scalar.Pack(a.Args[0]))
		f.result.Expr = scalar.Item(f.result.Expr, 0, 1, a.Type)
	}
	at := f.aggregate
	if f.rank != "" {
		return formula(at, name, scalar.Call(f.rank, a.Type)), nil
	}
	n := mapping(at, name, formula(at, "of", a.Call()))
	if !a.Where.IsZero() {
		n.add(formula(at.Filter, "where", a.Where))
	}
	member, from, to := "rows", strconv.FormatInt(f.from, 10), strconv.FormatInt(f.to, 10)
	switch {
	case f.whole:
		to = "unbounded"
	case f.byTime && s.sortsRows():
		unit, err := s.rangeUnit(f)
		if err != nil {
			return nil, err
		}
		member, from, to = "range", strconv.FormatInt(f.from*unit, 10), strconv.FormatInt(f.to*unit, 10)
	case f.byTime:
		member, from, to = "range", strict.FormatDuration(f.from), strict.FormatDuration(f.to)
	}
	if f.unbounded {
		from = "unbounded"
	}
	if f.endsAtRow {
		to = "row"
	}
	n.add(list(at, member, bare(at, "", from), bare(at, "", to)))
	return n, nil
}
