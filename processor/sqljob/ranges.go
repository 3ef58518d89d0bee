package sqljob

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// comparison is a condition that compares an expression of one side of a join with one of the other: point op bound.
type comparison struct {
	written      sql.Expr
	point, bound sql.Expr
	op           string
	kind         sqltype.Kind // of the bound
}

// boundNames has the member of join.range for each operator.
var boundNames = map[string]string{">=": "from", ">": "above", "<=": "to", "<": "below"}

// joinRange has the comparisons by which a join seeks partners: one, or a lower and an upper bound of the same point.
type joinRange struct {
	comparisons []comparison
	points      int  // their side
	single      bool // as in plan.Range
	nearest     bool // the same
}

// has reports whether a condition is one of the range's, which may be nil.
func (r *joinRange) has(e sql.Expr) bool {
	return r != nil && slices.ContainsFunc(r.comparisons, func(c comparison) bool { return c.written == e })
}

// findRange has a global join sort its sides, if it compares them. The conditions of its range stay in j.on.
func (s *stage) findRange() error {
	j := s.join
	if !j.sorting.never && !j.freezes && j.global() && s.windows == nil && !j.needsNearest() {
		j.within = s.rangeAmong(sql.Conjuncts(j.on))
		if j.within == nil {
			s.findMovingBound()
		}
		j.sorting.used = j.sorting.used || j.within != nil
	}
	if j.nearest != nil {
		if err := s.findNearest(); err != nil {
			return err
		}
	}
	if j.within == nil {
		return nil
	}
	for _, side := range j.sides {
		if side.input().readsTopic() { // only a stage's rows can be stored in any order
			side.items = nil
			if _, err := side.close(); err != nil {
				return err
			}
		}
	}
	return nil
}

// findMovingBound looks for a range in WHERE after a left join with one value, as in x > (SELECT avg(x) ...). That is not true of a row
// without a partner, so an inner join gives the same rows.
func (s *stage) findMovingBound() {
	j, after := s.join, sql.Conjuncts(s.where)
	if j.typ != "left" || !j.sides[1].hasOneRowPerKey() {
		return
	}
	j.within = s.rangeAmong(lists.Filter(after, j.sides[1].isNeededBy))
	if j.within != nil {
		rest, compared := lists.Partition(after, j.within.has)
		j.typ, j.filtered = "inner", true
		j.on, s.where = sql.And(j.on, sql.Conjunction(compared)), sql.Conjunction(rest)
	}
}

// isNeededBy reports whether a condition is known to be null in a row that lacks the side.
func (s *side) isNeededBy(condition sql.Expr) bool {
	missing, record := untyped("\x00missing"), new(source).scope // no column has a zero in its name
	x, err := scalar.Translate(condition, sqltype.Type{}, func(e sql.Expr, want sqltype.Type) (scalar.Expr, bool, error) {
		if c := columnOf(e); s.has(c) {
			return missing.As(c.Type), true, nil
		}
		return record(e, want)
	})
	return err == nil && x.IsNullWithout(missing)
}

// rangeAmong returns the range that some conditions give the stage's join, or nil if none is worth sorting for. Two bounds are better
// than one. Either side can have a single bound, and one that moves is cheaper than a point that does.
func (s *stage) rangeAmong(conditions []sql.Expr) (best *joinRange) {
	j, order := s.join, []int{0, 1}
	if j.sides[0].hasOneRowPerKey() {
		order = []int{1, 0}
	}
	for _, points := range order {
		found := tightest(s.comparisons(conditions, points))
		if found != nil && (best == nil || len(found) > len(best.comparisons)) {
			best = &joinRange{comparisons: found, points: points, single: j.sides[1-points].hasOneRowPerKey()}
		}
	}
	if best == nil || !j.sorting.pays(j, best) {
		return nil
	}
	return best
}

// comparisons returns the conditions that bound an expression of one side by one of the other.
func (s *stage) comparisons(conditions []sql.Expr, points int) (found []comparison) {
	for _, e := range conditions {
		b, ok := e.(*sql.Binary)
		if !ok || boundNames[b.Op] == "" {
			continue
		}
		c := comparison{written: e, point: b.X, op: b.Op, bound: b.Y}
		if s.join.sideOf(b.Y) == points {
			c.point, c.op, c.bound = b.Y, sql.Mirrored[b.Op], b.X
		}
		if s.join.sideOf(c.point) != points || s.join.sideOf(c.bound) != 1-points {
			continue
		}
		alone := lists.All(conditions, func(e sql.Expr) bool { // as the two halves of BETWEEN are
			other, ok := e.(*sql.Binary)
			return ok && boundNames[other.Op] != "" && sql.Equal(other.X, b.X) && s.join.sideOf(other.Y) == s.join.sideOf(b.Y)
		})
		if !s.canSortBy(c.point, alone) || !s.canSortBy(c.bound, alone) {
			continue
		}
		point, pointErr := s.typeOf(c.point)
		bound, boundErr := s.typeOf(c.bound)
		if _, err := s.typeOf(e); err == nil && pointErr == nil && boundErr == nil && scalar.Sorts(point) && scalar.Sorts(bound) {
			c.kind = bound.Base()
			found = append(found, c)
		}
	}
	return found
}

// canSortBy reports whether an operand may be computed for every row of its side. Without sorting, it is computed only for the pairs
// that pass the key and the other conditions, which may be there to keep it from failing. alone says that there are no others.
func (s *stage) canSortBy(operand sql.Expr, alone bool) bool {
	j, own := s.join, s.join.sideOf(operand)
	moves := j.sides[own].hasOneRowPerKey() || j.sides[1-own].copiesTotal()
	return !sql.HasPart(operand, s.mayFail) || (alone && (moves || j.sorting.always))
}

// mayFail reports whether an operation may have no result for some operands, other than by an overflow.
func (s *stage) mayFail(e sql.Expr) bool {
	switch e := e.(type) {
	case *sql.Binary:
		_, constant := e.Y.(*sql.Literal)
		return e.Op == "^" || ((e.Op == "/" || e.Op == "%") && !constant)
	case *sql.Cast:
		_, constant := e.X.(*sql.Literal)
		from, err := s.typeOf(e.X)
		return !constant && (err != nil || !scalar.Sorts(from) || from.Base() == sqltype.Text)
	case *sql.Call:
		return !slices.Contains(totalFunctions, e.Name)
	}
	return false
}

// totalFunctions fail at most by an overflow. The last two are part of the integer arithmetic of other engines.
var totalFunctions = []string{
	"abs", "ceil", "coalesce", "date_trunc", "floor", "greatest", "least", "length", "lower", "nullif", "round", "upper", "nullif_outside", "wrap",
}

// tightest returns a lower and an upper bound of one point, or else the first comparison. A point may be converted to the kind of its
// bounds, so they must have the same.
func tightest(all []comparison) []comparison {
	for _, low := range all {
		for _, high := range all {
			if low.op[0] == '>' && high.op[0] == '<' && low.kind == high.kind && sql.Equal(low.point, high.point) {
				return []comparison{low, high}
			}
		}
	}
	return all[:min(len(all), 1)]
}

// hasOneRowPerKey reports whether the side has at most one row for each key of its join, or only the copies of a total.
func (s *side) hasOneRowPerKey() bool { return s.copiesTotal() || s.isUniqueBy(s.key, 0) }

// copiesTotal reports whether all of the side's rows come from one.
func (s *side) copiesTotal() bool {
	return s.maker().isSingle()
}

// addRange adds the join's range to its node, and returns its other conditions.
func (s *stage) addRange(to *node) (on sql.Expr, _ error) {
	j, r := s.join, s.join.within
	if r == nil {
		return j.on, nil
	}
	operands, names := []sql.Expr{r.comparisons[0].point}, []string{"of"}
	for _, c := range r.comparisons {
		operands, names = append(operands, c.bound), append(names, boundNames[c.op])
	}
	values, err := scalar.TranslateCompared(operands, j.scope)
	if err != nil {
		return nil, err
	}
	n := mapping(r.comparisons[0].written, "range")
	for i, x := range values {
		n.add(formula(operands[i], names[i], x))
	}
	if r.single {
		n.add(bare(n, "single", "true"))
	}
	if r.nearest {
		n.add(bare(n, "nearest", "true"))
	}
	tall(to).add(n)
	rest, _ := lists.Partition(sql.Conjuncts(j.on), r.has)
	return sql.Conjunction(rest), nil
}
