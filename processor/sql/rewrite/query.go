package rewrite

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
	"github.com/watershed-db/watershed/processor/sql/transpile"
)

// withQuery is an entry of WITH, and through before all others that a query can read. It becomes a plain view.
type withQuery struct {
	view   *sql.CreateView
	before *withQuery
	input  *Input // once it is read
}

// query translates a query. outer is nil unless that may name the columns of another.
func (b *Binder) query(q *sql.Select, with *withQuery, outer *Scope) Rows {
	defer b.Enter(q)()
	b.dialect.BeginQuery(q, outer != nil)
	for _, v := range q.With {
		with = &withQuery{view: v, before: with}
	}
	if q.Match != nil {
		return (&Scope{Binder: b, with: with}).matches(q)
	}
	if b.endsApart(q) {
		return b.withEnding(q, with, outer)
	}
	if q.Qualify != nil {
		return b.qualified(q, with, outer)
	}
	if !b.asWritten && b.needsOverAfter(q) {
		return b.query(b.overAfter(q), with, outer)
	}
	if q.Sets != nil {
		return b.ofSets(q, with, outer)
	}
	sc := &Scope{Binder: b, Outer: outer, with: with}
	var out Rows
	if c := q.Compound; c != nil {
		out = b.Combined(*c, b.query(c.Left, with, outer), b.query(c.Right, with, outer))
		sc.Relations = []*Relation{{Columns: out.Columns}}
	} else {
		out = sc.selection(q)
	}
	if b.asWritten || (b.isNative() && !q.Limited() && q.DistinctOn == nil) {
		sc.checkOrder(q, out)
	}
	if b.asWritten {
		return out
	}
	switch {
	case outer != nil && q.SelectsOver(): // those rewrites add a view, which can't name the columns of another query
	case slices.ContainsFunc(q.Items, b.joinsRank) && !HasTotals(q) && !q.Distinct && q.DistinctOn == nil && !q.Limited():
		out = sc.joinDenseRank(q, out)
	case HasTotals(q):
		out = sc.joinTotals(q, out)
		sc = &Scope{Binder: b, Relations: []*Relation{{opaque: true}}}
	case sumsDistinct(out) && !q.SelectsOver():
		out = groupedTwice(out)
		if slices.ContainsFunc(q.OrderBy, func(o sql.Order) bool { return sql.HasPart(o.Expr, scalar.Aggregates) }) && (q.Limited() || q.DistinctOn != nil) {
			refuse(q.OrderBy[0].Expr, "it with AS in the SELECT, and its name here", "an aggregate in ORDER BY beside SUM or AVG with DISTINCT is not supported")
		}
		sc = &Scope{Binder: b, Relations: []*Relation{{opaque: true}}, Grouped: true}
	}
	if q.Distinct && (sc.Grouped || q.SelectsOver()) {
		out = distinctAfter(out)
		sc = &Scope{Binder: b, Relations: []*Relation{{Columns: out.Columns}}}
	}
	switch {
	case q.DistinctOn != nil:
		return sc.distinctOn(q, out)
	case q.Limited():
		out.OrderBy = sc.orderBy(q, out, func(i int) sql.Expr { return sql.Reference(sql.NameAt(q, out.Columns[i].Name)) })
		out.Limit = q.Limit
		out.Offset = q.Offset
		out.WithTies = q.WithTies
	case q.OrderBy != nil:
		b.dialect.SkipOrder(sc, q, out)
	}
	return out
}

// selection translates a SELECT up to its HAVING.
func (sc *Scope) selection(q *sql.Select) Rows {
	q = sc.withUnit(q)
	if q.Values != nil {
		RefuseValues(q)
	}
	out := Rows{Select: &sql.Select{Pos: q.Pos, Distinct: q.Distinct}}
	if q.From != nil {
		sc.joins = q.From.Join != nil
		out.From = sc.from(q.From)
		if sc.asWritten {
			sc.requireLookupTimes(q.From)
		}
	} else if sc.Outer == nil || isGrouped(q) {
		refuse(q, "FROM and a table", "a query without FROM is not supported in a job")
	}
	out.Where = sql.And(sc.afterJoins, sc.condition(sc.exactNotIn(q.Where)))
	if sc.Outer != nil && readsOnlyList(q) {
		sc.joinLists(out.Select)
	}
	sc.limitDenseRanks(q.Where)
	sc.limitNumberings(q.Where)
	sc.cutByGroupWindow(q, out.Select)

	sc.Stamps = !q.Distinct
	sc.Grouped = isGrouped(q)
	if sc.Grouped || q.Distinct || q.Having != nil || q.SelectsOver() {
		sc.selected = q.Items
	}
	sc.addItems(&out, q)
	sc.Stamps = false
	if out.Columns == nil {
		refuse(q, "", "the query has no columns")
	}

	if q.SelectsOver() {
		out.markOrdered()
	}
	sc.aliases = q.Items
	if q.GroupBy != nil {
		q = new(*q)
		q.GroupBy = lists.Map(q.GroupBy, func(key sql.Expr) sql.Expr { return sc.unambiguous(key, q.Items) })
	}
	for _, e := range q.GroupBy {
		switch i := position(e, "GROUP BY", out); {
		case isGroupWindow(e):
		case i >= 0:
			sc.measure(out.Items[i].Expr)
			out.GroupBy = append(out.GroupBy, out.Items[i].Expr)
		default:
			key := sc.Expr(e)
			sc.UseAsKey(key.Type)
			out.GroupBy = append(out.GroupBy, key.Expr)
		}
	}
	out.Having = sc.filter(q.Having)
	sc.dialect.EndSelect(sc, q, &out)
	if q.Distinct {
		sc.UseAsKeys(out.Columns...)
	}
	out.Arrival = sc.ArrivalOf(out)
	return out
}

// unambiguous returns the item of a SELECT that RisingWave groups by for a name that several relations have. Other keys stay.
func (sc *Scope) unambiguous(key sql.Expr, items []sql.Item) sql.Expr {
	item := sc.itemNamed(key, items)
	if item == nil || sc.Engine != transpile.RisingWave {
		return key
	}
	found := 0
	for _, r := range sc.Relations {
		named := sc.ColumnsNamed(r.Columns, key.(*sql.Column).Path[0])
		found += len(lists.Filter(named, func(c *Column) bool { return !slices.Contains(r.merged, c) }))
	}
	if found > 1 {
		return item
	}
	return key
}

// addItems translates the items of a SELECT.
func (sc *Scope) addItems(to *Rows, q *sql.Select) {
	for i, item := range q.Items {
		star, isStar := item.Expr.(*sql.Star)
		switch {
		case isStar:
			sc.addAll(to, star)
		case sc.isNative():
			sc.addNative(to, q, i)
		default:
			to.Add(sc.Item(item.Expr, cmp.Or(sc.Spelled(item.As).Text, sc.DefaultName(item.Expr, len(to.Columns)))))
		}
	}
}

// addNative translates item i of a SELECT in Watershed's SQL.
func (sc *Scope) addNative(to *Rows, q *sql.Select, i int) {
	if sc.Grouped {
		sc.aliases = q.Items[:i]
	}
	name, n := sc.namingOf(&q.Items[i])
	sc.current = &q.Items[i]
	e, c := sc.Item(q.Items[i].Expr, name)
	sc.current = nil
	c.naming = n
	sc.add(to, e, c)
}

// add is Rows.Add for the items of a SELECT. In a query that stays as it is written, several may have one name.
func (sc *Scope) add(to *Rows, e sql.Expr, c Column) {
	to.Add(e, c)
	if sc.asWritten {
		to.Columns[len(to.Columns)-1].Name = c.Name
	}
}

func isGrouped(q *sql.Select) bool {
	return q.GroupBy != nil || slices.ContainsFunc(q.Items, hasAggregate)
}

func hasAggregate(item sql.Item) bool { return sql.HasPart(item.Expr, scalar.Aggregates) }

// Item translates an item of a SELECT.
func (sc *Scope) Item(e sql.Expr, name string) (sql.Expr, Column) {
	x := sc.Expr(e)
	c := sc.ColumnOf(e).handedOn(name)
	c.Type = x.Type
	c.Numbering = sc.numberingOf(e)
	c.isBound = sc.isOwnBound(e)
	return x.Expr, c
}

// addAll adds the columns that a * stands for: those of relations, or the members of a row.
func (sc *Scope) addAll(to *Rows, star *sql.Star) {
	name := sc.Spelled(star.Of).Text
	of := lists.Filter(sc.Relations, func(r *Relation) bool { return name == "" || name == r.name })
	if of == nil && sc.asWritten {
		of = lists.Filter(sc.Relations, func(r *Relation) bool { return r.isNamed(name) })
	}
	if of == nil {
		if sc.isNative() && (sc.asWritten || !sc.Has(sql.Reference(star.Of))) {
			panic(sql.NotInFrom(star, name))
		}
		row := sc.Expr(sql.Reference(star.Of))
		if row.Type.Fields() == nil && sc.isNative() {
			panic(sql.NotInFrom(star, name))
		}
		for _, member := range row.Type.Fields() {
			x := sc.memberOf(row, member)
			to.Add(x.Expr, Column{Name: sc.Spelled(member).Text, Type: x.Type})
		}
	}
	for _, r := range of {
		if r.opaque && sc.asWritten {
			sc.add(to, star, *unlistedColumns())
			continue
		}
		r.requireColumns(star)
		for _, c := range r.Columns {
			if name != "" || !slices.Contains(r.merged, c) {
				c.Load()
				m := mention{Column: c, of: r, in: sc}
				e := sc.refer(star, m).Expr
				sc.measure(e)
				handed := c.handedOn(c.Name)
				handed.isBound = c.isBound && !sc.lacksSides
				handed.naming = m.naming()
				sc.add(to, e, handed)
			}
		}
	}
}

// position returns the index of the column that a number stands for, or -1 for other expressions.
func position(e sql.Expr, clause string, q Rows) int {
	l, ok := e.(*sql.Literal)
	if !ok || l.Kind != sql.Number {
		return -1
	}
	n, err := strconv.Atoi(l.Text)
	if err != nil || n < 1 || n > len(q.Columns) {
		panic(sql.NoPosition(l, clause, len(q.Columns)))
	}
	return n - 1
}

// sorted translates an entry of ORDER BY or DISTINCT ON. selected gives the expression for one that names an item.
func (sc *Scope) sorted(e sql.Expr, out Rows, selected func(i int) sql.Expr) sql.Expr {
	i := position(e, "ORDER BY", out)
	if name, ok := e.(*sql.Column); ok && len(name.Path) == 1 {
		i = slices.IndexFunc(out.Columns, func(c *Column) bool { return c.Name == sc.Spelled(name.Path[0]).Text })
	}
	if i >= 0 {
		sc.measure(selected(i))
		return sc.SortedBy(transpile.Typed{Expr: selected(i), Type: out.Columns[i].Type})
	}
	qualified := *sc // or an item of the same name would be meant
	qualified.joins = true
	qualified.Stamps = true
	x := qualified.Expr(e)
	x.Expr = transpile.Unnamed(x.Expr)
	return sc.SortedBy(x)
}

func (sc *Scope) orderBy(q *sql.Select, out Rows, selected func(i int) sql.Expr) (order []sql.Order) {
	for _, o := range q.OrderBy {
		o.Expr = sc.sorted(o.Expr, out, selected)
		order = append(order, sc.Order(o))
	}
	return order
}

// distinctOn returns the rows that DISTINCT ON keeps.
func (sc *Scope) distinctOn(q *sql.Select, out Rows) Rows {
	selected := func(i int) sql.Expr { return out.Items[i].Expr }
	key := lists.Map(q.DistinctOn, func(e sql.Expr) sql.Expr { return sc.sorted(e, out, selected) })
	order := lists.Filter(sc.orderBy(q, out, selected), func(o sql.Order) bool { return !has(key, o.Expr) })
	if order == nil && sc.Arriving() != nil { // any row will do
		first, _ := sc.Arrived(q)
		order = []sql.Order{{Expr: first}}
	}
	if order == nil || q.Limited() {
		refuse(q, "an ORDER BY that says which row is kept, and LIMIT in a query of these rows", "this DISTINCT ON is not supported")
	}
	return out.FirstOfEach(key, order)
}

func has(list []sql.Expr, e sql.Expr) bool {
	return slices.ContainsFunc(list, func(other sql.Expr) bool { return sql.Equal(other, e) })
}
