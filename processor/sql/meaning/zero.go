package meaning

import (
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/processor/sql"
)

// The engines have -0, and Watershed has not. As a number it equals 0, so most jobs can't tell. One that can is translated a second time, with
// checks wherever a -0 may begin.

// Zeros says where a -0 may come from. Each includes those before it.
type Zeros uint8

// The origins of -0.
const (
	NoZeros       Zeros = iota
	WrittenZeros        // a field, or a text that is cast
	ComputedZeros       // an operator or a function
)

// Zeros returns where a -0 in a value of the type may come from.
func (t Type) Zeros() Zeros {
	zeros := t.zeros
	for _, part := range t.parts {
		zeros = max(zeros, part.Zeros())
	}
	return zeros
}

// WithZerosOf returns the type that a value of another one has when it is assigned.
func (t Type) WithZerosOf(from Type) Type {
	if t.IsFloat() && from.IsNumber() {
		t.zeros = from.zeros
	}
	return t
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
		zeros = max(zeros, t.Zeros())
		if _, isCast := e.(*sql.Cast); isCast && (t.kind == text || t.kind == jsonb) {
			zeros = WrittenZeros
		}
	}
	switch e := e.(type) {
	case *sql.Unary:
		return ComputedZeros
	case *sql.Binary:
		if mayTurnZero(e.Op, e.X, e.Y) {
			return ComputedZeros
		}
	case *sql.Call:
		if e.Name == "abs" || (w.Engine == Flink && slices.Contains([]string{"round", "truncate", "avg"}, e.Name)) {
			return NoZeros
		}
		if w.zeroHasMinusIf(e) != "" {
			return ComputedZeros
		}
	}
	return zeros
}

// mayTurnZero reports whether an operator may give -0 for other operands than that.
func mayTurnZero(op string, operands ...sql.Expr) bool {
	return (op == "*" || op == "/") && !slices.ContainsFunc(operands, func(e sql.Expr) bool {
		l, ok := e.(*sql.Literal)
		if !ok {
			return false
		}
		f, _ := strconv.ParseFloat(l.Text, 64)
		return f > 0
	})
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
	case w.Checks < ComputedZeros || !mayTurnZero(e.Op, x.Expr, y.Expr):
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
	if condition := w.zeroHasMinusIf(c); condition != "" && x.Type.IsFloat() && w.Checks >= ComputedZeros {
		return unlessMinusZero(x, fill(c, booleanType, condition, args[0]))
	}
	return x
}

// checkedReading checks what a cast has made of a value.
func (w *rewriting) checkedReading(x, of Typed) Typed {
	if x.Type.IsFloat() && of.Type.kind == text && w.Checks >= WrittenZeros {
		return unlessMinusZero(x, around(of, booleanType, `$1 ~ '^\s*-'`))
	}
	return x
}
