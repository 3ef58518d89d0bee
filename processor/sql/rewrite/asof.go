package rewrite

import (
	"slices"

	"github.com/watershed-db/watershed/processor/sql"
)

// This file rewrites a ASOF JOIN b ON a.k = b.k AND a.ts >= b.ts into the form that the planner knows:
//
//	a JOIN LATERAL (SELECT * FROM b WHERE a.k = b.k AND a.ts >= b.ts ORDER BY b.ts DESC LIMIT 1) AS b ON true

const asOfCondition = "equalities between the sides, and one inequality such as a.ts >= b.ts"

// asOfJoin completes out, which has the translated sides of an ASOF JOIN. Those are the scope's relations from first on.
func (sc *Scope) asOfJoin(j, out *sql.Join, first int) *sql.Join {
	switch f := j.Right; {
	case f.Join != nil || f.Lateral || f.AsOf != nil:
		refuse(f.Name, "a source, a view or a subquery", "this right side of ASOF JOIN is not supported")
	}
	both := sc.among(sc.Relations[first:])
	right := sc.Relations[len(sc.Relations)-1]
	q := &sql.Select{Pos: j.Pos, Items: []sql.Item{{Expr: &sql.Star{Pos: j.Pos}}}, From: out.Right, Limit: sql.Fill(j, "1")}
	if j.Using != nil {
		q.Where, q.OrderBy = both.asOfUsing(j.Using, right)
	} else {
		q.Where, q.OrderBy = both.asOfOn(j, right)
	}
	out.Right = &sql.From{Name: sql.Name{Pos: j.Pos}, Query: q, As: sql.NameAt(j, right.alias), Lateral: true}
	out.On = sql.Fill(j, "true")
	return out
}

// asOfUsing returns the conditions and the order of USING, whose last column is compared by >=. A name then means the left side's column.
func (sc *Scope) asOfUsing(using []sql.Name, right *Relation) (where sql.Expr, order []sql.Order) {
	for i, name := range using {
		a := sc.among(sc.Relations[:len(sc.Relations)-1]).mustFind(sql.Reference(name))
		b := sc.among([]*Relation{right}).mustFind(sql.Reference(name))
		right.merged = append(right.merged, b.Column)
		sc.UseAsKeys(a.Column, b.Column)
		c := &sql.Binary{Pos: name.Pos, Op: "=", X: sc.refer(name, a).Expr, Y: sc.refer(name, b).Expr}
		if i == len(using)-1 {
			c.Op = ">="
			order = []sql.Order{{Expr: c.Y, Descending: true, NullsFirst: true}}
		}
		where = sql.And(where, c)
	}
	return where, order
}

// asOfOn returns the conditions of ON, and the order in which its inequality has the nearest row first.
func (sc *Scope) asOfOn(j *sql.Join, right *Relation) (where sql.Expr, order []sql.Order) {
	conditions := sql.Conjuncts(j.On)
	for _, written := range conditions {
		e := sc.condition(written)
		where = sql.And(where, e)
		limits := func(other sql.Expr) bool { return sc.limitsDistance(written, other, right) }
		if sc.sidesOf(written, right) != [2]bool{true, true} || slices.ContainsFunc(conditions, limits) {
			continue
		}
		c, ok := written.(*sql.Binary)
		translated, keepsShape := e.(*sql.Binary)
		if !ok || !keepsShape || sql.Mirrored[c.Op] == "" || (c.Op != "=" && order != nil) {
			refuse(written, asOfCondition+"; other conditions in WHERE", "this condition of ASOF JOIN is not supported")
		}
		x, y := sc.sidesOf(c.X, right), sc.sidesOf(c.Y, right)
		if x[0] == x[1] || y[0] == y[1] {
			refuse(written, "the columns of one side in each operand", "this condition of ASOF JOIN is not supported")
		}
		by, op := translated.X, translated.Op
		if y[1] {
			by, op = translated.Y, sql.Mirrored[op]
		}
		if op != "=" {
			order = []sql.Order{{Expr: by, Descending: op[0] == '<', NullsFirst: op[0] == '<'}}
		}
	}
	if order == nil {
		refuse(j, asOfCondition, "ASOF JOIN has no inequality")
	}
	return where, order
}

// limitsDistance reports whether a condition says how far the nearest row by another may be, as b.ts > a.ts - INTERVAL '1' HOUR does
// beside b.ts <= a.ts.
func (sc *Scope) limitsDistance(condition, other sql.Expr, right *Relation) bool {
	limit, nearest := sc.rightFirst(condition, right), sc.rightFirst(other, right)
	if limit == nil || nearest == nil || limit.Op[0] == nearest.Op[0] || !sql.Equal(limit.X, nearest.X) {
		return false
	}
	moved, ok := limit.Y.(*sql.Binary)
	return ok && (moved.Op == "+" || moved.Op == "-") && sql.Equal(moved.X, nearest.Y)
}

// rightFirst returns an inequality between the sides of a join with the right side's operand first, and nil for other conditions.
func (sc *Scope) rightFirst(e sql.Expr, right *Relation) *sql.Binary {
	c, ok := e.(*sql.Binary)
	if !ok || sql.Mirrored[c.Op] == "" || c.Op == "=" {
		return nil
	}
	onlyLeft, onlyRight := [2]bool{true, false}, [2]bool{false, true}
	switch x, y := sc.sidesOf(c.X, right), sc.sidesOf(c.Y, right); {
	case x == onlyRight && y == onlyLeft:
		return c
	case x == onlyLeft && y == onlyRight:
		return &sql.Binary{Pos: c.Pos, Op: sql.Mirrored[c.Op], X: c.Y, Y: c.X}
	}
	return nil
}

// sidesOf reports whether an expression names the left side of a join, and whether it names the right one.
func (sc *Scope) sidesOf(e sql.Expr, right *Relation) (names [2]bool) {
	sql.Walk(e, func(e sql.Expr) bool {
		if name, ok := e.(*sql.Column); ok {
			m, found := sc.lookUp(name)
			isRight := m.of == right || (!found && len(name.Path) > 1 && name.Path[0].Text == right.name) // only the planner knows metadata
			names = [2]bool{names[0] || !isRight, names[1] || isRight}
		}
		return true
	})
	return names
}
