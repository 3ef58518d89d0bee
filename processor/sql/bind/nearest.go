package bind

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
)

// This file binds a subquery that asks for the nearest row, as ASOF JOIN does:
//
//	SELECT ... FROM prices p WHERE p.k = s.k AND p.ts <= s.ts ORDER BY p.ts DESC LIMIT 1
//
// Its join seeks the nearest value of p.ts, and gives all rows that have it. A ranking chooses among those. It ranks the subquery's rows
// by p.k and p.ts before the join. But if the subquery has a domain (domain.go), it ranks the pairs, so that rows keep the keys that
// releases gave them.

// inequality is a condition that compares an expression of the subquery with one of the query around it: point op bound.
type inequality struct {
	written      sql.Expr
	point, bound sql.Expr
	op           string
}

// seek has the inequalities that tie such a subquery to the query around it.
type seek struct {
	nearest inequality
	// limits bound the same point from the other side. No row passes them if the nearest does not.
	limits []inequality
}

// firstBy returns what a query is ordered by first, as its FROM names that, if it keeps one row. Otherwise it returns nil.
func firstBy(q *sql.Select) *sql.Order {
	if n, _ := sql.WholeNumber(q.Limit); n != 1 || q.Offset != nil || q.Compound != nil {
		return nil
	}
	first := q.OrderBy[0]
	first.Expr = itemOr(first.Expr, q)
	return &first
}

// seekOf returns how the link's subquery asks for the nearest row, or nil if it does not. inner has its own relations.
func (l *link) seekOf(q *sql.Select, inner namespace) *seek {
	if l.firstBy == nil || q.Distinct || groups(q) || q.SelectsOver() {
		return nil
	}
	isInner, isOuter := l.sides(inner)
	column := func(e sql.Expr) sql.Expr {
		if name, ok := e.(*sql.Column); ok && len(inner.lookUp(name)) == 1 {
			return inner.lookUp(name)[0].Expr
		}
		return nil
	}
	by := sql.Rewrite(l.firstBy.Expr, column)
	s := new(seek)
	for _, e := range sql.Conjuncts(q.Where) {
		if !sql.HasPart(e, isOuter) || !sql.HasPart(e, isInner) {
			continue
		}
		b, ok := e.(*sql.Binary)
		if !ok || sql.Mirrored[b.Op] == "" || sql.HasPart(e, isSubquery) || readsClock(e) {
			return nil
		}
		c := inequality{written: e, point: b.X, op: b.Op, bound: b.Y}
		if !sql.HasPart(b.X, isInner) {
			c.point, c.op, c.bound = b.Y, sql.Mirrored[b.Op], b.X
		}
		switch {
		case sql.HasPart(c.point, isOuter) || sql.HasPart(c.bound, isInner):
			return nil
		case c.op == "=":
		case !sql.Equal(sql.Rewrite(c.point, column), by):
			return nil
		case (c.op[0] == '<') != l.firstBy.Descending:
			s.limits = append(s.limits, c)
		case s.nearest.written != nil:
			return nil
		default:
			s.nearest = c
		}
	}
	if s.nearest.written == nil {
		return nil
	}
	return s
}

func (s *seek) all() []inequality { return append([]inequality{s.nearest}, s.limits...) }

// without returns a condition without the seek's inequalities. s may be nil.
func (s *seek) without(where sql.Expr) sql.Expr {
	if s == nil {
		return where
	}
	return sql.Conjunction(lists.Filter(sql.Conjuncts(where), func(e sql.Expr) bool {
		return !slices.ContainsFunc(s.all(), func(c inequality) bool { return c.written == e })
	}))
}

// marked returns the subquery with logical.NearestSuffices. It stays as it is if some of its conditions would be tested after the join.
func (s *seek) marked(q *sql.Select) *sql.Select {
	if isProduct(q.From) || sql.HasPart(q.Where, isSubquery) || readsClock(q.Where) {
		return q
	}
	with := *q
	with.Where = sql.Conjunction(lists.Map(sql.Conjuncts(q.Where), func(e sql.Expr) sql.Expr {
		if e == s.nearest.written {
			return sql.CallAt(e, logical.NearestSuffices, e)
		}
		return e
	}))
	return &with
}

// seek adds the inequalities to a link that has the other conditions.
func (l *link) seek(s *seek) {
	point := l.key(s.nearest.point)
	tests := lists.Map(s.all(), func(c inequality) sql.Expr {
		return &sql.Binary{Pos: c.written.Place(), Op: c.op, X: point, Y: c.bound}
	})
	later, equalities := lists.Partition(l.on, func(e sql.Expr) bool { return sql.HasPart(e, logical.IsColumn) })
	l.on = slices.Concat([]sql.Expr{sql.CallAt(tests[0], logical.NearestOf, append(tests[:1:1], equalities...)...)}, tests[1:], later)
	l.loose, l.seeks = s.nearest.written, true
}
