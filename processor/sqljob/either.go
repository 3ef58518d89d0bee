package sqljob

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// A join whose equalities stand under OR has no key. It gets one if each row goes to its place once for each alternative. A pair then
// counts only for the first alternative that is true of it.

// alternative is a condition under OR, with the operands of an equality between the sides that it needs.
type alternative struct {
	condition sql.Expr
	pair      [2]sql.Expr
}

// alternativesOf returns those of the first condition that has an equality in each, or nil.
func alternativesOf(conditions []sql.Expr, sides [2]*operand) []alternative {
	for _, e := range conditions {
		var found []alternative
		for _, one := range disjuncts(e) {
			if pairs := equalities(sql.Conjuncts(one), sides); pairs != nil {
				found = append(found, alternative{one, pairs[0]})
			}
		}
		if len(found) == len(disjuncts(e)) {
			return found
		}
	}
	return nil
}

// equalities returns the operands of the equalities between two sides, in the order of those.
func equalities(conditions []sql.Expr, sides [2]*operand) (pairs [][2]sql.Expr) {
	for _, e := range conditions {
		switch x, y, ok := sql.Equality(e); {
		case ok && sides[0].owns(x) && sides[1].owns(y):
			pairs = append(pairs, [2]sql.Expr{x, y})
		case ok && sides[0].owns(y) && sides[1].owns(x):
			pairs = append(pairs, [2]sql.Expr{y, x})
		}
	}
	return pairs
}

// disjuncts returns the conditions that OR or IN joins.
func disjuncts(e sql.Expr) []sql.Expr {
	if in, ok := e.(*sql.In); ok {
		return lists.Map(in.List, func(item sql.Expr) sql.Expr { return sql.Infix(in.X, "=", item) })
	}
	if or, ok := e.(*sql.Binary); ok && or.Op == "OR" {
		return append(disjuncts(or.X), disjuncts(or.Y)...)
	}
	return []sql.Expr{e}
}

// keyOfAlternatives repeats the rows of each side whose operands differ, and returns the conditions that give the join a key. It returns
// nil where a side can't be repeated, since the join keeps its rows that have no partner.
func keyOfAlternatives(j *logical.Join, sides [2]*operand, all []alternative) (on sql.Expr, _ error) {
	var differs [2]bool
	for i := range sides {
		differs[i] = !lists.All(all, func(a alternative) bool { return sql.Equal(a.pair[i], all[0].pair[i]) })
		if differs[i] && j.Keeps(i) {
			return nil, nil
		}
	}
	if !giveOneType(sides, all) {
		return nil, nil
	}
	firstTrue := &sql.Case{Pos: j.Pos}
	for n, a := range all {
		firstTrue.When = append(firstTrue.When, a.condition)
		firstTrue.Then = append(firstTrue.Then, sql.Whole(j, int64(n)))
	}
	key := all[0].pair
	var wanted sql.Expr = firstTrue
	for i, o := range sides {
		if !differs[i] {
			continue
		}
		element, err := o.explode(sql.CallAt(j, scalar.Elements, sql.CallAt(j, "array", firstTrue.Then...)))
		if err != nil {
			return nil, err
		}
		which := o.addHidden(j, element)
		key[i] = &sql.Case{
			Pos:  j.Pos,
			When: lists.Map(firstTrue.Then, func(n sql.Expr) sql.Expr { return sql.Infix(which, "=", n) }),
			Then: lists.Map(all, func(a alternative) sql.Expr { return a.pair[i] }),
		}
		on = sql.And(on, sql.Infix(which, "=", wanted))
		wanted = which
	}
	return sql.And(sql.Infix(key[0], "=", key[1]), on), nil
}

// giveOneType casts the operands of all alternatives to texts if some are integers and others texts. It reports whether they have one type.
func giveOneType(sides [2]*operand, all []alternative) bool {
	var types []sqltype.Type
	for _, a := range all {
		for i, o := range sides {
			t, _ := o.rows.typeOf(o.expr(a.pair[i])) // the join reports a mistake
			types = append(types, sqltype.Type{Kind: t.Base(), Scale: t.Scale})
		}
	}
	if types = slices.Compact(types); len(types) == 1 {
		return true
	}
	for n, a := range all {
		for i, e := range a.pair {
			all[n].pair[i] = &sql.Cast{Pos: e.Place(), X: e, To: sql.Type{Name: "text"}}
		}
	}
	return lists.All(types, func(t sqltype.Type) bool { return t.Kind == sqltype.Int || t.Base() == sqltype.Text })
}
