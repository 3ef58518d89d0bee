package sql

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/internal/lists"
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

// WholeNumber returns the value of an integer of 32 bits that is written out.
func WholeNumber(e Expr) (int64, bool) {
	l, ok := e.(*Literal)
	if !ok || l.Kind != Number {
		return 0, false
	}
	n, err := strconv.ParseInt(l.Text, 10, 32)
	return n, err == nil
}

// Conjunction joins conditions by AND. It returns nil for none.
func Conjunction(list []Expr) (all Expr) {
	for _, e := range list {
		all = And(all, e)
	}
	return all
}

// Equality returns the operands of x = y.
func Equality(e Expr) (x, y Expr, ok bool) {
	if b, ok := e.(*Binary); ok && b.Op == "=" {
		return b.X, b.Y, true
	}
	return nil, nil, false
}

// FirstPart returns the first part of an expression that matches, or nil.
func FirstPart(e Expr, matches func(Expr) bool) (found Expr) {
	Walk(e, func(part Expr) bool {
		if found == nil && matches(part) {
			found = part
		}
		return found == nil
	})
	return found
}

// IndexOf returns the position of the first expression in a list that is Equal to e, or -1.
func IndexOf(list []Expr, e Expr) int {
	return slices.IndexFunc(list, func(other Expr) bool { return Equal(other, e) })
}

// Expressions returns those of some items.
func Expressions(items []Item) []Expr {
	return lists.Map(items, func(item Item) Expr { return item.Expr })
}

// CallAt returns a call at the place of a node.
func CallAt(at Node, name string, args ...Expr) *Call {
	return &Call{Pos: at.Place(), Name: name, Args: args}
}

// Infix returns x op y, at the place of x.
func Infix(x Expr, op string, y Expr) Expr { return &Binary{Pos: x.Place(), Op: op, X: x, Y: y} }

// IsNotNull returns e IS NOT NULL.
func IsNotNull(e Expr) Expr {
	return &Unary{Pos: e.Place(), Op: "NOT", X: &Unary{Pos: e.Place(), Op: "IS NULL", X: e}}
}

// Whole returns an integer at the place of a node.
func Whole(at Node, n int64) Expr {
	return &Literal{Pos: at.Place(), Kind: Number, Text: strconv.FormatInt(n, 10)}
}

// True returns that constant at the place of a node.
func True(at Node) Expr { return &Literal{Pos: at.Place(), Kind: Bool, Text: "true"} }
