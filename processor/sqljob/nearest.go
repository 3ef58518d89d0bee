package sqljob

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/rewrite"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// This file plans a subquery that asks for the nearest row, as ASOF JOIN does:
//
//	SELECT ... FROM prices p WHERE p.k = s.k AND p.ts <= s.ts ORDER BY p.ts DESC LIMIT 1
//
// Its join seeks the nearest value of p.ts, and gives all rows that have it. A ranking chooses among those. It ranks the subquery's rows
// by p.k and p.ts before the join. But if the subquery has a domain (domain.go), it ranks the pairs, so that rows keep the keys that
// releases gave them.

// These calls mark the comparison among the conditions of a join. No text can name them.
const (
	// nearestOf has the comparison, and then the equalities. The join's other conditions are tested of the nearest rows.
	nearestOf = "nearest of"
	// nearestSuffices has only the comparison. A ranking follows, so the join may also give further rows.
	nearestSuffices = "nearest suffices"
)

func isNearestOf(e sql.Expr) bool { return sql.IsCall(e, nearestOf) }

// seek has the inequalities that tie such a subquery to the query around it.
type seek struct {
	comparison comparison // its point is the subquery's
	// limits bound the same point from the other side. No row passes them if the nearest does not.
	limits []comparison
}

// firstBy returns what a query is ordered by first, as its FROM names that, if it keeps one row. Otherwise it returns nil.
func firstBy(q *sql.Select) *sql.Order {
	if n, _ := rewrite.WholeNumber(q.Limit); n != 1 || q.Offset != nil || q.Compound != nil {
		return nil
	}
	first := q.OrderBy[0]
	first.Expr = itemOr(first.Expr, q)
	return &first
}

// itemOr returns the item of a query that a position or a name stands for, or else the expression itself.
func itemOr(e sql.Expr, q *sql.Select) sql.Expr {
	if n, ok := rewrite.WholeNumber(e); ok && n >= 1 && n <= int64(len(q.Items)) && !selectsStar(q) {
		return q.Items[n-1].Expr
	}
	if item, ok := lists.Find(q.Items, func(item sql.Item) bool { return isSelected(e, []sql.Item{item}) }); ok {
		return item.Expr
	}
	return e
}

func selectsStar(q *sql.Select) bool {
	return slices.ContainsFunc(q.Items, func(item sql.Item) bool { _, ok := item.Expr.(*sql.Star); return ok })
}

// seekOf returns how the link's subquery asks for the nearest row, or nil if it does not. inner has its own relations.
func (p *planner) seekOf(l *link, q *sql.Select, inner namespace) *seek {
	if l.firstBy == nil || hasAggregates(q) || q.SelectsOver() {
		return nil
	}
	isInner := func(e sql.Expr) bool { return inner.having(e) != nil }
	isOuter := func(e sql.Expr) bool { return !isInner(e) && l.outer.having(e) != nil }
	by := sql.Rewrite(l.firstBy.Expr, inner.value)
	s := new(seek)
	for _, e := range sql.Conjuncts(q.Where) {
		if first(e, isOuter) == nil || first(e, isInner) == nil {
			continue
		}
		b, ok := e.(*sql.Binary)
		if !ok || sql.Mirrored[b.Op] == "" || first(e, isSubquery) != nil || readsClock(e) {
			return nil
		}
		c := comparison{written: e, point: b.X, op: b.Op, bound: b.Y}
		if first(b.X, isInner) == nil {
			c.point, c.op, c.bound = b.Y, sql.Mirrored[b.Op], b.X
		}
		switch {
		case first(c.point, isOuter) != nil || first(c.bound, isInner) != nil:
			return nil
		case c.op == "=":
		case !sql.Equal(sql.Rewrite(c.point, inner.value), by):
			return nil
		case (c.op[0] == '<') != l.firstBy.Descending:
			s.limits = append(s.limits, c)
		case s.comparison.written != nil:
			return nil
		default:
			s.comparison = c
		}
	}
	if s.comparison.written == nil {
		return nil
	}
	return s
}

// marked returns the subquery with nearestSuffices. It stays as it is if some of its conditions would be tested after the join.
func (s *seek) marked(q *sql.Select) *sql.Select {
	if isProduct(q.From) || first(q.Where, isSubquery) != nil || readsClock(q.Where) {
		return q
	}
	with := *q
	with.Where = allOf(lists.Map(sql.Conjuncts(q.Where), func(e sql.Expr) sql.Expr {
		if e == s.comparison.written {
			return callAt(e, nearestSuffices, e)
		}
		return e
	}))
	return &with
}

// detachNearest is detach for a subquery with a seek.
func (l *link) detachNearest(q *sql.Select, inner namespace, s *seek) (*sql.Select, error) {
	compared := append([]comparison{s.comparison}, s.limits...)
	rest := *q
	rest.Where = allOf(lists.Filter(sql.Conjuncts(q.Where), func(e sql.Expr) bool {
		return !slices.ContainsFunc(compared, func(c comparison) bool { return c.written == e })
	}))
	alone, err := l.detach(&rest, inner)
	if err != nil {
		return nil, err
	}
	point := l.key(s.comparison.point)
	alone.Items = append(slices.Clip(alone.Items), sql.Item{Expr: s.comparison.point})
	tests := lists.Map(compared, func(c comparison) sql.Expr {
		return &sql.Binary{Pos: c.written.Place(), Op: c.op, X: point, Y: c.bound}
	})
	later, equalities := take(l.on, func(e sql.Expr) bool {
		return first(e, func(e sql.Expr) bool { return isName(e) && l.outer.having(e) == nil }) != nil
	})
	l.on = slices.Concat([]sql.Expr{callAt(tests[0], nearestOf, append(tests[:1:1], equalities...)...)}, tests[1:], later)
	l.loose, l.seeks = s.comparison.written, true
	return alone, nil
}

// nearest is the comparison by which a join seeks the nearest rows of its second side.
type nearest struct {
	comparison sql.Expr
	needed     bool // see nearestOf
}

// takeNearest returns the conditions of a join without their mark. With nearestOf, later has those that must be tested after the seek.
func (j *join) takeNearest(all []sql.Expr) (on, later []sql.Expr) {
	i := slices.IndexFunc(all, func(e sql.Expr) bool { return sql.IsCall(e, nearestOf, nearestSuffices) })
	if i < 0 {
		return all, nil
	}
	mark := all[i].(*sql.Call)
	j.nearest = &nearest{comparison: mark.Args[0], needed: mark.Name == nearestOf}
	if j.nearest.needed {
		return mark.Args, slices.Concat(all[:i], all[i+1:])
	}
	return slices.Concat(all[:i], mark.Args, all[i+1:]), nil
}

// needsNearest reports whether the join would have wrong rows without its seek.
func (j *join) needsNearest() bool { return j.nearest != nil && j.nearest.needed }

// findNearest makes the join's range of its comparison, if it can.
func (s *stage) findNearest() error {
	j := s.join
	c := j.nearest.comparison.(*sql.Binary)
	found := comparison{written: c, point: c.X, op: c.Op, bound: c.Y}
	if j.sideOf(c.X) == 0 {
		found.point, found.op, found.bound = c.Y, sql.Mirrored[c.Op], c.X
	}
	if _, err := s.typeOf(c); err != nil {
		return err
	}
	sorts := func(e sql.Expr) bool {
		t, err := s.typeOf(e)
		return err == nil && scalar.Sorts(t)
	}
	fits := j.sideOf(found.point) == 1 && j.sideOf(found.bound) == 0 && sorts(c.X) && sorts(c.Y)
	switch {
	case j.nearest.needed && !fits:
		return sql.Errorf(c, sql.Unsupported, "a time, a number or a text of each side; CAST makes one", "the nearest row by this comparison is not supported")
	case !j.nearest.needed && (!fits || !s.nearestSuffices(found)):
		return nil
	}
	j.within = &joinRange{comparisons: []comparison{found}, points: 1, nearest: true}
	return nil
}

// nearestSuffices reports whether a join with that mark may leave the further rows out.
func (s *stage) nearestSuffices(c comparison) bool {
	j := s.join
	filtersSecond := slices.ContainsFunc(sql.Conjuncts(j.on), func(e sql.Expr) bool { return j.sideOf(e) == 1 })
	return j.global() && s.windows == nil && !j.freezes && !j.sorting.refused && !filtersSecond &&
		!sql.HasPart(c.point, s.mayFail) && !sql.HasPart(c.bound, s.mayFail)
}
