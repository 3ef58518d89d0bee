package rewrite

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// needsOverAfter reports whether a query has window functions over groups that take several stages: those of grouping sets, or those that
// are joined to a subquery.
func (p *Pass) needsOverAfter(q *sql.Select) bool {
	isStar := func(item sql.Item) bool { return isNode[*sql.Star](item.Expr) }
	if !q.SelectsOver() || !isGrouped(q) || q.DistinctOn != nil || slices.ContainsFunc(q.Items, isStar) {
		return false
	}
	if q.Sets != nil {
		return true
	}
	if HasTotals(q) || slices.ContainsFunc(q.Items, isDenseRank) { // their own rewrites put the groups in a view
		return false
	}
	return followsGroups(q.Having) || slices.ContainsFunc(q.Items, func(item sql.Item) bool { return followsGroups(item.Expr) })
}

// followsGroups reports whether an expression has a subquery outside its aggregates.
func followsGroups(e sql.Expr) (found bool) {
	sql.Walk(e, func(e sql.Expr) bool {
		found = found || isNode[*sql.Subquery](e)
		return !scalar.Aggregates(e)
	})
	return found
}

// overAfter splits such a query: a subquery makes the groups, and the query around it has the window functions.
func (b *Binder) overAfter(q *sql.Select) *sql.Select {
	groups := &sql.Select{Pos: q.Pos, From: q.From, Where: q.Where, GroupBy: q.GroupBy, Sets: q.Sets, Having: q.Having}
	out := sql.AllOf(groups)
	out.Items, out.Distinct, out.Limit, out.Offset, out.WithTies = nil, q.Distinct, q.Limit, q.Offset, q.WithTies
	hidden := func(at sql.Node) sql.Name { return sql.NameAt(at, fmt.Sprint("_grouped", len(groups.Items))) }
	var names []sql.Name
	for i, item := range q.Items { // GROUP BY may name them by position or alias
		item.As = cmp.Or(item.As, sql.NameAt(item.Expr, b.DefaultName(item.Expr, i)))
		names = append(names, item.As)
		if sql.HasPart(item.Expr, sql.HasOver) {
			item = sql.Item{Expr: sql.Fill(item.Expr, "count(*)"), As: hidden(item.Expr)}
		}
		groups.Items = append(groups.Items, item)
	}
	read := func(e sql.Expr) sql.Expr {
		item, ok := lists.Find(groups.Items, func(item sql.Item) bool { return sql.Equal(item.Expr, e) })
		if !ok {
			item = sql.Item{Expr: e, As: hidden(e)}
			groups.Items = append(groups.Items, item)
		}
		return sql.Reference(item.As)
	}
	for i, item := range q.Items {
		out.Items = append(out.Items, sql.Item{Expr: aroundOver(item.Expr, read), As: names[i]})
	}
	for _, o := range q.OrderBy {
		if b.itemNamed(o.Expr, out.Items) == nil {
			o.Expr = aroundOver(o.Expr, read)
		}
		out.OrderBy = append(out.OrderBy, o)
	}
	return out
}

// aroundOver replaces the largest parts of an expression that depend on the row, and have no window function.
func aroundOver(whole sql.Expr, read func(sql.Expr) sql.Expr) sql.Expr {
	part := func(e sql.Expr) sql.Expr { return aroundOver(e, read) }
	return sql.Rewrite(whole, func(e sql.Expr) sql.Expr {
		switch {
		case sql.HasOver(e):
			c := *e.(*sql.Call)
			over := *c.Over
			over.PartitionBy, over.OrderBy = lists.Map(over.PartitionBy, part), slices.Clone(over.OrderBy)
			for i, o := range over.OrderBy {
				over.OrderBy[i].Expr = part(o.Expr)
			}
			c.Args, c.Filter, c.Over = lists.Map(c.Args, part), part(c.Filter), &over
			return &c
		case !sql.HasPart(e, sql.HasOver) && sql.HasPart(e, dependsOnRow):
			return read(e)
		}
		return nil
	})
}

func dependsOnRow(e sql.Expr) bool {
	return isNode[*sql.Column](e) || isNode[*sql.Subquery](e) || scalar.Aggregates(e)
}

func isNode[T sql.Expr](e sql.Expr) bool {
	_, ok := e.(T)
	return ok
}
