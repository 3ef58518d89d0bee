package dialect

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/meaning"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// withQuery is an entry of WITH, and through before all others that a query can read. It becomes a plain view.
type withQuery struct {
	view   *sql.CreateView
	before *withQuery
	input  *input // once it is read
}

// query translates a query. outer is nil unless that may name the columns of another.
func (r *result) query(q *sql.Select, with *withQuery, outer *scope) rows {
	defer r.enter(q)()
	r.relates = r.relates || outer != nil || relatesRows(q)
	r.noteClauses(q, outer != nil)
	for _, v := range q.With {
		with = &withQuery{view: v, before: with}
	}
	if q.Qualify != nil {
		return r.qualified(q, with, outer)
	}
	if q.Sets != nil {
		return r.ofSets(q, with, outer)
	}
	sc := &scope{result: r, outer: outer, with: with}
	var out rows
	if c := q.Compound; c != nil {
		out = r.combined(*c, r.query(c.Left, with, outer), r.query(c.Right, with, outer))
		sc.relations = []*relation{{columns: out.columns}}
	} else {
		out = sc.selection(q)
	}
	switch {
	case outer != nil: // a view can't name the columns of another query
	case slices.ContainsFunc(q.Items, isDenseRank) && !q.Distinct && q.DistinctOn == nil && !q.Limited():
		out = sc.joinDenseRank(q, out)
	case slices.ContainsFunc(q.Items, hasTotal):
		out = sc.joinTotals(q, out)
		sc = &scope{result: r}
	case sumsDistinct(out) && !slices.ContainsFunc(q.Items, hasOver):
		out = groupedTwice(out)
		if slices.ContainsFunc(q.OrderBy, func(o sql.Order) bool { return hasPart(o.Expr, isAggregate) }) && (q.Limited() || q.DistinctOn != nil) {
			refuse(q.OrderBy[0].Expr, "it with AS in the SELECT, and its name here", "an aggregate in ORDER BY beside SUM or AVG with DISTINCT is not supported")
		}
		sc = &scope{result: r, grouped: true}
	}
	if q.Distinct && (sc.grouped || len(out.columns) > maxKey || slices.ContainsFunc(q.Items, hasOver)) {
		out = out.distinctAfter()
		sc = &scope{result: r, relations: []*relation{{columns: out.columns}}}
	}
	switch {
	case q.DistinctOn != nil:
		return sc.distinctOn(q, out)
	case q.Limited():
		out.OrderBy = sc.orderBy(q, out, func(i int) sql.Expr { return reference(named(q, out.columns[i].name)) })
		out.Limit = q.Limit
		out.Offset = q.Offset
		out.WithTies = q.WithTies
	case q.OrderBy != nil:
		sc.skipOrder(q, out)
	}
	return out
}

// selection translates a SELECT up to its HAVING.
func (sc *scope) selection(q *sql.Select) rows {
	if q.Values != nil {
		refuseValues(q)
	}
	if q.From == nil {
		refuse(q, "FROM and a table", "the query reads nothing")
	}
	out := rows{Select: &sql.Select{Pos: q.Pos, Distinct: q.Distinct}}
	sc.joins = q.From.Join != nil
	out.From = sc.from(q.From)
	out.Where = sc.condition(sc.exactNotIn(q.Where))
	if sc.outer != nil && q.From.Call != nil && q.From.Call.Name == "unnest" {
		sc.joinLists(out.Select)
	}
	sc.limitDenseRanks(q.Where)
	sc.limitNumberings(q.Where)
	sc.cutByGroupWindow(q, out.Select)

	sc.stamps = !q.Distinct
	sc.grouped = q.GroupBy != nil || slices.ContainsFunc(q.Items, hasAggregate)
	sc.groups = sc.groups || sc.grouped
	for _, item := range q.Items {
		if star, ok := item.Expr.(*sql.Star); ok {
			sc.addAll(&out, star)
		} else {
			out.add(sc.item(item.Expr, cmp.Or(sc.spelled(item.As).Text, sc.defaultName(item.Expr, len(out.columns)))))
		}
	}
	sc.stamps = false
	if out.columns == nil {
		refuse(q, "", "the query has no columns")
	}

	if slices.ContainsFunc(q.Items, hasOver) {
		out.markOrdered()
	}
	sc.aliases = q.Items
	for _, e := range q.GroupBy {
		switch i := position(e, out); {
		case isGroupWindow(e):
		case i >= 0 && sc.isFlink():
			refuse(e, "the expression itself", "a number in GROUP BY is a constant in Flink, and no position")
		case i >= 0:
			sc.measure(out.Items[i].Expr)
			out.GroupBy = append(out.GroupBy, out.Items[i].Expr)
		default:
			key := sc.expr(e)
			sc.UseAsKey(key.Type)
			out.GroupBy = append(out.GroupBy, key.Expr)
		}
	}
	out.Having = sc.expr(q.Having).Expr
	if sc.awaitsFirstRow(q) {
		out.Having = both(out.Having, sql.Fill(q, "count(*) > 0"))
	}
	checkSessions(q)
	sc.noteGroups(q)
	sc.checkRegrouping(q, lists.Map(q.GroupBy, sc.columnOf))
	if q.Distinct {
		sc.checkRegrouping(q, out.columns)
		sc.useAsKey(out.columns...)
	}
	out.arrival = sc.arrivalOf(out)
	return out
}

// awaitsFirstRow reports whether a query is a total that has no row while it reads none, as in Flink's streams. A subquery has a value
// all the same.
func (sc *scope) awaitsFirstRow(q *sql.Select) bool {
	return sc.isFlink() && !sc.batch && sc.Edition >= Lossless && sc.grouped && q.GroupBy == nil && sc.outer == nil
}

func hasAggregate(item sql.Item) bool { return hasPart(item.Expr, isAggregate) }

func hasOver(item sql.Item) bool {
	return hasPart(item.Expr, func(e sql.Expr) bool {
		c, ok := e.(*sql.Call)
		return ok && c.Over != nil
	})
}

func hasPart(whole sql.Expr, matches func(sql.Expr) bool) (found bool) {
	sql.Walk(whole, func(e sql.Expr) bool {
		found = found || matches(e)
		return !found
	})
	return found
}

func isAggregate(e sql.Expr) bool {
	c, ok := e.(*sql.Call)
	return ok && c.Over == nil && scalar.IsAggregate(c)
}

// item translates an item of a SELECT.
func (sc *scope) item(e sql.Expr, name string) (sql.Expr, column) {
	x := sc.expr(e)
	c := sc.columnOf(e).handedOn(name)
	c.typ = x.Type
	c.numbering = sc.numberingOf(e)
	return x.Expr, c
}

// defaultName returns what the script's engine calls item i of a SELECT, if that has no AS.
func (s *script) defaultName(e sql.Expr, i int) string {
	if c, ok := e.(*sql.Column); ok {
		return s.spelled(c.Path[len(c.Path)-1]).Text
	}
	if s.isFlink() {
		return fmt.Sprint("EXPR$", i)
	}
	switch e := e.(type) {
	case *sql.Call:
		return e.Name
	case *sql.Case:
		return "case"
	case *sql.Cast:
		return s.defaultName(e.X, i)
	case *sql.Index:
		if member, ok := e.At.(*sql.Literal); ok && e.Dot {
			return strings.ToLower(member.Text)
		}
		return s.defaultName(e.X, i)
	}
	return "?column?"
}

// addAll adds the columns that a * stands for: those of relations, or the members of a row.
func (sc *scope) addAll(to *rows, star *sql.Star) {
	name := sc.spelled(star.Of).Text
	of := lists.Filter(sc.relations, func(r *relation) bool { return name == "" || name == r.name })
	if of == nil {
		row := sc.expr(reference(star.Of))
		for _, member := range row.Type.Fields() {
			x := memberOf(row, member)
			to.add(x.Expr, column{name: sc.spelled(member).Text, typ: x.Type})
		}
	}
	for _, r := range of {
		for _, c := range r.columns {
			if name != "" || !slices.Contains(r.merged, c) {
				c.load()
				e := sc.refer(star, mention{column: c, of: r, in: sc}).Expr
				sc.measure(e)
				to.add(e, c.handedOn(c.name))
			}
		}
	}
}

// position returns the index of the column that a number stands for, or -1 for other expressions.
func position(e sql.Expr, q rows) int {
	l, ok := e.(*sql.Literal)
	if !ok || l.Kind != sql.Number {
		return -1
	}
	n, err := strconv.Atoi(l.Text)
	if err != nil || n < 1 || n > len(q.columns) {
		refuse(e, fmt.Sprint("1 to ", len(q.columns)), "the SELECT has no position %s", strict.Shorten(l.Text))
	}
	return n - 1
}

// sorted translates an entry of ORDER BY or DISTINCT ON. selected gives the expression for one that names an item.
func (sc *scope) sorted(e sql.Expr, out rows, selected func(i int) sql.Expr) sql.Expr {
	i := position(e, out)
	if name, ok := e.(*sql.Column); ok && len(name.Path) == 1 {
		i = slices.IndexFunc(out.columns, func(c *column) bool { return c.name == sc.spelled(name.Path[0]).Text })
	}
	if i >= 0 {
		sc.measure(selected(i))
		return selected(i)
	}
	qualified := *sc // or an item of the same name would be meant
	qualified.joins = true
	qualified.stamps = true
	return meaning.Unnamed(qualified.expr(e).Expr)
}

func (sc *scope) orderBy(q *sql.Select, out rows, selected func(i int) sql.Expr) (order []sql.Order) {
	for _, o := range q.OrderBy {
		o.Expr = sc.sorted(o.Expr, out, selected)
		order = append(order, sc.Order(o))
	}
	return order
}

// distinctOn returns the rows that DISTINCT ON keeps.
func (sc *scope) distinctOn(q *sql.Select, out rows) rows {
	selected := func(i int) sql.Expr { return out.Items[i].Expr }
	key := lists.Map(q.DistinctOn, func(e sql.Expr) sql.Expr { return sc.sorted(e, out, selected) })
	order := lists.Filter(sc.orderBy(q, out, selected), func(o sql.Order) bool { return !has(key, o.Expr) })
	if order == nil && sc.arriving() != nil { // any row will do
		first, _ := sc.arrived(q)
		order = []sql.Order{{Expr: first}}
	}
	if order == nil || q.Limited() {
		refuse(q, "an ORDER BY that says which row is kept, and LIMIT in a query of these rows", "this DISTINCT ON is not supported")
	}
	return out.firstOfEach(key, order)
}

func has(list []sql.Expr, e sql.Expr) bool {
	return slices.ContainsFunc(list, func(other sql.Expr) bool { return sql.Equal(other, e) })
}
