package rewrite

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// Survey tells which jobs of a file in Watershed's own SQL have a form that the planner lacks. Binding gives any job other trees, and
// a running job must keep its translation. So only those jobs are rewritten.
type Survey struct {
	*Pass
	views map[string]*sql.CreateView
	known map[*sql.CreateView]bool
}

// NewSurvey returns the survey of a file with some views, by their names.
func (p *Pass) NewSurvey(views map[string]*sql.CreateView) *Survey {
	return &Survey{Pass: p, views: views, known: map[*sql.CreateView]bool{}}
}

// Rewriting reports whether a query needs it, or anything within it, or a plain view that it reads.
func (s *Survey) Rewriting(q *sql.Select) bool {
	return q != nil && (isBare(q) || s.inSubquery(q))
}

// inSubquery is Rewriting for a query that may name the columns of another, and so needs no FROM.
func (s *Survey) inSubquery(q *sql.Select) bool {
	if hasOwnClause(q) || s.needsOverAfter(q) || hasOwnCall(q) {
		return true
	}
	if c := q.Compound; c != nil && (s.Rewriting(c.Left) || s.Rewriting(c.Right)) {
		return true
	}
	parts := append([]sql.Expr{q.Where, q.Having}, q.GroupBy...)
	parts = append(parts, lists.Map(q.Items, func(item sql.Item) sql.Expr { return item.Expr })...)
	parts = append(parts, q.Match.Exprs()...)
	parts = append(parts, lists.Map(q.OrderBy, func(o sql.Order) sql.Expr { return o.Expr })...)
	inExpr := func(e sql.Expr) bool { return s.inExpr(e, q.From) }
	return s.beginsWithList(q) || slices.ContainsFunc(q.With, s.inView) || s.inFrom(q.From) || slices.ContainsFunc(parts, inExpr)
}

// beginsWithList reports whether a query's FROM begins with UNNEST of constants.
func (s *Survey) beginsWithList(q *sql.Select) bool {
	all := q.From.Relations()
	return all != nil && s.listsRows(all[0].Call) && !namesColumns(all[0].Call)
}

func hasOwnClause(q *sql.Select) bool {
	inGroupBy := slices.ContainsFunc(q.GroupBy, isGroupWindow)
	return q.Qualify != nil || q.Sets != nil || q.DistinctOn != nil || q.Values != nil || inGroupBy
}

func hasOwnCall(q *sql.Select) bool {
	distinctAfter := q.Distinct && (isGrouped(q) || q.SelectsOver())
	return distinctAfter || slices.ContainsFunc(q.Items, isDenseRank) || HasTotals(q) || sumsDistinct(Rows{Select: q})
}

func (s *Survey) inView(v *sql.CreateView) bool {
	if _, ok := s.known[v]; !ok {
		s.known[v] = false // it may read itself
		s.known[v] = v.Columns != nil || s.Rewriting(v.Select)
	}
	return s.known[v]
}

func (s *Survey) inFrom(f *sql.From) bool {
	switch {
	case f == nil:
		return false
	case f.Join != nil:
		return f.Join.Natural || f.Join.AsOf || s.inOn(f.Join.On) || s.inFrom(f.Join.Left) || s.inFrom(f.Join.Right)
	case s.givesRows(f.Call) || s.zips(f.Call):
		return true
	case f.Query != nil && f.Lateral:
		return s.inSubquery(f.Query) || readsOnlyList(f.Query)
	case f.Query != nil:
		return s.Rewriting(f.Query)
	}
	view := s.views[f.Name.Text]
	return view != nil && !view.Materialized && s.inView(view)
}

func (s *Survey) inOn(on sql.Expr) bool {
	return sql.HasPart(on, func(e sql.Expr) bool {
		return s.itemwise(e) != nil || isNode[*sql.Subquery](e)
	})
}

func (s *Survey) inExpr(whole sql.Expr, from *sql.From) bool {
	return sql.HasPart(whole, func(e sql.Expr) bool {
		if name := s.rowNamed(e); name != nil && s.hasRelation(from, name.Path[0].Text) {
			return true
		}
		sub, ok := e.(*sql.Subquery)
		return s.givesRows(e) || s.itemwise(e) != nil || (ok && (sub.Array || readsOnlyList(s.withFrom(sub.Query)) || s.inSubquery(sub.Query)))
	})
}

// readsOnlyList reports whether a query has nothing but UNNEST or a set-returning function after FROM.
func readsOnlyList(q *sql.Select) bool {
	if q.From == nil || q.From.Call == nil {
		return false
	}
	return sql.IsSetFunction(q.From.Call) || (q.From.Call.Name == "unnest" && len(q.From.Call.Args) == 1)
}
