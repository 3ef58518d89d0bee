package rewrite

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// SUM(DISTINCT x) takes two groupings: one by the query's keys and x, and one of those rows by the keys alone.

func isDistinctSum(e sql.Expr) bool { return sql.IsCall(e, "sum", "avg") && e.(*sql.Call).Distinct }

func sumsDistinct(q Rows) bool {
	return sql.HasPart(q.Having, isDistinctSum) || slices.ContainsFunc(q.Items, func(item sql.Item) bool { return sql.HasPart(item.Expr, isDistinctSum) })
}

// merges has what gives an aggregate from its results for parts of a group.
var merges = map[string]string{
	"count": "coalesce(sum($1), 0)::bigint", "sum": "sum($1)", "min": "min($1)", "max": "max($1)", "bool_and": "bool_and($1)", "bool_or": "bool_or($1)",
}

// regrouping is the first of the two groupings.
type regrouping struct {
	Rows
	keys     []sql.Expr
	distinct sql.Expr // x; nil until it is met
}

// hasOneRegrouping reports whether all aggregates of a query follow from the groups by its keys and one value.
func hasOneRegrouping(q Rows) bool {
	var distinct sql.Expr
	return !sql.HasPart(sql.And(sql.Conjunction(sql.Expressions(q.Items)), q.Having), func(e sql.Expr) bool {
		if !scalar.Aggregates(e) {
			return false
		}
		c := e.(*sql.Call)
		if !c.Distinct || !sql.IsCall(c, "sum", "avg", "count") || len(c.Args) != 1 {
			return c.Distinct || merges[c.Name] == ""
		}
		distinct = cmp.Or(distinct, c.Args[0])
		return !sql.Equal(distinct, c.Args[0])
	})
}

// groupedTwice returns the rows of a query that has SUM or AVG with DISTINCT.
func groupedTwice(q Rows) Rows {
	if w := q.From.Window; w != nil && w.Kind == "session" { // each value would have its own
		refuse(w, "COUNT(DISTINCT x), or other windows", "SUM or AVG with DISTINCT in sessions is not supported")
	}
	if !hasOneRegrouping(q) {
		return groupedApart(q)
	}
	g := &regrouping{Rows: Rows{Select: &sql.Select{Pos: q.Pos, From: q.From, Where: q.Where}}, keys: q.GroupBy}
	out := g.Selecting(nil)
	for _, key := range g.keys {
		out.GroupBy = append(out.GroupBy, g.read(key))
	}
	for i, item := range q.Items {
		out.Add(sql.Rewrite(item.Expr, g.read), *q.Columns[i])
	}
	out.Having = sql.Rewrite(q.Having, g.read)
	g.GroupBy = slices.Clone(g.keys)
	if !has(g.keys, g.distinct) {
		g.GroupBy = append(g.GroupBy, g.distinct)
	}
	return out
}

// handOn returns the first grouping's column for an expression. A window's bound keeps its name.
func (g *regrouping) handOn(e sql.Expr) sql.Expr {
	if i := slices.IndexFunc(g.Items, func(item sql.Item) bool { return sql.Equal(item.Expr, e) }); i >= 0 {
		return sql.Reference(sql.NameAt(e, g.Columns[i].Name))
	}
	name := "_part"
	if c, ok := e.(*sql.Column); ok {
		name = c.Path[len(c.Path)-1].Text
	}
	return sql.Reference(g.Add(e, Column{Name: name}))
}

// read returns what the second grouping computes for a part of an item, or nil if that stays.
func (g *regrouping) read(e sql.Expr) sql.Expr {
	if _, isColumn := e.(*sql.Column); isColumn || has(g.keys, e) {
		return g.handOn(e)
	}
	if !scalar.Aggregates(e) {
		return nil
	}
	c := e.(*sql.Call)
	if !c.Distinct {
		return sql.Fill(c, merges[c.Name], g.handOn(c))
	}
	g.distinct = c.Args[0]
	return sql.CallAt(c, c.Name, g.handOn(once(c)))
}

// once returns the aggregate that gives the argument of a call with DISTINCT in a group of equal ones.
func once(c *sql.Call) *sql.Call {
	return &sql.Call{Pos: c.Pos, Name: "min", Args: c.Args, Filter: c.Filter}
}

// groupedApart is groupedTwice for any aggregates. The first grouping is a UNION ALL: one branch groups by the query's keys and has the
// other aggregates, and one more groups by the keys and each x. An aggregate's column is null in the branches that don't compute it.
func groupedApart(q Rows) Rows {
	all := &regrouping{Rows: Rows{Select: &sql.Select{Pos: q.Pos, From: q.From, Where: q.Where}}}
	out := all.Selecting(nil)
	var values []sql.Expr        // each x
	branchOf := map[string]int{} // of an aggregate's column: the position of its x, or -1
	read := func(e sql.Expr) sql.Expr {
		if _, isColumn := e.(*sql.Column); isColumn || has(q.GroupBy, e) {
			return all.handOn(e)
		}
		if !scalar.Aggregates(e) {
			return nil
		}
		c := e.(*sql.Call)
		first, second, branch := c, "any_value", -1
		if isDistinctSum(c) && len(c.Args) == 1 {
			if !has(values, c.Args[0]) {
				values = append(values, c.Args[0])
			}
			first, second, branch = once(c), c.Name, sql.IndexOf(values, c.Args[0])
		}
		name := all.Add(first, Column{Name: "_part"})
		branchOf[name.Text] = branch
		return sql.CallAt(c, second, sql.Reference(name))
	}
	out.GroupBy = lists.Map(q.GroupBy, read)
	for i, item := range q.Items {
		out.Add(sql.Rewrite(item.Expr, read), *q.Columns[i])
	}
	out.Having = sql.Rewrite(q.Having, read)

	var union *sql.Select
	for branch := -1; branch < len(values); branch++ {
		rows := all.WithoutItems()
		rows.GroupBy = slices.Clone(q.GroupBy)
		if branch >= 0 && !has(q.GroupBy, values[branch]) {
			rows.GroupBy = append(rows.GroupBy, values[branch])
		}
		for i, item := range all.Items {
			if own, ok := branchOf[all.Columns[i].Name]; ok && own != branch {
				item.Expr = sql.Fill(item.Expr, "NULL")
			}
			rows.Items = append(rows.Items, item)
		}
		switch {
		case !isGrouped(rows.Select): // the query has neither keys nor other aggregates
		case union == nil:
			union = rows.Select
		default:
			union = &sql.Select{Pos: q.Pos, Compound: &sql.Compound{Pos: q.Pos, Op: "UNION", All: true, Left: union, Right: rows.Select}}
		}
	}
	out.From.Query = union
	return out
}
