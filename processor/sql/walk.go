package sql

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
)

// label returns what tells a node from others with the same parts.
func label(e Expr) any {
	switch e := e.(type) {
	case *Literal:
		return Literal{Kind: e.Kind, Text: e.Text}
	case *Interval:
		return Interval{Months: e.Months, Millis: e.Millis}
	case *Column:
		return fmt.Sprintf("column %q", lists.Map(e.Path, func(n Name) string { return n.Text }))
	case *Ref:
		return Ref{To: e.To}
	case *Star:
		return Star{Of: Name{Text: e.Of.Text}}
	case *Param:
		return e.Number
	case *Unary:
		return e.Op
	case *Binary:
		return e.Op
	case *In:
		return "in"
	case *Subquery:
		return e.Query
	case *Quantified:
		return Quantified{Op: e.Op, All: e.All}
	case *Case:
		return "case"
	case *Cast:
		return fmt.Sprint("cast ", e.Try, e.To)
	case *Index:
		return "index"
	case *Call:
		order := lists.Map(e.OrderBy, func(o Order) [2]bool { return [2]bool{o.Descending, o.NullsFirst} })
		return fmt.Sprint("call ", e.Name, e.Distinct, order)
	}
	return nil
}

// parts returns the operands of a node. One that is left out is nil.
func parts(e Expr) []Expr {
	switch e := e.(type) {
	case *Unary:
		return []Expr{e.X}
	case *Binary:
		return []Expr{e.X, e.Y}
	case *In:
		return append([]Expr{e.X}, e.List...)
	case *Subquery:
		return []Expr{e.In}
	case *Quantified:
		return []Expr{e.X, e.Of}
	case *Case:
		return slices.Concat(e.When, e.Then, []Expr{e.Else})
	case *Cast:
		return []Expr{e.X}
	case *Index:
		return []Expr{e.X, e.At}
	case *Call:
		return slices.Concat(e.Args, lists.Map(e.OrderBy, func(o Order) Expr { return o.Expr }), []Expr{e.Filter})
	}
	return nil
}

// Equal reports whether two expressions are the same but for their places.
func Equal(a, b Expr) bool {
	return label(a) == label(b) && !inOtherZones(a, b) && slices.EqualFunc(parts(a), parts(b), Equal)
}

// Walk calls visit with e and all its parts, except those of a node for which it returns false. It skips a nil e.
func Walk(e Expr, visit func(Expr) bool) {
	if e == nil || !visit(e) {
		return
	}
	for _, part := range parts(e) {
		Walk(part, visit)
	}
}

// Rewrite returns a copy of e in which each part is what replace returns for it. Where that is nil, it goes on with the part's own parts.
func Rewrite(e Expr, replace func(Expr) Expr) Expr {
	if e == nil {
		return nil
	}
	if other := replace(e); other != nil {
		return other
	}
	one := func(e Expr) Expr { return Rewrite(e, replace) }
	switch e := e.(type) {
	case *Unary:
		return &Unary{e.Pos, e.Op, one(e.X)}
	case *Binary:
		return &Binary{e.Pos, e.Op, one(e.X), one(e.Y)}
	case *In:
		return &In{e.Pos, one(e.X), lists.Map(e.List, one)}
	case *Subquery:
		return &Subquery{e.Pos, e.Exists, one(e.In), e.Query, e.Array, e.Plan}
	case *Quantified:
		return &Quantified{e.Pos, e.Op, e.All, one(e.X), one(e.Of)}
	case *Case:
		return &Case{e.Pos, lists.Map(e.When, one), lists.Map(e.Then, one), one(e.Else)}
	case *Cast:
		return &Cast{e.Pos, one(e.X), e.To, e.Try}
	case *Index:
		return &Index{e.Pos, one(e.X), one(e.At), e.Dot}
	case *Call:
		c := *e
		c.Args, c.Filter, c.OrderBy = lists.Map(e.Args, one), one(e.Filter), slices.Clone(e.OrderBy)
		for i := range c.OrderBy {
			c.OrderBy[i].Expr = one(c.OrderBy[i].Expr)
		}
		return &c
	}
	return e
}
