package sqljob

import (
	"cmp"
	"errors"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// sequence is what the window functions of one stage go along: the rows of each partition, in some order.
type sequence struct {
	sql.Pos
	partition []sql.Expr
	order     []sql.Order // the first is the event time, unless it is sorted
	sorted    bool
	functions []*windowFunction
	timing    *timing
}

// isRanking reports whether a call keeps the first rows of an order. One that numbers all rows has a frame.
func isRanking(call *sql.Call) bool {
	return call.Over != nil && call.Over.Frame == nil && sql.IsCall(call, "rank", "row_number")
}

// isWindowFunction reports whether an expression is any other call with OVER.
func isWindowFunction(e sql.Expr) bool { return sql.HasOver(e) && !isRanking(e.(*sql.Call)) }

func hasWindowFunction(item sql.Item) bool { return first(item.Expr, isWindowFunction) != nil }

const overInSubquery = "it with AS in the SELECT of a subquery, and its name here"

// refuseOver refuses a call within an expression that lacks OVER, or can't have it.
func refuseOver(call *sql.Call) error {
	switch {
	case call.Over != nil:
		return sql.Errorf(call, sql.Unsupported, "one ranking, as an item of its own in a subquery's SELECT", "window function %s is not allowed here", call.Name)
	case call.Name == "lag" || call.Name == "lead":
		return sql.Errorf(call, sql.Syntax, "OVER (PARTITION BY k ORDER BY ts) after it", "window function %s requires an OVER clause", call.Name)
	case scalar.Aggregates(call) && first(call, sql.HasOver) != nil:
		return sql.Errorf(first(call, sql.HasOver), sql.WrongGrouping, overInSubquery, "aggregate function calls cannot contain window function calls")
	}
	return nil
}

// numberAll makes a ranking give each row its place, in place of keeping the first ones.
func numberAll(call *sql.Call) {
	call.Over.Frame = &sql.Frame{Pos: call.Pos, From: sql.Bound{Side: -1}}
}

// windowCall notes a call of a window function. It returns what stands for the call until its stage is made.
func (b *binder) windowCall(call *sql.Call) sql.Expr {
	if !b.inItems {
		b.err = sql.Errorf(call, sql.WrongGrouping, overInSubquery, "window function %s is not allowed here", call.Name)
		return call
	}
	b.inItems = false
	defer func() { b.inItems = true }()
	bound := *call
	bound.Args = lists.Map(call.Args, b.bind)
	bound.Filter = b.bind(call.Filter)
	along := &sequence{Pos: call.Over.Pos, timing: b.timing, partition: lists.Map(call.Over.PartitionBy, b.bind), order: slices.Clone(call.Over.OrderBy)}
	for i := range along.order {
		along.order[i].Expr = b.bind(along.order[i].Expr)
	}
	if b.err != nil {
		return call
	}
	if same, ok := lists.Find(b.sequences, along.equals); ok {
		along = same
	} else {
		b.sequences = append(b.sequences, along)
	}
	e, err := along.add(&bound)
	if len(b.sequences) > plan.MaxStages {
		err = tooManyStages(call)
	}
	b.err = err
	return cmp.Or[sql.Expr](e, call)
}

func (q *sequence) equals(other *sequence) bool {
	return slices.EqualFunc(q.partition, other.partition, sql.Equal) && slices.EqualFunc(q.order, other.order, func(a, b sql.Order) bool {
		return sql.Equal(a.Expr, b.Expr) && a.Descending == b.Descending && a.NullsFirst == b.NullsFirst
	})
}

// parts returns the places of the sequence's expressions. q may be nil.
func (q *sequence) parts() []*sql.Expr {
	if q == nil {
		return nil
	}
	parts := pointers(q.partition)
	for i := range q.order {
		parts = append(parts, &q.order[i].Expr)
	}
	for _, f := range q.functions {
		parts = append(append(parts, &f.aggregate.Filter), pointers(f.aggregate.Args)...)
	}
	return parts
}

func partsOf(sequences []*sequence) []*sql.Expr {
	return slices.Concat(lists.Map(sequences, (*sequence).parts)...)
}

// forgets reports whether all frames reach back by a time. The rows are then in slices of time, and else global.
func (q *sequence) forgets() bool {
	return !q.sorted && lists.All(q.functions, func(f *windowFunction) bool { return f.byTime && !f.unbounded })
}

// slide returns the rows of the stage with the results of window functions, in a stage for each sequence. It rewrites more expressions
// to be over those rows.
func (s *stage) slide(sequences []*sequence, more []*sql.Expr) (_ *stage, err error) {
	for i, q := range sequences {
		later := append(partsOf(sequences[i:]), more...)
		if s, err = s.plainRows(q, later); err != nil {
			return nil, err
		}
		if s, err = s.ordering(q, later); err != nil {
			return nil, err
		}
		s.over = q
		for _, f := range q.functions {
			if _, err := f.translate(s, f.stem); err != nil {
				return nil, err
			}
		}
		for i := range s.items {
			s.items[i].Expr = sql.Rewrite(s.items[i].Expr, q.resultOf)
		}
	}
	return s, nil
}

// resultOf returns the column of the function that an expression stands for, or nil.
func (q *sequence) resultOf(e sql.Expr) sql.Expr {
	for _, f := range q.functions {
		if sql.HasOver(e) && e.(*sql.Call).Over == f.mark {
			return f.result.at(e)
		}
	}
	return nil
}

// plainRows returns a stage that only reads the rows of s, and to which the bounds of their windows are values like others.
func (s *stage) plainRows(at sql.Node, more []*sql.Expr) (_ *stage, err error) {
	if s.combines() {
		if s, err = s.close(more...); err != nil {
			return nil, err
		}
	}
	if s.cuts() {
		return nil, orAsColumns(sql.Errorf(at, sql.Unsupported, "GROUP BY the windows first; or PARTITION BY date_trunc('hour', ts), without a window after FROM",
			"OVER of records that are in windows is not supported"), s.windows)
	}
	if s.windows == nil {
		return s, nil
	}
	s, move := s.fork(nil)
	for _, e := range more {
		*e = move(*e)
	}
	return s, nil
}

// requireOrder checks that a sequence goes by the time of the stage's rows.
func (s *stage) requireOrder(q *sequence) error {
	by := q.order[0]
	name := sql.Name{Pos: by.Expr.Place(), Written: "this"}
	if c := columnOf(by.Expr); c != nil {
		name.Written = c.name
	}
	measures := slices.ContainsFunc(q.functions, (*windowFunction).measures)
	switch {
	case s.in.table:
		return sql.Errorf(q, sql.Unsupported, "a source of its changes, without PRIMARY KEY; or GROUP BY, and a join", "OVER goes by event time, and a table's rows have none")
	case by.Descending:
		return sql.Errorf(name, sql.Unsupported, "the event time without DESC; LEAD and ROWS ... FOLLOWING look ahead", "a descending order is not supported for this function")
	case s.in.before == nil:
		return s.in.requireEventTime(by.Expr, name)
	case s.in.risesWithTime(by.Expr, measures):
		return nil
	case s.in.risesWithTime(by.Expr, false):
		return sql.Errorf(name, sql.Unsupported, "ORDER BY window_end", "RANGE can't go by %s, since days and months differ in length", name.Written)
	}
	return orAsWindows(notTheTime(name))
}

// risesWithTime reports whether an expression sorts the source's rows as their time does. With evenly it must keep their distances too.
func (s *source) risesWithTime(e sql.Expr, evenly bool) bool {
	if _, ok := s.timeIn(e); ok || columnOf(e) == nil || s.before == nil {
		return ok
	}
	c := columnOf(e).original()
	if c.windows != nil {
		return !evenly && (c.windows.call.Kind == "tumble" || c.windows.call.Kind == "hop")
	}
	return s.before.over != nil && !s.before.sortsRows() && s.before.in.risesWithTime(c.of, evenly)
}

// writeOver writes a stage that has window functions.
func (s *stage) writeOver(items []sql.Item) error {
	q := s.over
	values := tall(mapping(q, "values"))
	over := tall(mapping(q, "over", values))
	taken := lists.Map(s.in.columns, func(c *column) string { return c.field }) // a value's name would hide them
	for _, f := range q.functions {
		n, err := f.translate(s, freeName("_"+f.stem, taken))
		if err != nil {
			return err
		}
		taken = append(taken, n.name)
		values.add(n)
	}
	if err := s.writeOrder(q, over); err != nil {
		return err
	}
	s.node.add(over)
	names, rest := s.takeKey(items, q.partition, func(i int, e sql.Expr) bool { return sql.Equal(e, q.partition[i]) })
	if err := s.in.addKey(names, q.partition); err != nil {
		return err
	}
	return s.writeSelect(s.node, rest, s.in.scope)
}

// writeOrder writes what decides among the rows of one millisecond.
func (s *stage) writeOrder(q *sequence, over *node) error {
	if q.sorted {
		return s.writeOrderBy(q, over)
	}
	var terms []scalar.Expr
	for i, o := range q.order {
		x, err := scalar.Translate(o.Expr, sqltype.Type{}, s.in.scope)
		if err != nil {
			return err
		}
		packed, ok := scalar.SortKey(x), true
		if i == 0 {
			if x.Type.Micros {
				over.add(formula(o.Expr, "micros", packed))
			}
			continue
		}
		if !o.NullsFirst && !s.neverNull(o.Expr) { // null is the least of all values
			terms = append(terms, scalar.IsNull(packed))
		}
		if o.Descending {
			packed, ok = scalar.Reversed(packed)
		}
		if !ok {
			return sql.Errorf(o.Expr, sql.Unsupported, "no DESC; numbers and times may have it", "a descending order of texts is not supported for this function")
		}
		terms = append(terms, packed)
	}
	if terms != nil {
		over.add(formula(q.order[1].Expr, "order", scalar.Row(terms...)))
	}
	return nil
}

// followsRows reports whether the stage's rows are those of window functions that are global.
func (s *stage) followsRows() bool {
	if !s.combines() && s.in.before != nil {
		s = s.in.before
	}
	return s.over != nil && !s.over.forgets()
}

// unlimited returns the call that an error blames for having no last place, if a window function may do without; or nil.
func unlimited(err error) *sql.Call {
	if e, ok := errors.AsType[noLastPlace](err); ok && (!e.of.ties() || (e.of.timing != nil && e.of.timing.sorts)) {
		return e.of.call
	}
	return nil
}
