package rewrite

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// A query ends with DISTINCT or DISTINCT ON, and then with ORDER BY and LIMIT. Where the clauses before those are rewritten into
// several queries, the ending is applied to their rows:
//
//	SELECT DISTINCT ON (k) v FROM t QUALIFY c ORDER BY k, ts LIMIT 5
//
// has the rows of SELECT v, k, ts FROM t QUALIFY c, of which it keeps the first for each k, and of those the first five.

// endsApart reports whether a query of Watershed's SQL needs that. A script's engine has rules of its own for such queries.
func (b *Binder) endsApart(q *sql.Select) bool {
	if b.asWritten || !b.isNative() || q.Compound != nil {
		return false
	}
	isDistinct := q.Distinct || q.DistinctOn != nil
	needsInput := slices.ContainsFunc(sortKeys(q), func(e sql.Expr) bool { return !b.namesItem(e, q.Items) })
	switch {
	case q.Qualify != nil:
		return isDistinct || q.Limited()
	case q.Sets != nil:
		return isDistinct || (needsInput && !b.needsOverAfter(q))
	case q.DistinctOn != nil && q.Limited():
		return true
	}
	return needsInput && (sumsDistinct(Rows{Select: q}) || (q.Distinct && (isGrouped(q) || q.SelectsOver())))
}

// sortKeys returns the expressions by which a query's ending chooses rows.
func sortKeys(q *sql.Select) []sql.Expr {
	if q.DistinctOn == nil && !q.Limited() {
		return nil
	}
	return slices.Concat(q.DistinctOn, lists.Map(q.OrderBy, func(o sql.Order) sql.Expr { return o.Expr }))
}

// namesItem reports whether an entry of ORDER BY is the position or the name of an item.
func (b *Binder) namesItem(e sql.Expr, items []sql.Item) bool {
	return isNode[*sql.Literal](e) || b.itemNamed(e, items) != nil
}

// withEnding translates such a query.
func (b *Binder) withEnding(q *sql.Select, with *withQuery, outer *Scope) Rows {
	body, ending := b.withoutEnding(q)
	all := b.query(body, with, outer)
	RefuseUnlimited(all.Columns...)
	shown := len(all.Columns) - (len(body.Items) - len(q.Items))
	for _, e := range sortKeys(ending) {
		position(e, "ORDER BY", Rows{Columns: all.Columns[:shown]})
	}
	over := func(rows Rows) *Scope {
		return &Scope{Binder: b, Relations: []*Relation{{Columns: rows.Columns, Arrival: rows.Arrival}}}
	}
	if q.Distinct {
		all = distinctAfter(all)
	}
	if q.DistinctOn != nil {
		all = over(all).distinctOn(ending, all.Selecting(all.Columns))
	}
	out := all.Selecting(all.Columns[:shown])
	if q.Limited() {
		out.OrderBy = over(all).orderBy(ending, out, func(i int) sql.Expr { return sql.Reference(sql.NameAt(q, out.Columns[i].Name)) })
		out.Limit, out.Offset, out.WithTies = q.Limit, q.Offset, q.WithTies
	}
	return out
}

// withoutEnding returns the rest of a query, which also selects what the ending sorts by, and the DISTINCT ON and ORDER BY of its rows.
func (b *Binder) withoutEnding(q *sql.Select) (body, ending *sql.Select) {
	body = &sql.Select{Pos: q.Pos, Items: slices.Clone(q.Items), From: q.From, Where: q.Where, GroupBy: q.GroupBy, Sets: q.Sets, Having: q.Having, Qualify: q.Qualify}
	ending = &sql.Select{Pos: q.Pos}
	if sortKeys(q) == nil { // an ORDER BY is only checked
		body.OrderBy = q.OrderBy
		return body, ending
	}
	read := func(e sql.Expr) sql.Expr {
		if b.namesItem(e, q.Items) {
			return e
		}
		if q.Distinct && !slices.ContainsFunc(q.Items, func(item sql.Item) bool { return selects(item.Expr, e) }) {
			panic(sql.Errorf(e, sql.WrongValue, "its position in the select list", "for SELECT DISTINCT, ORDER BY expressions must appear in select list"))
		}
		item, known := lists.Find(body.Items[len(q.Items):], func(item sql.Item) bool { return sql.Equal(item.Expr, e) && !sql.HasPart(e, sql.HasOver) })
		if !known {
			item = sql.Item{Expr: e, As: sql.NameAt(e, fmt.Sprint("_sorted", len(body.Items)))}
			body.Items = append(body.Items, item)
		}
		return sql.Reference(item.As)
	}
	for _, e := range q.DistinctOn {
		ending.DistinctOn = append(ending.DistinctOn, read(e))
	}
	for _, o := range q.OrderBy {
		o.Expr = read(o.Expr)
		ending.OrderBy = append(ending.OrderBy, o)
	}
	return body, ending
}

// selects reports whether an item has the value of an expression. Only one of the two need name a column's relation.
func selects(item, e sql.Expr) bool {
	name, isName := e.(*sql.Column)
	switch item := item.(type) {
	case *sql.Star:
		return isName && (item.Of.Text == "" || item.Of.Text == name.Path[0].Text)
	case *sql.Column:
		if isName && len(item.Path) != len(name.Path) && min(len(item.Path), len(name.Path)) == 1 {
			return item.Path[len(item.Path)-1].Text == name.Path[len(name.Path)-1].Text
		}
	}
	return sql.Equal(item, e) && !sql.HasPart(e, sql.HasOver) // Equal does not compare windows
}
