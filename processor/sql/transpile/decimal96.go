package transpile

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/processor/sql"
)

// This file has RisingWave's decimals, which have 96 bits.

var operators96 = map[string]string{"+": "add96($1, $2)", "-": "add96($1, -($2::numeric))", "*": "multiply96($1, $2)", "/": "divide96($1, $2)"}

func (w *rewriting) has96Bits(t Type) bool { return t.kind == decimal && w.followsRisingWave() }

// asDecimal keeps a number in quotes from being read as a float.
func asDecimal(x Typed) Typed {
	if x.Type.kind == text {
		return around(x, numericType, "$1::numeric")
	}
	return x
}

// toDecimal96 casts a float or a text.
func toDecimal96(x Typed) Typed {
	switch {
	case x.Type.isReal():
		return around(x, numericType, "decimal96($1, 32)")
	case x.Type.IsFloat():
		return around(x, numericType, "decimal96($1::double)")
	}
	return around(x, numericType, "decimal96($1::numeric)")
}

// postgresMoment rewrites an average, a variance or a standard deviation. RisingWave computes them from sums.
func postgresMoment(w *rewriting, c *sql.Call, args []Typed) Typed {
	x := args[0]
	switch {
	case x.Type.kind == float:
		return with(c, doubleType, x)
	case !w.followsRisingWave():
		return with(c, numericType, x)
	}
	sum := renamed(c, "sum", numericType, x)
	count := renamed(c, "count", bigintType, x)
	if c.Name == "avg" {
		return fill(c, numericType, "divide96($1, $2)", sum, count)
	}
	if x.Type.kind == integer && x.Type.size < 64 {
		w.note(c, strings.ToUpper(c.Name)+": a square that overflows by null, as in RisingWave. "+
			"So an INT beyond 46340, or a SMALLINT beyond 181, makes the result wrong: cast the argument with ::numeric")
	}
	if x.Type.isBigint() && w.keepsRecords() {
		w.note(c, strings.ToUpper(c.Name)+": a square that overflows by null, as in RisingWave. "+
			"So a BIGINT beyond 3037000499 makes the result wrong: cast the argument with ::numeric")
	}
	squares := renamed(c, "sum", numericType, operator("*")(w, c, []Typed{x, x}))
	freedom := around(count, bigintType, "nullif($1, 0)")
	if !strings.HasSuffix(c.Name, "_pop") {
		freedom = around(count, bigintType, "nullif(greatest($1 - 1, 0), 0)")
	}
	variance := fill(c, numericType, "divide96(greatest(add96($1, -divide96(multiply96($2, $2), $3)), 0), $4)", squares, sum, count, freedom)
	if strings.HasPrefix(c.Name, "stddev") {
		return around(variance, numericType, "sqrt96($1)")
	}
	return variance
}

// takesDecimals reports whether RisingWave would compute a root, a power or a logarithm of some operands as a decimal.
func (w *rewriting) takesDecimals(args ...Typed) bool {
	return slices.ContainsFunc(args, func(x Typed) bool { return w.has96Bits(x.Type) }) && !slices.ContainsFunc(args, func(x Typed) bool { return x.Type.IsFloat() })
}

// postgresPower rewrites such a function. Of decimals, RisingWave approximates most by series of its own.
func postgresPower(w *rewriting, c *sql.Call, args []Typed) Typed {
	switch exponent, _ := counted(args[len(args)-1]); {
	case !w.takesDecimals(args...):
		return w.ifDefined(with(c, doubleType, args...), args...)
	case c.Name == "sqrt":
		return w.ifDefined(renamed(c, "sqrt96", numericType, args...), args...)
	case exponent == 2:
		return fill(c, numericType, "multiply96($1, $1)", args[0])
	}
	return w.refuse(c, "a cast of it to DOUBLE", "%s of a decimal", c.Name)
}
