package bind

import (
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/rewrite"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

func isSubquery(e sql.Expr) bool {
	_, ok := e.(*sql.Subquery)
	return ok
}

// isTotal reports whether a query has aggregates and no GROUP BY. In SQL it then has a row even if it reads none.
func isTotal(q *sql.Select) bool { return groups(q) && q.GroupBy == nil }

// isTest reports whether a subquery asks if there is a row. EXISTS and IN of a total read its one row instead.
func isTest(sub *sql.Subquery) bool { return (sub.Exists || sub.In != nil) && !isTotal(sub.Query) }

// inEitherBranch returns a test of a UNION that names the operand as one test of each branch, since each has a link of its own.
// It returns nil for other subqueries.
func (o *operand) inEitherBranch(sub *sql.Subquery) sql.Expr {
	q := sub.Query
	if !isTest(sub) || q.Compound == nil || q.Compound.Op != "UNION" || q.With != nil || q.Limited() || !o.isNamedIn(q) {
		return nil
	}
	left, right := *sub, *sub
	left.Query, right.Query = q.Compound.Left, q.Compound.Right
	return sql.Infix(&left, "OR", &right)
}

// whereSubqueries keeps the rows for which a condition with subqueries is true. EXISTS and IN alone are semi joins, and their negations
// anti joins.
func (o *operand) whereSubqueries(e sql.Expr) {
	test, typ := e, logical.Semi
	if not, ok := e.(*sql.Unary); ok && not.Op == "NOT" {
		test, typ = not.X, logical.Anti
	}
	sub, ok := test.(*sql.Subquery)
	if !ok || !isTest(sub) || o.inEitherBranch(sub) != nil {
		o.filter(o.replace(e, true))
		return
	}
	rows, l := o.partners(sub, typ == logical.Semi, false)
	if len(rows.Columns()) == 0 {
		rows = o.distinct(sub, rows)
	}
	if l.nullable != nil && len(l.on) > 1 { // it compares rows, or names the outer query
		o.withoutPossiblePartners(sub, rows, l)
		return
	}
	o.attach(typ, rows, l)
	if l.nullable != nil {
		o.NullTests = append(o.NullTests, sub.Pos)
		o.whereSubqueries(rewrite.NullTest(sub))
	}
}

// withoutPossiblePartners is NOT IN as one anti join, in which a comparison with null counts as a match.
func (o *operand) withoutPossiblePartners(sub *sql.Subquery, rows logical.Node, l *link) {
	for _, i := range l.nullable {
		l.on[i] = sql.Fill(sub, "coalesce($1, true)", l.on[i])
	}
	if !slices.ContainsFunc(l.on, func(e sql.Expr) bool { _, _, ok := sql.Equality(e); return ok }) {
		rows = o.distinct(sub, rows)
		o.NullTests = append(o.NullTests, sub.Pos)
	}
	o.attach(logical.Anti, rows, l)
}

// withSubqueriesJoined returns a query with columns in place of the subqueries in its SELECT.
func (o *operand) withSubqueriesJoined(q *sql.Select) *sql.Select {
	joined := *q
	joined.Items = lists.Map(q.Items, func(item sql.Item) sql.Item { return sql.Item{Expr: o.replace(item.Expr, false), As: item.As} })
	return &joined
}

// replace joins each subquery of an expression to the rows, and puts its result in its place. lax says that null may be given as false.
func (o *operand) replace(whole sql.Expr, lax bool) sql.Expr {
	decisive := map[sql.Expr]bool{whole: lax}
	return sql.Rewrite(whole, func(e sql.Expr) sql.Expr {
		switch e := e.(type) {
		case *sql.Binary:
			decisive[e.X] = decisive[e] && (e.Op == "AND" || e.Op == "OR")
			decisive[e.Y] = decisive[e.X]
		case *sql.Case:
			for _, when := range e.When {
				decisive[when] = true
			}
		case *sql.Subquery:
			if either := o.inEitherBranch(e); either != nil {
				return o.replace(either, decisive[e])
			}
			if isTest(e) {
				return o.truth(e, decisive[e])
			}
			return o.value(e)
		}
		return nil
	})
}

// subquery returns the plan of a subquery, whose columns begin with the keys of its link. isValue is as for a link.
func (o *operand) subquery(at sql.Node, q *sql.Select, isValue bool) (*logical.Project, *link) {
	o.countJoin(at)
	l := &link{Pos: at.Place(), outer: o, hasViews: q.With != nil, isValue: isValue}
	rows := o.nested(q, o.env.within(o.names), l)
	items := o.copies(q, rows.Columns())
	for i, item := range selectedBy(rows) {
		items[i].Expr = item.At(item.Expr)
	}
	own := len(items) - len(l.keys)
	return &logical.Project{Pos: q.Pos, Input: rows, Items: slices.Concat(items[own:], items[:own])}, l
}

// partners returns the rows among which EXISTS or IN looks for one, with only the columns that the link reads. lax is as for replace.
func (o *operand) partners(sub *sql.Subquery, lax, isValue bool) (logical.Node, *link) {
	q := sub.Query
	if sub.Exists && keepsFirstRow(q) {
		q = unordered(q)
	}
	rows, l := o.subquery(sub, q, isValue)
	if sub.Exists {
		rows.Items = rows.Items[:len(l.keys)]
		return rows, l
	}
	sought := []sql.Expr{sub.In}
	if row, ok := sub.In.(*sql.Call); ok && row.Name == "row" {
		sought = row.Args
	}
	own := rows.Items[len(l.keys):]
	if len(own) != len(sought) {
		fail(sql.Errorf(q, sql.Syntax, strconv.Itoa(len(sought))+", as before IN", "subquery has the wrong number of columns: %d", len(own)))
	}
	for i, x := range sought {
		bound, listed := o.scope().record(x), own[i].At(own[i].Expr)
		if !lax && (!o.known.Of(o.node).Fact(bound).NotNull || !o.known.Of(rows).Fact(listed).NotNull) {
			l.nullable = append(l.nullable, len(l.on))
		}
		l.on = append(l.on, &sql.Binary{Pos: sub.Pos, Op: "=", X: x, Y: l.key(own[i].Expr)})
	}
	return rows, l
}

// keepsFirstRow reports whether a query has a row whenever it has one without its LIMIT and OFFSET.
func keepsFirstRow(q *sql.Select) bool {
	n, _ := sql.WholeNumber(q.Limit)
	return q.Offset == nil && (q.Limit == nil || n > 0)
}

// distinct returns one row for the rows that are equal.
func (b *binder) distinct(at sql.Node, rows logical.Node) *logical.Aggregate {
	a := &logical.Aggregate{Pos: at.Place(), Input: rows, Items: b.copies(at, rows.Columns())}
	a.Keys = lists.Map(a.Items, func(item logical.Item) sql.Expr { return item.Expr })
	if a.Keys == nil { // the total of no rows has a row
		a.Having = sql.Infix(sql.CallAt(at, "count"), ">", sql.Whole(at, 0))
	}
	return a
}

// truth returns EXISTS or IN as a value. Each row gets at most one partner.
func (o *operand) truth(sub *sql.Subquery, lax bool) sql.Expr {
	partners, l := o.partners(sub, lax, true)
	if l.nullable != nil && len(sql.ItemsOf(sub.In)) > 1 {
		refuse(sub.In, "EXISTS; or the test as a condition of its own in WHERE", "IN of a row that may have nulls is not supported as a value")
	}
	l.requireEqualities()
	rows := o.distinct(sub, partners)
	found := o.newItem(sql.Name{Pos: sub.Pos}, sql.True(sub))
	rows.Items = append(rows.Items, found)
	o.attach(logical.Left, rows, l)
	if l.nullable == nil {
		return sql.IsNotNull(found.At(sub))
	}
	if len(l.on) == 1 { // else each key of the link has its own nulls
		o.NullTests = append(o.NullTests, sub.Pos)
	}
	return sql.Fill(sub, "CASE WHEN $1 IS NOT NULL THEN true WHEN $2 THEN false END", found.At(sub), o.replace(rewrite.NullTest(sub), true))
}

// value returns the one value of a subquery.
func (o *operand) value(sub *sql.Subquery) sql.Expr {
	q := sub.Query
	if isTotal(q) && (sub.Exists || len(q.Items) == 1) && keepsFirstRow(q) && !q.SelectsOver() {
		return o.ofTotal(sub)
	}
	rows, l := o.subquery(sub, q, false)
	n, _ := sql.WholeNumber(q.Limit)
	keys := rows.Columns()[:len(l.keys)]
	if l.loose != nil {
		keys = nil
	}
	if single := (n == 1 && !q.WithTies) || o.known.Of(rows).IsUnique(keys...); isTotal(q) || len(rows.Items) != len(l.keys)+1 || !single {
		refuse(sub, "one item, with aggregates and without GROUP BY; or a LEFT JOIN", "a subquery used as an expression may return more than one row or column")
	}
	o.attach(logical.Left, rows, l)
	return rows.Items[len(l.keys)].At(sub)
}

// ofTotal is value for a subquery that isTotal. It has one row, unless HAVING drops that.
func (o *operand) ofTotal(sub *sql.Subquery) sql.Expr {
	q := *sub.Query
	if q.Limited() || sub.Exists {
		q = *unordered(&q)
	}
	having := sql.Rewrite(q.Having, func(e sql.Expr) sql.Expr {
		switch {
		case scalar.Aggregates(e):
			return e
		case isName(e) && o.names.having(e) == nil:
			return itemOr(e, &q)
		}
		return nil
	})
	if sub.Exists {
		q.Items = []sql.Item{{Expr: sql.Fill(sub, "count(*) >= 0")}}
	}
	if having != nil {
		q.Items, q.Having = append(slices.Clip(q.Items), sql.Item{Expr: having}), nil
	}
	values := o.totals(sub, &q)
	value := values[0]
	if sub.In != nil {
		value = &sql.Binary{Pos: sub.Pos, Op: "=", X: sub.In, Y: value}
	}
	switch {
	case having == nil:
		return value
	case sub.Exists || sub.In != nil:
		return sql.Fill(sub, "CASE WHEN $1 THEN $2 ELSE false END", values[1], value)
	}
	return sql.Fill(sub, "CASE WHEN $1 THEN $2 END", values[1], value)
}

// totals returns the items of a subquery that isTotal. It gives its aggregates, and the rest is computed after the join: it has no row
// for a key of which it has read none, and a count is then 0.
func (o *operand) totals(at sql.Node, q *sql.Select) []sql.Expr {
	var calls []sql.Expr
	sql.Walk(sql.Conjunction(sql.Expressions(q.Items)), func(e sql.Expr) bool {
		if scalar.Aggregates(e) {
			calls = append(calls, e)
		}
		return !scalar.Aggregates(e)
	})
	if calls == nil { // only HAVING has made it a total
		calls = []sql.Expr{sql.CallAt(at, "count")}
	}
	aggregates := *q
	aggregates.Items = lists.Map(calls, func(e sql.Expr) sql.Item { return sql.Item{Expr: e} })
	rows, l := o.subquery(at, &aggregates, false)
	o.attach(logical.Left, rows, l)
	joined := func(e sql.Expr) sql.Expr {
		i := slices.Index(calls, e)
		if i < 0 {
			return nil
		}
		column := rows.Items[len(l.keys)+i].At(e)
		if scalar.Counts(e.(*sql.Call)) {
			return sql.CallAt(e, "coalesce", column, sql.Whole(e, 0))
		}
		return column
	}
	return lists.Map(q.Items, func(item sql.Item) sql.Expr { return sql.Rewrite(item.Expr, joined) })
}

// attach joins the rows of a subquery to the operand's. Their columns begin with the link's keys.
func (o *operand) attach(typ string, rows logical.Node, l *link) {
	on := substitute(sql.Conjunction(l.on), l.standIns, refsTo(l, rows.Columns()))
	inner := &operand{binder: o.binder, env: o.env, from: new(sql.From), node: rows}
	*o = *o.join(&sql.Join{Pos: l.Pos, Type: typ, On: on}, inner)
	o.node.(*logical.Join).OfValue = true
}
