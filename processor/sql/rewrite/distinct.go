package rewrite

import (
	"slices"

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

// groupedTwice returns the rows of a query that has SUM or AVG with DISTINCT.
func groupedTwice(q Rows) Rows {
	if w := q.From.Window; w != nil && w.Kind == "session" { // each value would have its own
		refuse(w, "COUNT(DISTINCT x), or other windows", "SUM or AVG with DISTINCT in sessions is not supported")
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
	switch c := e.(*sql.Call); {
	case !c.Distinct && merges[c.Name] != "":
		return sql.Fill(c, merges[c.Name], g.handOn(c))
	case c.Distinct && sql.IsCall(c, "sum", "avg", "count") && len(c.Args) == 1 && (g.distinct == nil || sql.Equal(g.distinct, c.Args[0])):
		g.distinct = c.Args[0]
		once := &sql.Call{Pos: c.Pos, Name: "min", Args: c.Args, Filter: c.Filter}
		return &sql.Call{Pos: c.Pos, Name: c.Name, Args: []sql.Expr{g.handOn(once)}}
	}
	refuse(e, "COUNT, SUM, MIN and MAX beside it, and one value after every DISTINCT", "this aggregate beside SUM or AVG with DISTINCT is not supported")
	return nil
}
