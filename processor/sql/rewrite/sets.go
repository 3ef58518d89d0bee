package rewrite

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
	"github.com/watershed-db/watershed/processor/sql/transpile"
)

// maxSets bounds the grouping sets of a query. Each takes a stage.
const maxSets = 32

// ofSets translates a query with ROLLUP, CUBE or GROUPING SETS.
func (b *Binder) ofSets(q *sql.Select, with *withQuery, outer *Scope) Rows {
	if b.Engine != transpile.Flink {
		q = b.withSelectedKeys(q)
	}
	all := unionOfSets(q)
	if b.isNative() && !q.Limited() && all.Compound != nil { // ORDER BY is then only checked, and may name any column of FROM
		all.Compound.Right.OrderBy, all.OrderBy = all.OrderBy, nil
	}
	out := b.query(all, with, outer)
	for i, c := range out.Columns {
		c.RolledUp = len(q.Items) != len(out.Columns) || has(q.GroupBy, q.Items[i].Expr)
	}
	return out
}

// withSelectedKeys returns a query that groups by the items themselves, where its grouping sets have their positions or aliases.
func (b *Binder) withSelectedKeys(q *sql.Select) *sql.Select {
	resolved := *q
	resolved.GroupBy = slices.Clone(q.GroupBy)
	for i, key := range q.GroupBy {
		if n, ok := sql.WholeNumber(key); ok && n >= 1 && n <= int64(len(q.Items)) {
			resolved.GroupBy[i] = q.Items[n-1].Expr
		}
		if _, isNumber := sql.WholeNumber(resolved.GroupBy[i]); isNumber && resolved.GroupBy[i] != key {
			refuse(key, "the constant only in SELECT", "a constant in grouping sets is not supported")
		}
	}
	// A column comes before an alias. But if an item has a column that no key covers, only its alias can make the query valid.
	written := slices.Clone(resolved.GroupBy)
	for i, key := range written {
		if item := b.itemNamed(key, q.Items); item != nil && hasLooseColumn(item, written) {
			resolved.GroupBy[i] = item
		}
	}
	return &resolved
}

// itemNamed returns the expression of the only item whose name e is, or nil.
func (b *Binder) itemNamed(e sql.Expr, items []sql.Item) sql.Expr {
	name, ok := e.(*sql.Column)
	if !ok || len(name.Path) != 1 {
		return nil
	}
	named := lists.Filter(items, func(item sql.Item) bool {
		return cmp.Or(b.Spelled(item.As).Text, b.DefaultName(item.Expr, 0)) == b.Spelled(name.Path[0]).Text
	})
	if len(named) != 1 {
		return nil
	}
	return named[0].Expr
}

// hasLooseColumn reports whether an expression names a column outside its aggregates and some keys.
func hasLooseColumn(e sql.Expr, keys []sql.Expr) (loose bool) {
	sql.Walk(e, func(e sql.Expr) bool {
		if has(keys, e) || scalar.Aggregates(e) {
			return false
		}
		_, isColumn := e.(*sql.Column)
		loose = loose || isColumn
		return true
	})
	return loose
}

// unionOfSets returns a query with ROLLUP, CUBE or GROUPING SETS as a UNION ALL of one for each set.
func unionOfSets(q *sql.Select) (all *sql.Select) {
	if q.Distinct || q.DistinctOn != nil || len(q.Sets) > maxSets {
		refuse(q, fmt.Sprintf("at most %d, and DISTINCT in a query of their rows", maxSets), "these grouping sets are not supported")
	}
	for _, set := range q.Sets {
		one := &sql.Select{Pos: q.Pos, From: q.From, Where: q.Where}
		for _, i := range set {
			one.GroupBy = append(one.GroupBy, q.GroupBy[i])
		}
		for _, item := range q.Items {
			if c, ok := item.Expr.(*sql.Column); ok {
				item.As = cmp.Or(item.As, c.Path[len(c.Path)-1])
			}
			one.Items = append(one.Items, sql.Item{Expr: inSet(item.Expr, q.GroupBy, one.GroupBy), As: item.As})
		}
		one.Having = inSet(q.Having, q.GroupBy, one.GroupBy)
		one.Distinct = one.GroupBy == nil && one.Having == nil && !slices.ContainsFunc(one.Items, hasAggregate) // it still is one group
		if all != nil {
			one = &sql.Select{Pos: q.Pos, Compound: &sql.Compound{Pos: q.Pos, Op: "UNION", All: true, Left: all, Right: one}}
		}
		all = one
	}
	all.OrderBy = q.OrderBy
	all.Limit = q.Limit
	all.Offset = q.Offset
	all.WithTies = q.WithTies
	return all
}

// inSet returns what an expression is in the rows of one set of a query's keys. The other keys are null there.
func inSet(e sql.Expr, keys, set []sql.Expr) sql.Expr {
	return sql.Rewrite(e, func(e sql.Expr) sql.Expr {
		switch c, _ := e.(*sql.Call); {
		case c != nil && c.Over != nil:
			refuse(e, "it in a query of their rows", "OVER beside grouping sets is not supported")
		case sql.IsCall(e, "grouping", "grouping_id"):
			bits := 0
			for _, key := range c.Args {
				if !has(keys, key) {
					refuse(key, "it as GROUP BY spells it", "arguments to GROUPING must be grouping expressions of the associated query level")
				}
				bits *= 2
				if !has(set, key) {
					bits++
				}
			}
			return sql.Fill(e, strconv.Itoa(bits))
		case scalar.Aggregates(e) || has(set, e):
			return e
		case has(keys, e):
			return &sql.Literal{Pos: e.Place()}
		}
		return nil
	})
}
