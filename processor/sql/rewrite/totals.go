package rewrite

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// A total is an aggregate over a whole partition, such as sum(n) OVER (PARTITION BY k). A stage with OVER needs an order, so the query's
// rows become a view, which is joined with its own groups.

func isTotal(e sql.Expr) bool {
	c, ok := e.(*sql.Call)
	return ok && c.Over != nil && c.Over.OrderBy == nil && c.Over.Frame == nil && scalar.IsAggregate(c) && !sql.IsCall(c, "first_value", "last_value")
}

// HasTotals reports whether a query selects an aggregate over a whole partition.
func HasTotals(q *sql.Select) bool {
	return slices.ContainsFunc(q.Items, func(item sql.Item) bool { return sql.HasPart(item.Expr, isTotal) })
}

// totals is the join for the totals of one query. No two of its relations have a column of one name.
type totals struct {
	scope  *Scope
	parts  Rows // of the view
	groups []*partitioning
	names  []*Column
}

// partitioning has the totals of one PARTITION BY.
type partitioning struct {
	Rows
	by []sql.Expr
	on sql.Expr // nil for one partition of all rows
}

// joinTotals returns the rows of q, the translation of written, with joins in place of its totals.
func (sc *Scope) joinTotals(written *sql.Select, q Rows) Rows {
	for _, item := range written.Items {
		sql.Walk(item.Expr, sc.checkTotal)
	}
	t := &totals{scope: sc, parts: q.WithoutItems()}
	t.parts.Distinct = false
	out := Rows{Select: &sql.Select{Pos: q.Pos}}
	for i, item := range q.Items {
		out.Add(sql.Rewrite(item.Expr, t.read), Column{Name: q.Columns[i].Name, Type: q.Columns[i].Type})
	}
	if t.parts.Items == nil {
		t.add(&t.parts, sql.Fill(q, "1"))
	}
	view := sc.dialect.AddView(sc.FreeName(q, "partitioned"), t.parts)
	out.From = view.ReadBy(q)
	for _, g := range t.groups {
		g.From = view.ReadBy(g)
		at := sql.Name{Pos: g.Pos}
		right := &sql.From{Name: at, Query: g.Select, As: sc.FreeName(g, "totals")}
		out.From = &sql.From{Name: at, Join: &sql.Join{Pos: g.Pos, Type: "inner", Left: out.From, Right: right, On: g.on}}
	}
	return out
}

// checkTotal refuses a total whose partitions can't be told by the texts of their keys.
func (sc *Scope) checkTotal(e sql.Expr) bool {
	if !isTotal(e) {
		return true
	}
	sc.noteJoin(e.(*sql.Call), "OVER without ORDER BY by a join with the rows' groups. A change of a total changes each of its rows")
	for _, key := range e.(*sql.Call).Over.PartitionBy {
		if typ := sc.Expr(key).Type; !typ.HasOneSpelling() && !sc.isNative() {
			refuse(key, "texts, integers, booleans, dates or timestamps", "a total for each %s is not supported", typ)
		}
	}
	return true
}

// add adds an item to one of the join's relations, and returns its column.
func (t *totals) add(to *Rows, e sql.Expr) sql.Expr {
	c := Column{Name: UnusedName("_part", t.names)}
	t.names = append(t.names, &c)
	return sql.Reference(to.Add(e, c))
}

// read returns the join's column for a part of an item, or nil if that is computed after the join.
func (t *totals) read(e sql.Expr) sql.Expr {
	switch e := e.(type) {
	case *sql.Literal:
		return e
	case *sql.Column, *sql.Subquery:
		return t.add(&t.parts, e)
	case *sql.Call:
		if isTotal(e) {
			return t.total(*e)
		}
		if e.Over != nil || scalar.Aggregates(e) {
			return t.add(&t.parts, e)
		}
	}
	if has(t.parts.GroupBy, e) {
		return t.add(&t.parts, e)
	}
	return nil
}

func (t *totals) total(c sql.Call) sql.Expr {
	g := t.partitioningOf(c.Over)
	c.Over = nil
	return t.add(&g.Rows, sql.Rewrite(&c, func(e sql.Expr) sql.Expr {
		if e == &c {
			return nil
		}
		return t.read(e)
	}))
}

func (t *totals) partitioningOf(over *sql.Over) *partitioning {
	g, ok := lists.Find(t.groups, func(g *partitioning) bool { return slices.EqualFunc(g.by, over.PartitionBy, sql.Equal) })
	if ok {
		return g
	}
	g = &partitioning{Rows: Rows{Select: &sql.Select{Pos: over.Pos}}, by: over.PartitionBy}
	t.groups = append(t.groups, g)
	for _, by := range g.by {
		forms := []string{asText}
		if t.scope.isNative() {
			forms = t.scope.nativeForms(by)
		}
		part := t.add(&t.parts, by)
		for _, form := range forms {
			key := sql.Fill(by, form, part)
			g.GroupBy = append(g.GroupBy, key)
			g.on = sql.And(g.on, sql.Fill(by, "$1 = $2", key, t.add(&g.Rows, key)))
		}
	}
	return g
}
