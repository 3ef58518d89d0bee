package sqljob

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/rewrite"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// link is what ties a subquery to the query around it. The subquery is planned without the conditions that name both, and selects what those
// need of it. It is then a relation like any other, and they are the ON of a join with it.
type link struct {
	sql.Pos
	outer    namespace
	on       []sql.Expr
	keys     []sql.Expr // what on reads of the subquery
	loose    sql.Expr   // a condition over both that is no equality, or nil
	ordered  bool       // the subquery has ORDER BY
	firstBy  *sql.Order // as the function gives it
	isValue  bool       // EXISTS or IN is a value, so each outer row may have one partner
	seeks    bool       // on has nearestOf
	hasViews bool       // its WITH may hide what the outer query reads
	nullable sql.Expr   // a side of IN that may be null, where that matters; else nil
}

// column returns the name of one of the subquery's columns: the keys, and then its own items. A script's translation may have several
// subqueries at one place.
func (l *link) column(i int, at sql.Node) *sql.Column {
	name := sql.Name{Pos: at.Place(), Text: fmt.Sprintf("column %d of subquery %d, at %d:%d", i+1, len(l.outer), l.Line, l.Column)}
	return &sql.Column{Pos: name.Pos, Path: []sql.Name{name}}
}

// key returns the name under which the subquery selects an expression for the join.
func (l *link) key(e sql.Expr) sql.Expr {
	l.keys = append(l.keys, e)
	return l.column(len(l.keys)-1, e)
}

// detach returns the subquery without its conditions on the outer query. inner has its own relations, whose names come first.
func (l *link) detach(q *sql.Select, inner namespace) (*sql.Select, error) {
	isInner := func(e sql.Expr) bool { return inner.having(e) != nil }
	isOuter := func(e sql.Expr) bool { return !isInner(e) && l.outer.having(e) != nil }
	own, tied := take(sql.Conjuncts(q.Where), func(e sql.Expr) bool { return first(e, isOuter) != nil })
	if tied == nil && l.ordered { // running jobs have its WHERE as it is written
		return q, nil
	}
	for _, e := range tied {
		x, y, ok := equality(e)
		if first(y, isOuter) != nil {
			x, y = y, x
		}
		if ok && first(x, isInner) == nil && first(y, isInner) != nil && first(y, isOuter) == nil {
			l.on = append(l.on, &sql.Binary{Pos: e.Place(), Op: "=", X: x, Y: l.key(y)})
			continue
		}
		l.on = append(l.on, sql.Rewrite(e, func(part sql.Expr) sql.Expr {
			if !isInner(part) {
				return nil
			}
			l.loose = e
			return l.key(part)
		}))
	}
	if tied != nil && slices.ContainsFunc(q.Items, func(item sql.Item) bool { return first(item.Expr, sql.HasOver) != nil }) {
		return nil, sql.Errorf(tied[0], sql.Unsupported, "OVER in a view that the subquery reads", "a subquery with OVER can't name the query around it")
	}
	alone := *q
	alone.Where = allOf(own)
	alone.Items = slices.Concat(q.Items, lists.Map(l.keys, func(e sql.Expr) sql.Item { return sql.Item{Expr: e} }))
	if groups(q) {
		alone.GroupBy = slices.Concat(q.GroupBy, l.keys)
		return &alone, l.requireEqualities()
	}
	return &alone, nil
}

// requireEqualities checks that the subquery can be grouped by its keys.
func (l *link) requireEqualities() error {
	if l.loose == nil {
		return nil
	}
	return sql.Errorf(l.loose, sql.Unsupported, "an equality; or EXISTS without aggregates, as a condition of its own in WHERE",
		"this subquery can't be tied to the query around it by such a condition")
}

func isSubquery(e sql.Expr) bool {
	_, ok := e.(*sql.Subquery)
	return ok
}

// isTotal reports whether a query has aggregates and no GROUP BY. In SQL it then has a row even if it reads none.
func isTotal(q *sql.Select) bool { return groups(q) && q.GroupBy == nil }

// outer is a query while its subqueries are joined to its rows.
type outer struct {
	*planner
	*operand
	sees []*definition
}

// where keeps the rows for which a condition with subqueries is true. EXISTS and IN alone are semi joins, and their negations anti joins.
func (o outer) where(e sql.Expr) error {
	test, typ := e, "semi"
	if not, ok := e.(*sql.Unary); ok && not.Op == "NOT" {
		test = not.X
		typ = "anti"
	}
	if sub, ok := test.(*sql.Subquery); ok && isTest(sub) {
		s, l, err := o.partners(sub, typ == "semi", false)
		if err == nil && len(s.items) == 0 {
			s, err = s.distinct(sub)
		}
		if err != nil {
			return err
		}
		if l.nullable != nil {
			return o.notInOverNulls(sub, s, l)
		}
		return o.attach(typ, s, l)
	}
	e, err := o.replace(e, true)
	if err != nil {
		return err
	}
	if err := o.filter(o.operand, e); err != nil {
		return err
	}
	if !readsClock(e) && o.rows.equatesValue() {
		o.rows.join.typ = "inner"
	}
	return nil
}

// notInOverNulls follows the anti join of NOT IN with the test for nulls.
func (o outer) notInOverNulls(sub *sql.Subquery, partners *stage, l *link) error {
	if len(l.on) > 1 { // it compares rows, or names the outer query
		return mayBeNull(l.nullable)
	}
	if err := o.attach("anti", partners, l); err != nil {
		return err
	}
	o.choices.notIn[sub.Pos] = true
	return o.where(rewrite.NullTest(sub))
}

// equatesValue reports whether the left join with a subquery keeps only rows that equal the subquery's value, as in x = (SELECT max(x) ...).
// An inner join gives the same rows, and has the equality in its key. So a new value meets only the rows that have it.
func (s *stage) equatesValue() bool {
	pair, ok := s.join.pair(s.where)
	if !ok || columnOf(pair[1]) == nil || s.join.sides[0].in.needsFunction(pair[0]) != nil {
		return false
	}
	a, errA := s.typeOf(pair[0])
	b, errB := s.typeOf(pair[1])
	short := slices.Contains([]sqltype.Kind{sqltype.Int, sqltype.Float, sqltype.Decimal, sqltype.Timestamptz}, a.Base()) // a text may be too long for a key
	return errA == nil && errB == nil && short && a.Base() == b.Base() && a.Scale == b.Scale
}

// isTest reports whether a subquery asks if there is a row. IN of a total compares with its one value instead.
func isTest(sub *sql.Subquery) bool { return sub.Exists || (sub.In != nil && !isTotal(sub.Query)) }

// items returns the query with names in place of the subqueries in its SELECT, and of its comparisons with the clock.
func (o outer) items(q *sql.Select) (_ *sql.Select, err error) {
	named := *q
	named.Items = slices.Clone(q.Items)
	for i, item := range q.Items {
		named.Items[i].Expr, err = o.replace(item.Expr, false)
		if err != nil {
			return nil, err
		}
	}
	return o.clockValues(&named)
}

// followsGroups reports whether an expression has a subquery or the clock outside its aggregates.
func followsGroups(e sql.Expr) (found bool) {
	sql.Walk(e, func(e sql.Expr) bool {
		found = found || isSubquery(e) || isClock(e)
		return !found && !scalar.Aggregates(e)
	})
	return found
}

// joinsGroups reports whether a query has a subquery that is joined to its groups, and not to the rows that it reads.
func joinsGroups(q *sql.Select) bool {
	joins := func(item sql.Item) bool {
		comparesGroup := func(e sql.Expr) bool { return comparesClock(e) && first(e, scalar.Aggregates) != nil }
		return followsGroups(item.Expr) && (first(item.Expr, isSubquery) != nil || first(item.Expr, comparesGroup) != nil)
	}
	return groups(q) && (followsGroups(q.Having) || slices.ContainsFunc(q.Items, joins))
}

// groupsFirst splits such a query: one makes the groups, and another reads them. Other queries stay.
func groupsFirst(q *sql.Select) *sql.Select {
	if !joinsGroups(q) {
		return q
	}
	inner := *q
	inner.With = nil
	inner.Items = slices.Clone(q.Items) // GROUP BY may name them by position or alias
	hoist := func(e sql.Expr) sql.Expr {
		if followsGroups(e) || first(e, func(e sql.Expr) bool { return isName(e) || scalar.Aggregates(e) }) == nil {
			return nil
		}
		name := sql.Name{Pos: e.Place(), Text: fmt.Sprint("grouped value ", len(inner.Items))}
		inner.Items = append(inner.Items, sql.Item{Expr: e, As: name})
		return &sql.Column{Pos: name.Pos, Path: []sql.Name{name}}
	}
	direct, nested := take(sql.Conjuncts(q.Having), followsGroups)
	inner.Having = allOf(direct)
	reader := sql.AllOf(&inner)
	reader.Where = sql.Rewrite(allOf(nested), hoist)
	reader.Items = nil
	inner.Items = append(inner.Items, namedKeys(q)...)
	for i, item := range q.Items {
		if followsGroups(item.Expr) {
			inner.Items[i] = sql.Item{Expr: &sql.Call{Pos: item.Expr.Place(), Name: "count"}} // it keeps the position, and GROUP BY refuses it
		}
		if item.As.Text == "" {
			item.As = sql.Name{Pos: item.Expr.Place(), Text: namespace{}.defaultName(item.Expr)}
		}
		reader.Items = append(reader.Items, sql.Item{Expr: sql.Rewrite(item.Expr, hoist), As: item.As})
	}
	return reader
}

// namedKeys returns the keys of a query's groups that its subqueries name with their relation, as in WHERE d.city = t.city. Each has that
// name, dot included, so the subqueries find it in the reader of the groups too.
func namedKeys(q *sql.Select) (items []sql.Item) {
	keys := lists.Map(q.GroupBy, func(key sql.Expr) sql.Expr {
		if _, isPosition := rewrite.WholeNumber(key); isPosition {
			return itemOr(key, q)
		}
		return key
	})
	add := func(name *sql.Column) {
		as := sql.NameAt(name, sql.Dotted(name.Path))
		key, ok := lists.Find(keys, func(key sql.Expr) bool { return sql.Equal(key, name) || sql.Equal(key, sql.Reference(name.Path[1])) })
		if ok && !slices.ContainsFunc(items, func(item sql.Item) bool { return item.As.Text == as.Text }) {
			items = append(items, sql.Item{Expr: key, As: as})
		}
	}
	sql.Walk(sql.And(allOf(expressions(q.Items)), q.Having), func(e sql.Expr) bool {
		if sub, ok := e.(*sql.Subquery); ok {
			sql.Walk(sub.Query.Where, func(e sql.Expr) bool {
				if name, ok := e.(*sql.Column); ok && len(name.Path) == 2 && hasAlias(q.From, name.Path[0]) && !hasAlias(sub.Query.From, name.Path[0]) {
					add(name)
				}
				return true
			})
		}
		return !scalar.Aggregates(e)
	})
	return items
}

func hasAlias(from *sql.From, alias sql.Name) bool {
	return slices.ContainsFunc(from.Relations(), func(f *sql.From) bool { return cmp.Or(f.As.Text, f.Name.Text) == alias.Text })
}

// replace joins each subquery of an expression to the rows, and puts its result in its place. lax says that null may be given as false.
func (o outer) replace(whole sql.Expr, lax bool) (_ sql.Expr, err error) {
	decisive := map[sql.Expr]bool{whole: lax}
	replaced := sql.Rewrite(whole, func(e sql.Expr) (result sql.Expr) {
		if err != nil {
			return e
		}
		switch e := e.(type) {
		case *sql.Binary:
			decisive[e.X] = decisive[e] && (e.Op == "AND" || e.Op == "OR")
			decisive[e.Y] = decisive[e.X]
		case *sql.Case:
			for _, when := range e.When {
				decisive[when] = true
			}
		case *sql.Subquery:
			if isTest(e) {
				result, err = o.truth(e, decisive[e])
			} else {
				result, err = o.value(e)
			}
		}
		return result
	})
	return replaced, err
}

// plan returns the rows of a subquery. Their items begin with the link's keys.
func (o outer) plan(at sql.Node, q *sql.Select) (*stage, *link, error) { return o.planAs(at, q, false) }

func (o outer) planAs(at sql.Node, q *sql.Select, isValue bool) (*stage, *link, error) {
	if err := o.countJoin(at); err != nil {
		return nil, nil, err
	}
	l := &link{Pos: at.Place(), outer: o.names, hasViews: q.With != nil, isValue: isValue}
	o.around = append(o.around, o.names)
	s, err := o.nested(q, o.sees, l)
	o.around = o.around[:len(o.around)-1]
	if err != nil {
		return nil, nil, err
	}
	own := len(s.items) - len(l.keys)
	s.items = slices.Concat(s.items[own:], s.items[:own])
	return s, l, nil
}

// partners returns the rows among which EXISTS or IN looks for one, with only the items that the link reads. lax is as for replace.
func (o outer) partners(sub *sql.Subquery, lax, isValue bool) (*stage, *link, error) {
	q := sub.Query
	if isTotal(q) {
		return nil, nil, sql.Errorf(q, sql.Unsupported, "GROUP BY; or a comparison such as (SELECT count(*) FROM ...) > 1", "EXISTS of aggregates without GROUP BY is not supported")
	}
	if n, _ := rewrite.WholeNumber(q.Limit); sub.Exists && q.Offset == nil && (q.Limit == nil || n > 0) {
		q = unordered(q)
	}
	s, l, err := o.planAs(sub, q, isValue)
	if err != nil {
		return nil, nil, err
	}
	if sub.Exists {
		s.items = s.items[:len(l.keys)]
		return s, l, nil
	}
	sought := []sql.Expr{sub.In}
	if row, ok := sub.In.(*sql.Call); ok && row.Name == "row" {
		sought = row.Args
	}
	own := s.items[len(l.keys):]
	if len(own) != len(sought) {
		return nil, nil, sql.Errorf(q, sql.Syntax, strconv.Itoa(len(sought))+", as before IN", "subquery has the wrong number of columns: %d", len(own))
	}
	b := &binder{planner: o.planner, names: o.names}
	for i, x := range sought {
		switch bound := b.record(x); {
		case b.err != nil:
			return nil, nil, b.err
		case lax || l.nullable != nil:
		case !o.rows.hasValue(bound):
			l.nullable = x
		case !s.hasValue(own[i].Expr):
			l.nullable = own[i].Expr
		}
		l.on = append(l.on, &sql.Binary{Pos: sub.Pos, Op: "=", X: x, Y: l.column(len(l.keys)+i, own[i].Expr)})
	}
	return s, l, nil
}

func mayBeNull(at sql.Node) error {
	return sql.Errorf(at, sql.Unsupported, "EXISTS or NOT EXISTS; or IS NOT NULL of it in WHERE, or NOT NULL where it is declared",
		"this operand of IN may be null, which is not supported here")
}

// distinct returns a stage with one row for the rows whose items are equal.
func (s *stage) distinct(at sql.Node) (_ *stage, err error) {
	if s, err = s.reader(); err == nil && s.in.table {
		s, err = s.close()
	}
	if err != nil {
		return nil, err
	}
	if len(s.items) == 0 { // the total of an empty table has a row
		s.having = &sql.Binary{Pos: at.Place(), Op: ">", X: &sql.Call{Pos: at.Place(), Name: "count"}, Y: number(at, 0)}
	}
	return s, s.group(at, expressions(s.items))
}

// truth returns EXISTS or IN as a value. Each row gets at most one partner.
func (o outer) truth(sub *sql.Subquery, lax bool) (sql.Expr, error) {
	s, l, err := o.partners(sub, lax, true)
	if err != nil {
		return nil, err
	}
	if l.nullable != nil {
		return nil, mayBeNull(l.nullable)
	}
	s, err = s.distinct(sub)
	if err = cmp.Or(l.requireEqualities(), err); err != nil {
		return nil, err
	}
	found := l.column(len(s.items), sub)
	s.items = append(s.items, sql.Item{Expr: truthAt(sub)})
	return isNotNull(found), o.attach("left", s, l)
}

func truthAt(at sql.Node) sql.Expr {
	return &sql.Literal{Pos: at.Place(), Kind: sql.Bool, Text: "true"}
}

// value returns the one value of a subquery.
func (o outer) value(sub *sql.Subquery) (sql.Expr, error) {
	q := sub.Query
	if isTotal(q) && len(q.Items) == 1 && q.Having == nil && !q.Limited() && first(q.Items[0].Expr, sql.HasOver) == nil {
		values, err := o.totals(sub, q)
		switch {
		case err != nil:
			return nil, err
		case sub.In != nil:
			return &sql.Binary{Pos: sub.Pos, Op: "=", X: sub.In, Y: values[0]}, nil
		}
		return values[0], nil
	}
	s, l, err := o.plan(sub, q)
	if err != nil {
		return nil, err
	}
	n, _ := rewrite.WholeNumber(q.Limit)
	if single := s.isSingle() || (n == 1 && !q.WithTies) || s.hasPrimaryKey(l); isTotal(q) || len(s.items) != len(l.keys)+1 || !single {
		return nil, sql.Errorf(sub, sql.Unsupported, "one item, with aggregates and without GROUP BY and HAVING; or a LEFT JOIN", "a subquery used as an expression may return more than one row or column")
	}
	return l.column(len(l.keys), sub), o.attach("left", s, l)
}

// hasPrimaryKey reports whether a link names one row of the table that the stage reads.
func (s *stage) hasPrimaryKey(l *link) bool {
	keys := expressions(s.items[:len(l.keys)])
	return s.readsTopic() && s.in.key != nil && l.loose == nil && lists.All(s.in.key, func(c *column) bool { return indexOf(keys, c.at(l)) >= 0 })
}

// totals returns the items of a subquery that isTotal. It gives its aggregates, and the rest is computed after the join: a stage has no row
// where it has read none, and a count is then 0.
func (o outer) totals(at sql.Node, q *sql.Select) ([]sql.Expr, error) {
	var calls []sql.Expr
	sql.Walk(allOf(expressions(q.Items)), func(e sql.Expr) bool {
		if scalar.Aggregates(e) {
			calls = append(calls, e)
		}
		return !scalar.Aggregates(e)
	})
	aggregates := *q
	aggregates.Items = lists.Map(calls, func(e sql.Expr) sql.Item { return sql.Item{Expr: e} })
	s, l, err := o.plan(at, &aggregates)
	if err != nil {
		return nil, err
	}
	joined := func(e sql.Expr) sql.Expr {
		i := slices.Index(calls, e)
		if i < 0 {
			return nil
		}
		column := l.column(len(l.keys)+i, e)
		if scalar.Counts(e.(*sql.Call)) {
			return &sql.Call{Pos: e.Place(), Name: "coalesce", Args: []sql.Expr{column, number(e, 0)}}
		}
		return column
	}
	return lists.Map(q.Items, func(item sql.Item) sql.Expr { return sql.Rewrite(item.Expr, joined) }), o.attach("left", s, l)
}

// attach joins the rows of a subquery to the outer ones.
func (o outer) attach(typ string, s *stage, l *link) error {
	return o.attachOperand(typ, l.operand(s), l)
}

// operand returns the rows of the link's subquery, under the names that its conditions use.
func (l *link) operand(s *stage) *operand {
	r := &relation{unnamed: true}
	for i, item := range s.items {
		r.items = append(r.items, sql.Item{Expr: item.Expr, As: l.column(i, l).Path[0]})
	}
	return &operand{from: &sql.From{Name: sql.Name{Pos: l.Pos}}, names: namespace{r}, rows: s}
}

func (o outer) attachOperand(typ string, inner *operand, l *link) error {
	joined, err := o.join(&sql.Join{Pos: l.Pos, Type: typ, On: allOf(l.on)}, o.operand, inner, nil)
	if err == nil {
		*o.operand = *joined
	}
	return err
}
