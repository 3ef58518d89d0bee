package sqljob

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/rewrite"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// query returns the rows of a query. l is as for nested.
func (p *planner) query(q *sql.Select, sees []*definition, outermost bool, l *link) (*stage, error) {
	sees, err := p.with(q.With, sees)
	switch {
	case err != nil:
		return nil, err
	case q.OrderBy != nil || q.Limited():
		return p.ordered(q, sees, l)
	case q.Compound != nil:
		return p.compound(q.Compound, sees)
	}
	return p.selection(q, sees, outermost, l)
}

// selection returns the rows of one SELECT. It adds to the last stage of what it reads wherever that can do the work too.
func (p *planner) selection(q *sql.Select, sees []*definition, outermost bool, l *link) (*stage, error) {
	if err := refuseClauses(q); err != nil {
		return nil, err
	}
	q, err := p.unnestAfterFrom(groupsFirst(q))
	if err != nil {
		return nil, err
	}
	o, err := p.gather(q.From, q.Where, sees)
	if err == nil && l != nil {
		seek := p.seekOf(l, q, o.names)
		switch over := l.overDomain(q, o.names, seek); {
		case over != nil:
			return p.selection(over, sees, outermost, l)
		case seek != nil:
			q, err = l.detachNearest(q, o.names, seek)
		default:
			q, err = l.detach(q, o.names)
		}
	}
	if err != nil {
		return nil, err
	}
	where := q.Where
	direct, nested := take(sql.Conjuncts(where), func(e sql.Expr) bool { return first(e, isSubquery) != nil })
	if nested != nil {
		where = allOf(direct)
	}
	if err := p.fromWhere(o, where); err != nil {
		return nil, err
	}
	around := outer{p, o, sees}
	for _, e := range nested {
		if err := around.where(e); err != nil {
			return nil, err
		}
	}
	if q, err = around.items(q); err != nil {
		return nil, err
	}
	aggregates := hasAggregates(q)
	if aggregates && o.rows.grouped {
		if err := p.advance(o, (*stage).reader); err != nil {
			return nil, err
		}
	}
	b := &binder{planner: p, names: o.names}
	b.plain = outermost && aggregates && len(o.names) == 1 && o.names[0].source != nil && !o.rows.in.table &&
		!q.SelectsOver() && !p.choices.general
	p.wasPlain = p.wasPlain || b.plain
	return b.selectFrom(o.rows, q, aggregates)
}

// fromWhere makes the rows of FROM for which a condition without subqueries is true.
func (p *planner) fromWhere(o *operand, where sql.Expr) error {
	switch {
	case o.parts != nil:
		open, err := p.conditionsOf(where, o.names)
		if err != nil {
			return err
		}
		return p.build(o, []*conditions{open})
	case o.from.AsOf != nil:
		return sql.Errorf(o.from.AsOf, sql.Unsupported, lookupExample, "FOR SYSTEM_TIME outside a join is not supported")
	case o.from.Window == nil && o.rows.cutsSessions():
		b := &binder{planner: p, names: o.names}
		o.rows.counts = sql.And(o.rows.counts, b.record(where))
		return b.err
	}
	return p.filter(o, where)
}

func refuseClauses(q *sql.Select) error {
	switch {
	case q.From == nil:
		return sql.Errorf(q, sql.Syntax, "FROM and the name of a source", "a query without FROM is not supported in a job")
	case joinsGroups(q) && q.SelectsOver():
		return sql.Errorf(q, sql.Unsupported, "the aggregates in a view, and OVER in a query of it", "OVER beside both aggregates and a subquery is not supported")
	case q.Distinct && (groups(q) || q.SelectsOver()): // package rewrite has left it beside HAVING alone
		return sql.Errorf(q, sql.Unsupported, "SELECT DISTINCT from a subquery that has them", "DISTINCT beside aggregates or OVER is not supported here")
	}
	return nil
}

func hasAggregates(q *sql.Select) bool { return q.Distinct || groups(q) }

// groups reports whether a SELECT has GROUP BY, HAVING or an aggregate.
func groups(q *sql.Select) bool {
	all := expressions(q.Items)
	if call := rankingOf(q); call != nil {
		all = append(all, lists.Map(call.Over.OrderBy, func(o sql.Order) sql.Expr { return o.Expr })...)
	}
	return q.GroupBy != nil || q.Having != nil || slices.ContainsFunc(all, func(e sql.Expr) bool { return first(e, scalar.Aggregates) != nil })
}

// binder puts in place of the names in one SELECT what they stand for. It keeps the first error.
type binder struct {
	*planner
	names   namespace
	aliases []sql.Item // that HAVING and later items may use
	// plain says that the SELECT is the whole job: aggregates of one source. Its aliases stay, since the job's rows have those names.
	plain     bool
	inItems   bool        // window functions may stand here
	sequences []*sequence // of those
	err       error
}

func (b *binder) bind(whole sql.Expr) sql.Expr {
	if b.err != nil {
		return whole
	}
	e := sql.Rewrite(whole, func(e sql.Expr) sql.Expr {
		if b.err != nil {
			return e
		}
		switch e := e.(type) {
		case *sql.Column:
			if e == whole {
				return b.column(e)
			}
			return b.value(e)
		case *sql.Index:
			if e.Dot {
				return b.member(e)
			}
		case *sql.Subquery:
			b.err = sql.Errorf(e, sql.Unsupported, "it in SELECT, WHERE or HAVING, also of a view that this query reads", "a subquery can't be used here")
		case *sql.Call:
			if composed := scalar.ComposedInJob(e); composed != nil {
				return b.bind(composed)
			}
			b.timing.hasOver = b.timing.hasOver || e.Over != nil
			if isWindowFunction(e) || (e.Over != nil && b.timing.sorts) {
				return b.windowCall(e)
			}
			if f := b.functions[e.Name]; f != nil {
				return b.ownCall(f, e)
			}
			b.err = refuseOver(e)
			return b.sameBounds(e)
		}
		return nil
	})
	if b.err == nil && e != nil {
		b.err = cmp.Or(b.lost, b.count(e))
	}
	if b.err == nil && first(e, func(e sql.Expr) bool { return ofIntervals(e) != nil }) != nil {
		return sql.Rewrite(e, ofIntervals)
	}
	return e
}

// ofIntervals returns what to compute for an aggregate of intervals or fine times whose names are bound, and else nil.
func ofIntervals(e sql.Expr) sql.Expr {
	if !scalar.Aggregates(e) || first(e, isName) != nil {
		return nil
	}
	call, record := e.(*sql.Call), new(source).scope
	return cmp.Or(scalar.OfIntervals(call, record), scalar.OfMicros(call, record))
}

func (b *binder) column(name *sql.Column) sql.Expr {
	item, err := b.names.find(name)
	if b.plain && (err != nil || b.names[0].windows.nameOf(item.Expr) == windowTime) {
		return name
	}
	if err != nil && b.names.lookUp(name) == nil {
		if alias, ok := lists.Find(b.aliases, func(item sql.Item) bool { return item.As.Text == sql.Dotted(name.Path) }); ok {
			return alias.Expr
		}
	}
	if err != nil && b.names.having(name) == nil && slices.Concat(b.around...).having(name) != nil {
		err = sql.Errorf(name, sql.Unsupported, "it in the WHERE of a subquery of its own query, without UNION", "a column of an outer query can't be used here")
	}
	b.err = err
	if err != nil {
		return name
	}
	return item.Expr
}

// value is column where a window's bound is a value, and not the row's window. It is then null if the row lacks its side of a join.
func (b *binder) value(name *sql.Column) sql.Expr {
	e := b.column(name)
	if isWindow(e) {
		return cmp.Or(b.names.value(name), e)
	}
	return e
}

// sameBounds returns the one bound that coalesce(a.window_start, b.window_start) is in a join, and nil for other calls.
func (b *binder) sameBounds(c *sql.Call) sql.Expr {
	if c.Name != "coalesce" || len(c.Args) == 0 || len(b.names) == 1 {
		return nil
	}
	// After several joins, a row may lack all relations that the call names.
	for _, r := range b.names {
		if b.joins > 1 && r.joined && r.names != nil && first(c, func(e sql.Expr) bool { return namespace{r}.having(e) != nil }) == nil {
			return nil
		}
	}
	if name, ok := c.Args[0].(*sql.Column); ok {
		if found := b.names.lookUp(name); len(found) == 1 && isWindow(found[0].Expr) {
			return found[0].Expr
		}
	}
	return nil
}

// record is bind where there can be no aggregate.
func (b *binder) record(e sql.Expr) sql.Expr {
	b.err = cmp.Or(b.err, refuseAggregate(first(e, scalar.Aggregates)))
	return b.bind(e)
}

// selectFrom adds all that follows WHERE to a stage.
func (b *binder) selectFrom(s *stage, q *sql.Select, aggregates bool) (_ *stage, err error) {
	by := lists.Map(q.GroupBy, func(e sql.Expr) sql.Expr { return b.record(b.selected(e, q.Items)) })
	call := rankingOf(q)
	b.inItems = true
	items := b.items(q, aggregates, call)
	b.inItems = false
	having, over := b.bind(q.Having), b.over(call)
	if b.err != nil {
		return nil, b.err
	}
	if q.Distinct {
		by = rewrite.DistinctKey(q, items, func(e sql.Expr) bool { return s.windows.nameOf(e) != "" || (s.cuts() && s.windows.decides(e)) })
	}
	s.items = items
	if aggregates {
		if s.combines() || s.in.table {
			if s, err = s.close(slices.Concat(pointers(by), over.parts(), partsOf(b.sequences), []*sql.Expr{&having})...); err != nil {
				return nil, err
			}
		}
		if err := s.group(q, by); err != nil {
			return nil, err
		}
		s.having, s.plain = having, b.plain
		if s, err = s.readBounds(append(over.parts(), partsOf(b.sequences)...)); err != nil {
			return nil, err
		}
	}
	if s, err = s.slide(b.sequences, over.parts()); err != nil {
		return nil, err
	}
	if call != nil {
		return s.rank(over)
	}
	if !s.grouped {
		s.Pos = q.Pos
	}
	return s, nil
}

func pointers(list []sql.Expr) (to []*sql.Expr) {
	for i := range list {
		to = append(to, &list[i])
	}
	return to
}

// mayFollowKey reports whether t.* may stand beside aggregates, as it can if the query groups by the key of t. Positions would count it as
// one item.
func (b *binder) mayFollowKey(star *sql.Star, q *sql.Select) bool {
	isPosition := func(key sql.Expr) bool {
		_, ok := rewrite.WholeNumber(key)
		return ok
	}
	return star.Of.Text != "" && !slices.ContainsFunc(q.GroupBy, isPosition)
}

// items returns the items of a SELECT, each with its name if it has one. The ranking's stays as it is.
func (b *binder) items(q *sql.Select, aggregates bool, ranking *sql.Call) (items []sql.Item) {
	for _, item := range q.Items {
		if star, ok := item.Expr.(*sql.Star); ok {
			all, err := b.names.all(star)
			if aggregates && !q.Distinct && !b.mayFollowKey(star, q) {
				err = sql.Errorf(star, sql.Unsupported, "the columns of GROUP BY, and aggregates", "SELECT * is not supported beside aggregates")
			}
			for _, item := range all {
				b.err = cmp.Or(b.err, b.count(item.Expr))
			}
			b.err = cmp.Or(b.err, err)
			if b.err != nil {
				return nil
			}
			items = append(items, all...)
			continue
		}
		if item.As.Text == "" {
			item.As = sql.Name{Pos: item.Expr.Place(), Text: b.names.defaultName(item.Expr)}
		}
		if name, ok := item.Expr.(*sql.Column); ok && b.err == nil && !aggregates && item.As.Text != b.names.defaultName(name) {
			item.Expr = b.value(name)
			b.err = cmp.Or(b.err, b.count(item.Expr))
		} else if call, _ := item.Expr.(*sql.Call); call == nil || call != ranking {
			item.Expr = b.bind(item.Expr)
			if aggregates && !hasWindowFunction(item) {
				b.aliases = append(b.aliases, item)
			}
		}
		items = append(items, item)
	}
	return items
}

// selected returns the item of a SELECT that GROUP BY names by its position or alias, or else the expression itself.
func (b *binder) selected(e sql.Expr, items []sql.Item) sql.Expr {
	if l, ok := e.(*sql.Literal); ok && l.Kind == sql.Number {
		n, err := strconv.Atoi(l.Text)
		if err != nil || n < 1 || n > len(items) {
			b.err = cmp.Or[error](b.err, sql.NoPosition(l, "GROUP BY", len(items)))
			return e
		}
		return items[n-1].Expr
	}
	if name, ok := e.(*sql.Column); ok && len(name.Path) == 1 && (b.names.lookUp(name) == nil || name.Path[0].Text == windowTime) {
		if item, ok := lists.Find(items, func(item sql.Item) bool { return item.As.Text == name.Path[0].Text }); ok {
			return item.Expr
		}
	}
	return e
}

// group makes a stage give a row for each key. If that has no bound of the windows that the stage reads, the row is for all time.
func (s *stage) group(at sql.Node, by []sql.Expr) error {
	s.Pos, s.grouped = at.Place(), true
	rest, apart := s.windows.apart(by)
	switch {
	case s.windows == nil:
	case s.windows.node == nil && (!apart || s.windows.call.Kind == "session"):
		s.windows = nil
	case !apart && slices.ContainsFunc(by, s.needsBounds) && s.windows.call.Kind != "cumulate":
		return orAsColumns(misplacedBound(first(allOf(by), isWindow), "a bound"), s.windows)
	case !apart:
		return sql.Errorf(s.windows.call, sql.WrongGrouping, "GROUP BY window_start, window_end; or no window after FROM, for totals over all time",
			"the rows are not grouped by this window")
	case s.cuts():
		by = lists.Filter(rest, func(e sql.Expr) bool { return !s.windows.decides(e) })
		if s.windows.call.Kind != "session" {
			s.counts = s.afterFunction()
		}
	default:
		by = rest
	}
	for _, e := range by {
		if _, err := scalar.Translate(e, sqltype.Type{}, s.in.scope); err != nil {
			return err
		}
		if indexOf(s.groups, e) < 0 {
			s.groups = append(s.groups, e)
		}
	}
	return s.checkPartition()
}

// checkPartition checks that sessions are those of each key, as a job has them.
func (s *stage) checkPartition() error {
	if s.windows == nil || s.windows.node == nil || s.windows.partition == nil {
		return nil
	}
	found := map[int]bool{}
	for _, e := range s.windows.partition {
		found[indexOf(s.groups, e)] = true
	}
	if found[-1] || len(found) != len(s.groups) {
		return sql.Errorf(s.windows.partition[0], sql.Unsupported, "the same columns in both", "PARTITION BY differs from GROUP BY")
	}
	return nil
}

// unrepeatable has the functions whose answers don't follow from the records.
var unrepeatable = strings.Fields(`now proctime current_timestamp current_date current_time localtime localtimestamp clock_timestamp
	statement_timestamp transaction_timestamp random rand uuid gen_random_uuid`)

// refuseUnrepeatable refuses a node that would make regions differ.
func refuseUnrepeatable(e sql.Expr) error {
	switch e := e.(type) {
	case *sql.Param:
		return sql.Errorf(e, sql.Unsupported, "a constant", "a job has no parameters")
	case *sql.Call:
		if isClock(e) {
			return misplacedClock(e)
		}
		if slices.Contains(unrepeatable, e.Name) {
			return sql.Errorf(e, sql.Unsupported, `a column, or "$timestamp" for when Kafka got the record`,
				"%s() is not supported in a job: every region must compute the same rows", e.Name)
		}
	}
	return nil
}

// refuseAggregate refuses a node that is an aggregate.
func refuseAggregate(e sql.Expr) error {
	if !scalar.Aggregates(e) {
		return nil
	}
	return sql.Errorf(e, sql.WrongGrouping, "aggregates in SELECT and HAVING only, and none inside another", "aggregate function %s is not allowed here", e.(*sql.Call).Name)
}

func indexOf(list []sql.Expr, e sql.Expr) int {
	return slices.IndexFunc(list, func(other sql.Expr) bool { return sql.Equal(other, e) })
}

// first returns the first part of an expression that matches, or nil.
func first(e sql.Expr, matches func(sql.Expr) bool) (found sql.Expr) {
	sql.Walk(e, func(part sql.Expr) bool {
		if found == nil && matches(part) {
			found = part
		}
		return found == nil
	})
	return found
}
