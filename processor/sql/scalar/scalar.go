// Package scalar types the expressions of SQL as PostgreSQL does, and translates them into the expressions of a job file with `nulls: sql`.
// The package is pure.
package scalar

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
)

// Scope is asked first about every node, and answers for columns, parameters, aggregates and what is grouped by. want is what the
// context suggests.
type Scope func(e sql.Expr, want Type) (x Expr, ok bool, err error)

// maxParts bounds the nodes that are translated for one expression, beside the constants in its lists.
const maxParts = 2000

// Translate translates an expression. A constant without a type of its own takes the type want; anything else keeps its type. Errors
// are *sql.Error, or those of the scope.
func Translate(e sql.Expr, want Type, s Scope) (Expr, error) {
	t := &translator{scope: s}
	x := t.expr(e, want)
	return x, t.err
}

// Common returns the type that holds the values of some expressions, as for a column of UNION. what names their place in messages.
func Common(list []sql.Expr, s Scope, what string) (Type, error) {
	t := &translator{scope: s}
	_, typ := t.alike(list, Type{}, what)
	if typ.Kind == Unknown {
		typ.Kind = Text
	}
	return typ, t.err
}

// TranslateAs translates an expression, and gives it the type that it has in Common with others.
func TranslateAs(e sql.Expr, typ Type, s Scope) (Expr, error) {
	x, err := Translate(e, typ, s)
	return convert(x, typ).As(typ), err
}

// translator keeps the first error. After it, all that is translated is null.
type translator struct {
	scope  Scope
	reader *Reader // nil in a job, unless inView
	inView bool    // the present expression is of a view that has a time zone
	err    error
	parts  int // translated so far; BETWEEN and CASE x WHEN have their operand several times
	listed int // bytes of the constants in lists
}

func (t *translator) fail(at sql.Node, code sql.Code, expected, format string, args ...any) Expr {
	if t.err == nil {
		t.err = sql.Errorf(at, code, expected, format, args...)
	}
	return Null
}

func (t *translator) expr(e sql.Expr, want Type) Expr {
	if t.err != nil {
		return Null
	}
	if zone := e.Place().Zone; zone != "" || t.inView {
		defer t.enterZone(zone)()
	}
	x := Null
	t.parts++
	if t.parts <= maxParts {
		x = t.node(e, want)
	}
	if t.parts > maxParts || x.root.size > expr.MaxLongBytes+t.listed {
		return t.fail(e, sql.TooComplex, fmt.Sprintf("at most %d operators and operands, and %d bytes once views and functions are written out; the constants after IN don't count",
			maxParts, expr.MaxLongBytes),
			"the expression is too large")
	}
	return x.placed(e.Place())
}

func (t *translator) node(e sql.Expr, want Type) Expr {
	switch x, ok, err := t.scope(e, want); {
	case err != nil:
		t.err = err
		return Null
	case ok:
		return x
	}
	if x, ok := t.inSession(e, want); ok {
		return x
	}
	switch e := e.(type) {
	case translated:
		return e.x
	case *sql.Literal:
		return t.literal(e, want)
	case *sql.Unary:
		return t.unary(e, want)
	case *sql.Binary:
		return t.binary(e)
	case *sql.In:
		return t.in(e)
	case *sql.Case:
		return t.choice(e, want)
	case *sql.Cast:
		return t.cast(e)
	case *sql.Index:
		return t.index(e)
	case *sql.Call:
		return t.call(e)
	case *sql.Interval:
		return t.interval(e)
	case *sql.Column:
		return t.fail(e, sql.UnknownColumn, "", "column %q does not exist", e.Path[len(e.Path)-1].Text)
	case *sql.Quantified:
		return t.fail(e, sql.Unsupported, "it in SELECT, WHERE or HAVING", "a subquery can't be used here")
	case *sql.Param:
		return t.fail(e, sql.Unsupported, "a constant", "there is no parameter $%d", e.Number)
	}
	return t.fail(e, sql.Syntax, "a column or an expression", "* is not allowed here")
}

// typed translates what must be of one kind. what names its place in messages.
func (t *translator) typed(e sql.Expr, kind Kind, what string) Expr {
	return t.require(e, t.expr(e, Type{Kind: kind}), kind, what)
}

// require is typed for an expression whose translation is x.
func (t *translator) require(e sql.Node, x Expr, kind Kind, what string) Expr {
	if kind == Text {
		t.refuseBytes(e, x, what)
	}
	switch has := x.Type.Base(); {
	case kind == Timestamptz && has == Any:
		return convert(x, Type{Kind: Timestamptz})
	case has == kind, has == Any, has == Unknown, kind == Float && has.IsNumber():
		return x
	case kind == Float:
		return t.fail(e, sql.WrongType, sql.CastOrOther, "%s must be a number, not %s", what, x.Type)
	}
	return t.fail(e, sql.WrongType, sql.CastOrOther, "%s must be %s, not %s", what, Type{Kind: kind}, x.Type)
}

// alike translates expressions that must have a type in common, and returns that too. Constants and parameters take it from the
// others, or else from want. what names their place in messages.
func (t *translator) alike(list []sql.Expr, want Type, what string) ([]Expr, Type) {
	out, all, clash := t.together(list, want, what)
	t.err = cmp.Or(t.err, clash)
	return out, all
}

// together is alike, and leaves it to the caller whether types that clash are an error.
func (t *translator) together(list []sql.Expr, want Type, what string) (out []Expr, all Type, clash error) {
	out = make([]Expr, len(list))
	for _, adapts := range []bool{false, true} {
		for i, e := range list {
			if isUntyped(e) != adapts {
				continue
			}
			if all.Kind != Unknown {
				want = all
			}
			out[i] = t.expr(e, want)
			if adapts && out[i].Type.IsTime() {
				out[i].Type.Kind = Timestamptz
				if want.IsLocal() {
					out[i].Type.Kind = want.Kind
				}
			}
			both, ok := common(all, out[i].Type)
			if !ok && clash == nil {
				clash = mismatch(e, what, all, out[i].Type, i == 0)
			}
			all = both
		}
	}
	for i := 0; i < len(out) && clash == nil; i++ {
		out[i] = t.reader.meet(out[i], all)
	}
	return out, all, clash
}

// mismatch returns the error for an expression whose type does not fit that of the others. what is an operator, or names their place.
func mismatch(at sql.Node, what string, others, own Type, isFirst bool) error {
	const expected = "a CAST of one of them"
	if isFirst {
		others, own = own, others
	}
	if strings.Trim(what, "+-*/%^<=>") == "" {
		return sql.Errorf(at, sql.WrongType, expected, "operator does not exist: %s %s %s", others, what, own)
	}
	return sql.Errorf(at, sql.WrongType, expected, "%s types %s and %s cannot be matched", what, others, own)
}

// either is alike for expressions of which one is the result, so that each must have exactly the common type.
func (t *translator) either(list []sql.Expr, want Type, what string) ([]Expr, Type) {
	out, all := t.alike(list, want, what)
	for i := range out {
		out[i] = convert(out[i], all)
	}
	return out, all
}

// isUntyped reports whether an expression takes its type from its context.
func isUntyped(e sql.Expr) bool {
	switch e := e.(type) {
	case *sql.Param:
		return true
	case *sql.Literal:
		return e.Kind == sql.String || e.Kind == sql.Null
	}
	return false
}

func isLiteral(e sql.Expr) bool {
	_, ok := e.(*sql.Literal)
	return ok
}

// choice translates CASE.
func (t *translator) choice(e *sql.Case, want Type) Expr {
	conditions := make([]Expr, len(e.When))
	for i, when := range e.When {
		conditions[i] = t.typed(when, Bool, "the condition of WHEN")
	}
	otherwise := e.Else
	if otherwise == nil {
		otherwise = &sql.Literal{Pos: e.Pos, Kind: sql.Null}
	}
	results, typ := t.either(append(e.Then[:len(e.Then):len(e.Then)], otherwise), want, "CASE")
	x := results[len(conditions)]
	for i, condition := range slices.Backward(conditions) {
		x = Choice(condition, results[i], x, typ)
	}
	return x
}

// index translates x[n], which counts from 1.
func (t *translator) index(e *sql.Index) Expr {
	list := t.expr(e.X, Type{Kind: List})
	if list.Type.IsJSON() && !e.Dot {
		return t.jsonOperator(&sql.Binary{Pos: e.Pos, Op: "->", X: translated{e.X.Place(), list}, Y: e.At})
	}
	list = t.require(e.X, list, List, "what is indexed")
	if e.Dot || list.Type.Nested != nil {
		return t.part(e, list)
	}
	at := t.typed(e.At, Int, "the index")
	if n, ok := integer(at); (!ok && t.reader == nil) || (ok && n < 1) {
		return t.fail(e.At, sql.Unsupported, "a constant from 1", "this index is not supported")
	}
	return item(list, fromZero(at))
}
