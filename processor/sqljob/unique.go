package sqljob

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// maxUniqueJoins bounds the joins within each other that isUniqueBy follows, since each asks its sides twice.
const maxUniqueJoins = 6

// isUniqueBy reports whether no two of the stage's rows can agree in some expressions. It is false where that is not known.
// joins counts those that it has followed.
func (s *stage) isUniqueBy(key []sql.Expr, joins int) bool {
	switch {
	case s.grouped:
		if s.ranking.explodes() && (s.ranking.ties() || sql.IndexOf(key, s.ranking.place.at(s)) < 0) {
			return false
		}
		_, apart := s.windows.apart(key)
		return (s.windows == nil || apart) && lists.All(s.groups, func(e sql.Expr) bool { return determines(key, e) })
	case s.union != nil, s.cuts():
		return false
	case s.join != nil:
		return joins < maxUniqueJoins && s.hasUniquePairs(key, joins+1)
	case s.in.before != nil:
		return !s.in.before.exploded && s.in.before.isUniqueBy(s.handedFrom(key), joins)
	}
	return s.hasTableKey(key)
}

// followsKey reports whether a column of the rows that the stage reads is that of a table whose primary key is among some expressions.
func (s *stage) followsKey(key []sql.Expr, column sql.Expr) bool {
	passesOn := func(s *stage) bool { return !s.grouped && s.union == nil && !s.exploded }
	switch {
	case s.join != nil:
		side := s.join.sideOf(column)
		if side < 0 || s.join.lookup { // a lookup gives several versions of a row
			return false
		}
		return s.join.sides[side].followsKey(lists.Filter(key, func(e sql.Expr) bool { return s.join.sideOf(e) == side }), column)
	case s.in.before != nil:
		earlier := s.handedFrom([]sql.Expr{column})
		return passesOn(s.in.before) && len(earlier) == 1 && columnOf(earlier[0]) != nil && s.in.before.followsKey(s.handedFrom(key), earlier[0])
	}
	return columnOf(column).original().source != nil && s.hasTableKey(key)
}

// hasTableKey reports whether the stage reads a table whose primary key is among some expressions.
func (s *stage) hasTableKey(key []sql.Expr) bool {
	inKey := func(c *column) bool { return sql.IndexOf(key, c.at(s)) >= 0 }
	return s.in.table && s.in.key != nil && !s.in.explodes && lists.All(s.in.key, inKey)
}

// determines reports whether an expression is computed from the members of a key alone.
func determines(key []sql.Expr, whole sql.Expr) bool {
	determined := true
	sql.Walk(whole, func(e sql.Expr) bool {
		if sql.IndexOf(key, e) >= 0 {
			return false
		}
		determined = determined && columnOf(e) == nil
		return determined
	})
	return determined
}

// handedFrom returns the columns of a key as the stage before s computes them.
func (s *stage) handedFrom(key []sql.Expr) (earlier []sql.Expr) {
	for _, e := range key {
		switch c, bound := columnOf(e), s.windows.nameOf(e); {
		case c == nil:
		case bound != "" && s.in.before.windows != nil:
			earlier = append(earlier, s.in.before.windows.find(bound).at(e))
		case c.original().of != nil:
			earlier = append(earlier, c.original().of)
		default:
			earlier = append(earlier, c.original().at(e))
		}
	}
	return earlier
}

// hasUniquePairs is isUniqueBy for a join: the key names one row of a side, and that row has at most one partner with this key.
func (s *stage) hasUniquePairs(key []sql.Expr, joins int) bool {
	j := s.join
	conditions := j.on
	if j.typ == "inner" {
		conditions = sql.And(j.on, s.where)
	}
	var own, equated [2][]sql.Expr
	for i, side := range j.sides {
		own[i] = lists.Filter(key, func(e sql.Expr) bool { return j.sideOf(e) == i || s.windows.nameOf(e) != "" })
		equated[i] = slices.Concat(own[i], side.key)
		for _, e := range sql.Conjuncts(conditions) {
			if pair, ok := j.pair(e); ok {
				equated[i] = append(equated[i], pair[i])
			}
		}
	}
	from := func(i int) bool {
		other := j.sides[1-i]
		hasOne := j.typ == "semi" || j.typ == "anti"
		return j.sides[i].isUniqueBy(own[i], joins) && (hasOne || other.isUniqueBy(equated[1-i], joins))
	}
	return j.typ != "full" && (from(0) || (j.typ == "inner" && !j.lookup && from(1)))
}
