package sqljob

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/dialect"
	"github.com/watershed-db/watershed/processor/sql/rewrite"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// This file plans the window functions that can't go by event time. Their stage sorts its input, keeps all of it, and gives updating rows.
// So that is the last resort: only a query that is rejected without it is planned with it.

// isRank reports whether a call is of a function that tells a row's place, other than row_number.
func isRank(call *sql.Call) bool {
	return sql.IsCall(call, "rank", "dense_rank", "percent_rank", "cume_dist", "ntile")
}

// ntileFormula is the bucket of row $1 of $2, with $3 buckets. The first buckets have one more row, and those after them are counted from the end.
const ntileFormula = `CAST(CASE WHEN $1 <= $2 % $3 * (div($2, $3) + 1) THEN div($1 - 1, div($2, $3) + 1) + 1
	ELSE $3 - div($2 - $1, div($2, $3)) END AS INTEGER)`

// addRank is add for those functions. They ignore a frame.
func (q *sequence) addRank(call *sql.Call) (sql.Expr, error) {
	usage, takes := strings.ToUpper(call.Name)+"()", 0
	if call.Name == "ntile" {
		usage, takes = "NTILE(4)", 1
	}
	if len(call.Args) != takes || call.Distinct || call.Filter != nil || call.OrderBy != nil {
		return nil, sql.Errorf(call, sql.Syntax, usage, "function %s does not exist for these arguments", call.Name)
	}
	count := func(of frame) sql.Expr {
		of.unbounded = true
		return q.function(call, &windowFunction{frame: of, aggregate: &sql.Call{Pos: call.Pos, Name: "count"}})
	}
	switch call.Name {
	case "percent_rank":
		return sql.Fill(call, "($1 - 1)::float8 / greatest($2 - 1, 1)", count(frame{rank: "rank"}), count(frame{whole: true})), nil
	case "cume_dist":
		return sql.Fill(call, "$1::float8 / $2", count(frame{byTime: true}), count(frame{whole: true})), nil
	case "ntile":
		if buckets, ok := rewrite.WholeNumber(call.Args[0]); !ok || buckets < 1 {
			return nil, sql.Errorf(call.Args[0], sql.WrongValue, usage, "argument of ntile must be a constant greater than zero")
		}
		return sql.Fill(call, ntileFormula, count(frame{}), count(frame{whole: true}), call.Args[0]), nil
	}
	return count(frame{rank: call.Name}), nil
}

// needsSort reports whether a stage that goes by event time can't compute the function.
func (f *windowFunction) needsSort() bool {
	return f.rank != "" || f.whole || f.byNumber || (f.byTime && f.to > 0)
}

// ordering returns the stage that reads the rows of s in the order of a sequence. It rewrites more expressions to be over what that reads.
func (s *stage) ordering(q *sequence, more []*sql.Expr) (_ *stage, err error) {
	if err = s.requireOrder(q); !q.timing.sorts {
		return s, err
	}
	q.sorted = err != nil || slices.ContainsFunc(q.functions, (*windowFunction).needsSort) || s.writeOrder(q, mapping(q, "")) != nil
	if q.sorted && s.readsTopic() { // only a stage's rows can be sorted
		if s, err = s.close(more...); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// sortsRows reports whether the stage has window functions that don't go by event time.
func (s *stage) sortsRows() bool { return s.over != nil && s.over.sorted }

// writeOrderBy is writeOrder for a sorted sequence.
func (s *stage) writeOrderBy(q *sequence, over *node) error {
	keys := list(q, "order_by")
	for _, o := range q.order {
		x, err := scalar.Translate(o.Expr, sqltype.Type{}, s.in.scope)
		if err != nil {
			return err
		}
		key := mapping(o.Expr, "", formula(o.Expr, "by", scalar.SortKey(x)))
		if o.Descending {
			key.add(text(o.Expr, "order", "descending"))
		}
		if o.NullsFirst && !o.Descending {
			key.add(text(o.Expr, "nulls", "first"))
		} else if o.Descending && !o.NullsFirst {
			key.add(text(o.Expr, "nulls", "last"))
		}
		keys.add(key)
	}
	over.add(keys)
	return nil
}

// rangeUnit returns what one unit of a RANGE is in the packed values that a sorted stage goes by.
func (s *stage) rangeUnit(f *windowFunction) (int64, error) {
	by := s.over.order[0].Expr
	t, err := s.typeOf(by)
	isTime := t.IsTime() || t.IsInterval()
	switch {
	case err != nil || !f.hasOffset():
	case f.byNumber && slices.Contains([]sqltype.Kind{sqltype.Int, sqltype.Float, sqltype.Decimal}, t.Kind):
	case f.byNumber || !isTime:
		err = sql.Errorf(by, sql.WrongType, "an interval for times, or an integer for numbers; or ROWS", "RANGE with this offset is not supported for type %s", t)
	case t.Micros || t.IsInterval():
		return 1000, nil
	}
	return 1, err
}

// numberAway returns the offset of a bound of a RANGE of numbers.
func numberAway(b sql.Bound) (int64, error) {
	if l, ok := b.Distance.(*sql.Literal); ok && l.Kind == sql.Number {
		if n, err := strconv.ParseInt(l.Text, 10, 64); err == nil && n >= 0 && n <= plan.MaxDistance {
			return int64(b.Side) * n, nil
		}
	}
	return 0, sql.Errorf(b.Distance, sql.Unsupported, "two intervals, or two integers: for 0.5, ORDER BY 10 * x RANGE 5 PRECEDING",
		"this offset of a RANGE is not supported")
}

// sortNotes tells what each sorted stage costs.
func (s *script) sortNotes() (notes []dialect.Note) {
	for _, own := range s.stages {
		if !own.sortsRows() {
			continue
		}
		cost := "A change updates the rows whose frames contain it"
		switch functions := own.over.functions; {
		case slices.ContainsFunc(functions, func(f *windowFunction) bool { return f.whole }):
			cost = "An insert or a delete recomputes its whole partition"
		case slices.ContainsFunc(functions, func(f *windowFunction) bool { return f.unbounded }):
			cost = "A row that moves updates those that it passes, and an insert or a delete all later rows of its partition"
		}
		notes = append(notes, dialect.Note{Pos: own.over.Pos, Text: fmt.Sprintf("cost: %s keeps a sorted copy of all rows for this OVER. %s", s.result, cost)})
	}
	return notes
}
