package sql

import "github.com/watershed-db/watershed/internal/lists"

// maxCompared bounds the items of rows that are compared one by one.
const maxCompared = 16

// ItemsOf returns the items of (a, b), and nil for other expressions.
func ItemsOf(e Expr) []Expr {
	if c, ok := e.(*Call); ok && c.Name == "row" {
		return c.Args
	}
	return nil
}

// Itemwise returns a comparison of rows, such as (a, b) < (1, 2) or (a, b) IN ((1, 2)), as one of their items. It returns nil for all else.
func Itemwise(e Expr) Expr {
	switch e := e.(type) {
	case *Binary:
		x, y := ItemsOf(e.X), ItemsOf(e.Y)
		if x != nil && len(x) == len(y) && len(x) <= maxCompared && (Mirrored[e.Op] != "" || e.Op == "<>") {
			return compareItems(e.Pos, e.Op, x, y)
		}
	case *In:
		x := ItemsOf(e.X)
		if x == nil || len(x) > maxCompared || !lists.All(e.List, func(y Expr) bool { return len(ItemsOf(y)) == len(x) }) {
			return nil
		}
		either := compareItems(e.Pos, "=", x, ItemsOf(e.List[0]))
		for _, y := range e.List[1:] {
			either = &Binary{Pos: e.Pos, Op: "OR", X: either, Y: compareItems(e.Pos, "=", x, ItemsOf(y))}
		}
		return either
	}
	return nil
}

func compareItems(at Pos, op string, x, y []Expr) Expr {
	first := func(op string) Expr { return &Binary{Pos: at, Op: op, X: x[0], Y: y[0]} }
	if len(x) == 1 {
		return first(op)
	}
	rest := compareItems(at, op, x[1:], y[1:])
	switch op {
	case "=":
		return And(first(op), rest)
	case "<>":
		return &Binary{Pos: at, Op: "OR", X: first(op), Y: rest}
	}
	// The first items have a condition of their own, by which a join can seek.
	return And(first(op[:1]+"="), &Binary{Pos: at, Op: "OR", X: first(op[:1]), Y: rest})
}
