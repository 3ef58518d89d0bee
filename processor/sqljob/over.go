package sqljob

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// sequence is what the window functions of one stage go along: the rows of each partition, in some order.
type sequence struct {
	sql.Pos
	partition []sql.Expr
	order     []sql.Order // the first is the event time, unless it is sorted
	sorted    bool
	functions []*windowFunction
	results   []sql.Item // one for each function of its node
	keepsTime bool       // as in logical.Timing

	match     *logical.Match // nil, unless the rows are its matches, and the functions its values
	define    []sql.Expr     // as in that
	hasOption bool           // its view sets the lookbackOption
}

// windowFunction is a call with OVER, as an aggregate of a frame.
type windowFunction struct {
	logical.Frame
	aggregate *sql.Call
	keepsNull bool // as in logical.Function
	endsAtRow bool // its frame lacks the later peers of its row
	stem      string
	result    *column
}

// over returns rows with the results of window functions. The items of its stage stand for the columns of the node's input.
func (p *planner) over(n *logical.Over) (*operand, error) {
	o, err := p.plan(n.Input)
	if err != nil {
		return nil, err
	}
	return o.slide(o.sequenceOf(n), n)
}

// sequenceOf returns the sequence of a node that reads the operand's rows.
func (o *operand) sequenceOf(n *logical.Over) *sequence {
	q := &sequence{Pos: n.Pos, partition: o.exprs(n.Partition), order: o.order(n.Order), sorted: o.Sorts(n), keepsTime: o.KeepsEventTime}
	for _, f := range n.Functions {
		aggregate, stem := o.aggregateOf(f.Aggregate), plainName(f.Called)
		same, ok := lists.Find(q.functions, func(other *windowFunction) bool {
			return f.Frame == other.Frame && f.KeepsNull == other.keepsNull && sql.Equal(aggregate, other.aggregate)
		})
		if !ok {
			result := &column{name: stem, notNull: aggregate.Name == "count"}
			same = &windowFunction{Frame: f.Frame, aggregate: aggregate, keepsNull: f.KeepsNull, stem: stem, result: result}
			q.functions = append(q.functions, same)
		}
		q.results = append(q.results, sql.Item{Expr: same.result.at(f.Aggregate), As: f.Name})
	}
	return q
}

// aggregateOf returns the call of an aggregate with its operands over the open stage.
func (o *operand) aggregateOf(c *sql.Call) *sql.Call {
	own := *c
	own.Args, own.Filter, own.OrderBy = o.exprs(c.Args), o.expr(c.Filter), o.order(c.OrderBy)
	return &own
}

// slide gives the sequence of a node a stage, which reads the operand's rows.
func (o *operand) slide(q *sequence, n logical.Node) (*operand, error) {
	s, err := o.rows.plainRows(q, q.parts())
	if err == nil {
		s, err = s.ordering(q)
	}
	if err = cmp.Or(o.lost, err); err != nil {
		return nil, err
	}
	s.over = q
	for _, f := range q.functions {
		if _, err := f.translate(s, f.stem); err != nil {
			return nil, err
		}
	}
	s.items = slices.Concat(s.items, q.results)
	return o.operandOf(s, n.Columns()), nil
}

// parts returns the places of the sequence's expressions. q may be nil.
func (q *sequence) parts() []*sql.Expr {
	if q == nil {
		return nil
	}
	parts := append(pointers(q.partition), pointers(q.define)...)
	for i := range q.order {
		parts = append(parts, &q.order[i].Expr)
	}
	for _, f := range q.functions {
		parts = append(append(parts, &f.aggregate.Filter), pointers(f.aggregate.Args)...)
		for i := range f.aggregate.OrderBy {
			parts = append(parts, &f.aggregate.OrderBy[i].Expr)
		}
	}
	return parts
}

// forgets reports whether all frames, or the pattern, reach back by a time. The rows are then in slices of time, and else global.
func (q *sequence) forgets() bool {
	if q.match != nil {
		return q.match.Lookback > 0
	}
	return !q.sorted && lists.All(q.functions, func(f *windowFunction) bool { return f.Range && !f.Unbounded })
}

// plainRows returns a stage that only reads the rows of s, and to which the bounds of their windows are values like others.
func (s *stage) plainRows(at sql.Node, more []*sql.Expr) (_ *stage, err error) {
	if s.combines() {
		if s, err = s.close(more...); err != nil {
			return nil, err
		}
	}
	if s.cuts() {
		return nil, sql.Errorf(at, sql.Unsupported, "GROUP BY the windows first; or PARTITION BY date_trunc('hour', ts), without a window after FROM",
			"OVER of records that are in windows is not supported")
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
	measures := slices.ContainsFunc(q.functions, (*windowFunction).Measures)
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
	return notTheTime(name)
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
	if q.match != nil {
		if err := s.writePattern(over); err != nil {
			return err
		}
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
	if f.Rank != "" {
		return formula(at, name, scalar.Call(f.Rank, a.Type)), nil
	}
	n := mapping(at, name, formula(at, "of", a.Call()))
	if !a.Where.IsZero() {
		n.add(formula(at.Filter, "where", a.Where))
	}
	if s.over.match != nil {
		return n, nil
	}
	member, from, to := "rows", strconv.FormatInt(f.From, 10), strconv.FormatInt(f.To, 10)
	switch {
	case f.Whole:
		to = "unbounded"
	case f.Range && s.sortsRows():
		unit, err := s.rangeUnit(f)
		if err != nil {
			return nil, err
		}
		member, from, to = "range", strconv.FormatInt(f.From*unit, 10), strconv.FormatInt(f.To*unit, 10)
	case f.Range:
		member, from, to = "range", strict.FormatDuration(f.From), strict.FormatDuration(f.To)
	}
	if f.Unbounded {
		from = "unbounded"
	}
	if f.endsAtRow {
		to = "row"
	}
	n.add(list(at, member, bare(at, "", from), bare(at, "", to)))
	return n, nil
}
