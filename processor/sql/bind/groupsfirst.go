package bind

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// followsGroups reports whether an expression has a subquery or the clock outside its aggregates.
func followsGroups(e sql.Expr) (found bool) {
	sql.Walk(e, func(e sql.Expr) bool {
		found = found || isSubquery(e) || logical.IsClock(e)
		return !found && !scalar.Aggregates(e)
	})
	return found
}

// joinsGroups reports whether a query has a subquery or the clock that is joined to its groups, and not to the rows that it reads.
func joinsGroups(q *sql.Select) bool {
	comparesGroup := func(e sql.Expr) bool {
		c, ok := e.(*sql.Binary)
		return ok && sql.Mirrored[c.Op] != "" && readsClock(c) && sql.HasPart(c, scalar.Aggregates)
	}
	joins := func(item sql.Item) bool {
		isKey := slices.ContainsFunc(q.GroupBy, func(key sql.Expr) bool { return itemOr(key, q) == item.Expr })
		return !isKey && followsGroups(item.Expr) && (sql.HasPart(item.Expr, isSubquery) || sql.HasPart(item.Expr, comparesGroup))
	}
	return groups(q) && (followsGroups(q.Having) || slices.ContainsFunc(q.Items, joins))
}

// groupsFirst splits such a query: one makes the groups, and another reads them. Other queries stay.
func groupsFirst(q *sql.Select) *sql.Select {
	if !joinsGroups(q) {
		return q
	}
	if selectsStar(q) {
		refuse(q, "the columns by name", "SELECT * beside both aggregates and a subquery is not supported")
	}
	inner := *q
	inner.With = nil
	inner.Items = slices.Clone(q.Items) // GROUP BY may name them by position or alias
	hoist := func(e sql.Expr) sql.Expr {
		if followsGroups(e) || !sql.HasPart(e, func(e sql.Expr) bool { return isName(e) || scalar.Aggregates(e) }) {
			return nil
		}
		name := sql.Name{Pos: e.Place(), Text: fmt.Sprint("grouped value ", len(inner.Items))}
		inner.Items = append(inner.Items, sql.Item{Expr: e, As: name})
		return sql.Reference(name)
	}
	direct, nested := lists.Partition(sql.Conjuncts(q.Having), followsGroups)
	inner.Having = sql.Conjunction(direct)
	reader := sql.AllOf(&inner)
	reader.Where = sql.Rewrite(sql.Conjunction(nested), hoist)
	reader.Items = nil
	inner.Items = append(inner.Items, namedKeys(q)...)
	for i, item := range q.Items {
		if followsGroups(item.Expr) {
			inner.Items[i] = sql.Item{Expr: sql.CallAt(item.Expr, "count")} // it keeps the position, and GROUP BY refuses it
		}
		if item.As.Text == "" {
			name, _ := namespace{}.itemName(item.Expr)
			item.As = sql.Name{Pos: item.Expr.Place(), Text: name}
		}
		reader.Items = append(reader.Items, sql.Item{Expr: sql.Rewrite(item.Expr, hoist), As: item.As})
	}
	return reader
}

// namedKeys returns the keys of a query's groups that its subqueries name with their relation, as in WHERE d.city = t.city. Each has that
// name, dot included, so the subqueries find it in the reader of the groups too.
func namedKeys(q *sql.Select) (items []sql.Item) {
	keys := lists.Map(q.GroupBy, func(key sql.Expr) sql.Expr {
		if isPosition(key) {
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
	sql.Walk(sql.And(sql.Conjunction(sql.Expressions(q.Items)), q.Having), func(e sql.Expr) bool {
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
