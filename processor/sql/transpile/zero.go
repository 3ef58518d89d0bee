package transpile

import (
	"maps"
	"slices"

	"github.com/watershed-db/watershed/processor/sql"
)

// The engines have -0, and Watershed has not. As a number it equals 0, so most jobs can't tell. One that can is translated a second time, with
// checks where a -0 that would show begins. A sum or a text takes the check off its operand, since it can tell the sign from that.

// Zeros says where a -0 may come from. It is never changed.
type Zeros struct {
	Written  bool                 // a field, or a text that is cast
	computed map[sql.Pos]sql.Expr // operators and calls of the script, unqualified
}

// Any reports whether there may be a -0.
func (z Zeros) Any() bool { return z.Written || z.computed != nil }

// Includes reports whether z has all origins of other.
func (z Zeros) Includes(other Zeros) bool {
	for at := range other.computed {
		if z.computed[at] == nil {
			return false
		}
	}
	return z.Written || !other.Written
}

// With returns the origins of both.
func (z Zeros) With(other Zeros) Zeros {
	switch {
	case !z.Any():
		return other
	case z.Includes(other):
		return z
	}
	both := Zeros{Written: z.Written || other.Written, computed: map[sql.Pos]sql.Expr{}}
	maps.Copy(both.computed, z.computed)
	maps.Copy(both.computed, other.computed)
	return both
}

// has reports whether a node is an origin, or is written like one: an item of SELECT must stay equal to its key in GROUP BY.
func (z Zeros) has(e sql.Expr) bool {
	plain := unqualified(e)
	for at, origin := range z.computed {
		if at == e.Place() || sql.Equal(origin, plain) {
			return true
		}
	}
	return false
}

// unqualified returns an expression with only the last name of each column.
func unqualified(e sql.Expr) sql.Expr {
	return sql.Rewrite(e, func(part sql.Expr) sql.Expr {
		if c, ok := part.(*sql.Column); ok {
			return &sql.Column{Pos: c.Pos, Path: c.Path[len(c.Path)-1:]}
		}
		return nil
	})
}

// Zeros returns where a -0 in a value of the type may come from.
func (t Type) Zeros() Zeros {
	zeros := t.zeros
	for _, part := range t.parts {
		zeros = zeros.With(part.Zeros())
	}
	return zeros
}

func (t Type) hasFloats() bool { return t.IsFloat() || t.HasPart(Type.IsFloat) }

// WithZerosOf returns the type that a value of another one has when it is assigned.
func (t Type) WithZerosOf(from Type) Type {
	if t.hasFloats() && (from.IsNumber() || from.isNested()) {
		t.zeros = from.Zeros()
	}
	return t
}

// part returns the type of a part, with the zeros that are known only of the whole.
func (t Type) part(i int) Type {
	part := t.parts[i]
	if part.hasFloats() {
		part.zeros = part.zeros.With(t.zeros)
	}
	return part
}

// ShowsSign notes that rows depend on the sign of a zero of the type.
func (r Rewriter) ShowsSign(t Type) {
	if r.NoteSign != nil {
		r.NoteSign(t.Zeros())
	}
}

// UseAsKey notes that rows are grouped or joined by values of a type. Flink goes by their bytes.
func (r Rewriter) UseAsKey(t Type) {
	if r.Engine == Flink {
		r.ShowsSign(t)
	}
}

// zerosOf returns the Zeros of a float that a node computes from some operands.
func (w *rewriting) zerosOf(e sql.Expr, operands []Type) (zeros Zeros) {
	for _, t := range operands {
		zeros = zeros.With(t.Zeros())
		if _, isCast := e.(*sql.Cast); isCast && (t.kind == text || t.kind == jsonb) {
			zeros.Written = true
		}
	}
	isOrigin := false
	switch e := e.(type) {
	case *sql.Unary:
		isOrigin = e.Op == "-"
	case *sql.Binary:
		// A difference is -0 only if its left is, and a sum only if both sides are.
		if e.Op == "+" && len(operands[1].zeros.computed) < len(operands[0].zeros.computed) {
			return operands[1].zeros
		}
		if e.Op == "+" || e.Op == "-" {
			return operands[0].zeros
		}
		isOrigin = mayTurnZero(e.Op, e.X, e.Y)
	case *sql.Call:
		if slices.Contains(neverMinusZero[w.Engine], e.Name) {
			return Zeros{}
		}
		isOrigin = w.zeroHasMinusIf(e) != ""
	}
	if isOrigin {
		return zeros.With(Zeros{computed: map[sql.Pos]sql.Expr{e.Place(): unqualified(e)}})
	}
	return zeros
}

// neverMinusZero has the functions that drop the sign of a zero. RisingWave's sum begins with 0, and Flink's with its first value.
var neverMinusZero = map[Engine][]string{
	Flink:      {"abs", "exp", "avg", "round", "truncate"},
	RisingWave: {"abs", "exp", "avg", "sum"},
}

// mayTurnZero reports whether an operator may give -0 for other operands than that.
func mayTurnZero(op string, operands ...sql.Expr) bool {
	return (op == "*" || op == "/") && !slices.ContainsFunc(operands, isAboveZero)
}

// zeroHasMinusIf returns for which first argument a function's zero is -0, or "".
func (w *rewriting) zeroHasMinusIf(c *sql.Call) string {
	switch {
	case c.Name == "ceil", c.Name == "ceiling", w.Engine == RisingWave && (c.Name == "round" || c.Name == "trunc"):
		return "$1 < 0"
	case c.Name == "log" && len(c.Args) == 2:
		return "$1 < 1"
	}
	return ""
}

// floatArithmetic rewrites an operator between floats.
func (w *rewriting) floatArithmetic(e *sql.Binary, t Type, x, y Typed) Typed {
	switch {
	case !mayTurnZero(e.Op, x.Expr, y.Expr) || !w.Checks.has(e):
		return infix(e, t, x, y)
	case e.Op == "*":
		return fill(e, t, "checked_product($1, $2)", x, y)
	}
	return fill(e, t, "checked_quotient($1, $2)", x, y)
}

// unlessMinusZero returns a float that fails if it is zero while a condition holds.
func unlessMinusZero(x, hasMinus Typed) Typed {
	return fill(x.Expr, x.Type, "checked_product($1, CASE WHEN $1 = 0 AND $2 THEN -1 ELSE 1 END)", x, hasMinus)
}

// checkedCall checks what a function gives.
func (w *rewriting) checkedCall(c *sql.Call, x Typed, args []Typed) Typed {
	if condition := w.zeroHasMinusIf(c); condition != "" && x.Type.IsFloat() && w.Checks.has(c) {
		return unlessMinusZero(x, fill(c, booleanType, condition, args[0]))
	}
	return x
}

// checkedReading checks what a cast has made of a value.
func (w *rewriting) checkedReading(x, of Typed) Typed {
	if x.Type.IsFloat() && of.Type.kind == text && w.Checks.Written {
		return unlessMinusZero(x, around(of, booleanType, `$1 ~ '^\s*-'`))
	}
	return x
}

var checkedOperators = map[string]string{"checked_product": "$1 * $2", "checked_quotient": "$1 / $2"}

// unchecked takes the check off a float, if it has one, and returns the condition under which it is -0.
func unchecked(x Typed) (plain, isMinusZero Typed, ok bool) {
	c, ok := x.Expr.(*sql.Call)
	if !ok || checkedOperators[c.Name] == "" {
		return x, Typed{}, false
	}
	a := Typed{Expr: c.Args[0]}
	b := Typed{Expr: c.Args[1]}
	plain = fill(c, x.Type, checkedOperators[c.Name], a, b)
	return plain, fill(c, booleanType, "$1 = 0 AND ($2 < 0) <> ($3 < 0)", plain, a, b), true
}

// checkedSum moves the check from the values of Flink's SUM to its result, which is -0 only if all of them are.
func checkedSum(c *sql.Call, x Typed) (_ Typed, ok bool) {
	plain, isMinusZero, ok := unchecked(x)
	if !ok || c.Name != "sum" || c.Over != nil || c.Distinct {
		return x, false
	}
	return unlessMinusZero(with(c, x.Type, plain), renamed(c, "bool_and", booleanType, isMinusZero)), true
}

// floatText prints a float by an expression of $1, and -0 as minusZero. What may be a key of GROUP BY keeps its check, since its
// operands can't be read there.
func (w *rewriting) floatText(x Typed, format, minusZero string) Typed {
	w.ShowsSign(x.Type)
	plain, isMinusZero, ok := unchecked(x)
	if !ok || w.MayBeKey == nil || w.MayBeKey(x.Expr) {
		return fill(x.Expr, textType, format, w.narrowed(x))
	}
	return fill(x.Expr, textType, "CASE WHEN $2 THEN $3 ELSE "+format+" END", w.narrowed(plain), isMinusZero, quoted(x.Expr, minusZero))
}
