package sql

import (
	"cmp"
	"slices"
)

// This file has what the planners of jobs and of reads both ask of a tree.

// And returns a AND b. Either may be nil.
func And(a, b Expr) Expr {
	if a == nil || b == nil {
		return cmp.Or(a, b)
	}
	return &Binary{Pos: b.Place(), Op: "AND", X: a, Y: b}
}

// Conjuncts returns the conditions that AND joins. e may be nil.
func Conjuncts(e Expr) (list []Expr) {
	Walk(e, func(e Expr) bool {
		if and, ok := e.(*Binary); ok && and.Op == "AND" {
			return true
		}
		list = append(list, e)
		return false
	})
	return list
}

// MayLack reports whether a join of some type has rows without one of its sides, of which the left is 0.
func MayLack(typ string, side int) bool {
	return typ == "full" || (typ == "right" && side == 0) || (typ == "left" && side == 1)
}

// Mirrored has the operator of each comparison whose operands change places.
var Mirrored = map[string]string{"=": "=", "<": ">", "<=": ">=", ">": "<", ">=": "<="}

// HasOver reports whether an expression is a call with OVER.
func HasOver(e Expr) bool {
	call, ok := e.(*Call)
	return ok && call.Over != nil
}

// Anonymous is PostgreSQL's name for a column that has none.
const Anonymous = "?column?"

// NameAt returns a name that is spelled exactly so, at the place of a node.
func NameAt(at Node, text string) Name { return Name{Pos: at.Place(), Text: text, Written: text} }

// Reference returns the expression that consists of some names, joined by dots.
func Reference(path ...Name) *Column { return &Column{Pos: path[0].Pos, Path: path} }

// IsCall reports whether an expression is a call of one of some functions.
func IsCall(e Expr, names ...string) bool {
	c, ok := e.(*Call)
	return ok && slices.Contains(names, c.Name)
}

// HasPart reports whether an expression, or any part of it, matches.
func HasPart(whole Expr, matches func(Expr) bool) (found bool) {
	Walk(whole, func(e Expr) bool {
		found = found || matches(e)
		return !found
	})
	return found
}

// SelectsOver reports whether an item of a query has a call with OVER.
func (s *Select) SelectsOver() bool {
	return slices.ContainsFunc(s.Items, func(item Item) bool { return HasPart(item.Expr, HasOver) })
}
