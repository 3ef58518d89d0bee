package sqljob

import (
	"slices"

	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// This file plans the join of a subquery that asks for the nearest row, as ASOF JOIN does. It seeks the nearest value, and gives all
// rows that have it. Package bind has put a ranking beside it, which chooses among those.

// nearest is the comparison by which a join seeks the nearest rows of its second side.
type nearest struct {
	comparison sql.Expr
	needed     bool // see logical.NearestOf
}

// takeNearest returns the conditions of a join without their mark. With logical.NearestOf, later has those that must be tested after the seek.
func (j *join) takeNearest(all []sql.Expr) (on, later []sql.Expr) {
	i := slices.IndexFunc(all, func(e sql.Expr) bool { return sql.IsCall(e, logical.NearestOf, logical.NearestSuffices) })
	if i < 0 {
		return all, nil
	}
	mark := all[i].(*sql.Call)
	j.nearest = &nearest{comparison: mark.Args[0], needed: mark.Name == logical.NearestOf}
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
