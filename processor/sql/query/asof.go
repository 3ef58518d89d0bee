package query

import (
	"cmp"
	"slices"
	"sort"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// nearest says which row of its right side an ASOF JOIN pairs with a left row: the first, in the order of one inequality, that meets
// all conditions.
type nearest struct {
	by         *term // the right side's operand of the inequality
	descending bool
	reaches    *condition   // the inequality
	within     []*condition // the limits on the distance, which all further rows fail too
}

// inequality is a condition that compares the sides of a join, with the right side's operand first.
type inequality struct {
	*condition
	right, left sql.Expr
	below       bool // right is less than left
}

// limits reports whether the inequality says how far the nearest row by another may be, as b.ts > a.ts - INTERVAL '1' HOUR does
// beside b.ts <= a.ts.
func (i inequality) limits(other inequality) bool {
	moved, ok := i.left.(*sql.Binary)
	return ok && (moved.Op == "+" || moved.Op == "-") && i.below != other.below && sql.Equal(i.right, other.right) && sql.Equal(moved.X, other.left)
}

// nearestOf finds the inequality among the conditions of an ASOF JOIN.
func (l *level) nearestOf(n *node) (*nearest, error) {
	left, right := n.parts[0], n.parts[1]
	if right.needs&left.has != 0 {
		return nil, sql.Errorf(n.at, sql.WrongReference, "a source, a view or a subquery", "the right side of ASOF JOIN can't read its left side")
	}
	var all []inequality
	for _, c := range n.on {
		b, ok := c.written.(*sql.Binary)
		if !ok || b.Op == "=" || mirrors[b.Op] == "" || c.needs&left.has == 0 || c.needs&right.has == 0 {
			continue
		}
		operands, err := l.rows().results([]sql.Expr{b.X, b.Y})
		switch {
		case err != nil:
			return nil, err
		case operands[0].needs.within(right.has) && operands[1].needs&right.has == 0:
			all = append(all, inequality{c, b.X, b.Y, b.Op[0] == '<'})
		case operands[1].needs.within(right.has) && operands[0].needs&right.has == 0:
			all = append(all, inequality{c, b.Y, b.X, b.Op[0] == '>'})
		}
	}
	own := lists.Filter(all, func(i inequality) bool { return !slices.ContainsFunc(all, i.limits) })
	if len(own) != 1 {
		return nil, sql.Errorf(n.at, sql.Unsupported, "equalities between the sides, and one inequality such as a.ts >= b.ts",
			"ASOF JOIN has %d inequalities between its sides", len(own))
	}
	by, err := l.rows().sortedBy([]sql.Expr{own[0].right})
	if err != nil {
		return nil, err
	}
	within := lists.Filter(all, func(i inequality) bool { return i.limits(own[0]) })
	return &nearest{by[0], own[0].below, own[0].condition, lists.Map(within, func(i inequality) *condition { return i.condition })}, nil
}

// sortHeld orders the held rows of each key, so that the nearer come first. A row without a value is near none.
func (j *joiner) sortHeld() error {
	order := ordering{keyOf(sql.Order{Descending: j.nearest.descending}, 0, j.nearest.by)}
	memory := j.memory.part()
	defer memory.release()
	for id, numbers := range j.index {
		var rows []numbered
		for _, n := range numbers {
			j.store.load(j.row, n)
			by, err := memory.keepAll([]*term{j.nearest.by}, j.row)
			if err = cmp.Or(err, j.tick()); err != nil {
				return err
			}
			if !by[0].IsNull() {
				rows = append(rows, numbered{by, int64(n)})
			}
		}
		if err := j.sort(rows, order); err != nil {
			return err
		}
		j.index[id] = lists.Map(rows, func(r numbered) int { return int(r.number) })
		memory.release()
	}
	return nil
}

// pairNearest pairs the row at hand with the nearest of some sorted rows.
func (j *joiner) pairNearest(candidates []int, next func() error) (err error) {
	first := sort.Search(len(candidates), func(i int) bool {
		j.store.load(j.row, candidates[i])
		ok, failed := j.nearest.reaches.holds(j.row)
		err = cmp.Or(err, failed)
		return ok
	})
	if err != nil {
		return err
	}
	for _, n := range candidates[first:] {
		j.store.load(j.row, n)
		if ok, err := j.holds(j.nearest.within); err != nil {
			return err
		} else if !ok {
			break
		}
		if paired, err := j.try(next); paired || err != nil {
			return err
		}
	}
	if j.stream.Singles {
		return j.without(&j.held, next)
	}
	return nil
}
