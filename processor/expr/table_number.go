package expr

import (
	"math"

	"github.com/watershed-db/watershed/processor/decimal"
	"github.com/watershed-db/watershed/processor/expr/internal/elementary"
)

// numberFunctions are those of numbers.
var numberFunctions = []function{
	{
		name: "abs", usage: "abs(x)", takes: []Type{Number}, gives: Number, evaluate: fnAbs,
		doc: "the absolute value of x", sql: []string{"abs"},
	},
	{
		name: "ceil", usage: "ceil(x)", takes: []Type{Number}, gives: Number, evaluate: rounding(math.Ceil, 1),
		doc: "x rounded up to a whole number", sql: []string{"ceil", "ceiling"},
	},
	{
		name: "floor", usage: "floor(x)", takes: []Type{Number}, gives: Number, evaluate: rounding(math.Floor, -1),
		doc: "x rounded down to a whole number", sql: []string{"floor"},
	},
	{
		name: "sign", usage: "sign(x)", takes: []Type{Number}, gives: Number, numbers: Integers, evaluate: fnSign,
		doc: "-1 if x is negative, 0 if it is zero, and 1 if it is positive", sql: []string{"sign"},
	},
	{
		name: "sqrt", usage: "sqrt(x)", takes: []Type{Number}, gives: Number, numbers: Floats, evaluate: fnSqrt,
		doc: "the square root of x", sql: []string{"sqrt"},
	},
	{
		name: "round", usage: roundUsage,
		takes: []Type{Number, Integer}, optional: 1, gives: Number, evaluate: rounding(math.Round, 0), prepare: checkRound,
		doc: "x rounded to a number of decimal places, by default 0. `round(x, -2)` rounds to hundreds", sql: []string{"round"},
	},
	{
		name: "round_even", usage: "round_even(x), halves to even",
		takes: []Type{Number}, gives: Number, numbers: Floats, evaluate: fnRoundEven,
		doc:   "x rounded to the nearest whole number, as a float",
		inSQL: "`round(x)` of a float, unless that is an average of integers or a result of `extract`",
	},
	{
		name: "div", usage: "div(x, y), truncated towards zero",
		takes: []Type{Number, Number}, gives: Number, numbers: Integers, evaluate: fnDiv,
		doc: "integer division: `div(7, 2)` is 3", sql: []string{"div"}, inSQL: "`7 / 2`",
	},
	{
		name: decimalName, usage: decimalUsage,
		takes: []Type{Number | Text, Number}, gives: Number, numbers: Decimals, prepare: checkDecimal,
		doc:   "a number or a string converted to an [exact decimal](../guides/decimals.md) with the given scale (number of decimal places)",
		inSQL: "`x::numeric(12,2)`, or a literal such as `0.25`",
	},
	{
		name: numericName, usage: "numeric(x)", takes: []Type{Null | Number | Text}, gives: Number, evaluate: fnNumeric,
		doc: "a number or a string converted to an exact decimal that keeps all its decimal places", inSQL: "`x::numeric`",
	},
	{
		name: "mean", usage: "mean(sum, count)", takes: []Type{Number, Number}, gives: Number, evaluate: fnMean,
		doc:   "sum divided by count. The result is a float, or a decimal if its absolute value is 10¹⁵ or more",
		inSQL: "used by `avg` of `BIGINT`",
	},
	{
		name: "quotient", usage: "quotient(x, y)", takes: []Type{Number, Number}, gives: Number, evaluate: fnQuotient,
		doc:   "x divided by y, as a decimal with at least 16 significant digits, like the division of `numeric` in PostgreSQL",
		inSQL: "`x / y` of decimals",
	},
	{
		name: "min", usage: "min(x, y, ...) of numbers", takes: []Type{Number}, folds: true, gives: Number, evaluate: fnLeast(-1),
		doc: "the smallest argument, or null if any argument is null",
	},
	{
		name: "max", usage: "max(x, y, ...) of numbers", takes: []Type{Number}, folds: true, gives: Number, evaluate: fnLeast(1),
		doc: "the largest argument, or null if any argument is null",
	},
	{
		name: "int", usage: "int(x), truncated towards zero", takes: []Type{Number | Text}, gives: Number, numbers: Integers, evaluate: fnInt,
		doc: "a number or a string converted to an integer", inSQL: "`CAST(x AS BIGINT)`, which rounds instead",
	},
	{
		name: "float", usage: "float(x)", takes: []Type{Number | Text}, gives: Number, numbers: Floats, evaluate: fnFloat,
		doc: "a number or a string converted to a float", inSQL: "`CAST(x AS DOUBLE)`",
	},
	{
		name: "string", usage: "string(x)", takes: []Type{Bool | Number | Text}, gives: Text, evaluate: fnString,
		doc: "a number or a boolean converted to a string", inSQL: "`x::text`",
	},
	{
		name: "bool", usage: "bool(text)", takes: []Type{Text}, gives: Bool, evaluate: fnBool,
		doc: "a string such as `true`, `f`, `yes` or `0` converted to a boolean", inSQL: "`s::boolean`",
	},
	{
		name: "to_uuid", usage: "to_uuid(text)", takes: []Type{Text}, gives: Text, evaluate: fnToUUID,
		doc: "a UUID in lower case, with dashes", inSQL: "`s::uuid`",
	},
	{
		name: "to_inet", usage: "to_inet(text)", takes: []Type{Text}, gives: Text, evaluate: ofInet(inetText),
		doc: "an IP address as PostgreSQL prints it", inSQL: "`s::inet`",
	},
	{
		name: "inet_network", usage: "inet_network(text)", takes: []Type{Text}, gives: Text, evaluate: ofInet(inetNetwork),
		doc: "its network", inSQL: "`network`, `s::cidr`",
	},
	{
		name: "inet_bits", usage: "inet_bits(text)", takes: []Type{Text}, gives: Text, evaluate: ofInet(inetBits),
		doc: "its family, and its network's bits", inSQL: "used by `<<=`",
	},
	{
		name: "trunc", usage: "trunc(x, places)", takes: []Type{Number, Number}, gives: Number, prepare: prepareTrunc,
		doc: "x truncated (rounded towards zero) to a number of decimal places", inSQL: "`trunc(x)`, `trunc(x, 2)`",
	},
	{
		name: "divide", usage: "divide(x, y, places)",
		takes: []Type{Number, Number, Integer}, gives: Number, numbers: Decimals, prepare: prepareDivide,
		doc: "x divided by y, as a decimal that is rounded to the given number of decimal places", sql: []string{"divide"},
	},
	{
		name: "pow", usage: "pow(x, y)",
		takes: []Type{Number, Number}, gives: Number, numbers: Floats, evaluate: ofFloats(elementary.Pow),
		doc: "x raised to the power of y", sql: []string{"pow", "power"}, inSQL: "`x ^ y`",
	},
	{
		name: "exp", usage: "exp(x)",
		takes: []Type{Number}, gives: Number, numbers: Floats, evaluate: ofFloat(elementary.Exp),
		doc: "e raised to the power of x", sql: []string{"exp"},
	},
	{
		name: "cbrt", usage: "cbrt(x)",
		takes: []Type{Number}, gives: Number, numbers: Floats, evaluate: ofFloat(elementary.Cbrt),
		doc: "the cube root of x", sql: []string{"cbrt"},
	},
	{
		name: "ln", usage: "ln(x)", takes: []Type{Number}, gives: Number, numbers: Floats, evaluate: ofFloat(elementary.Ln),
		doc: "the natural logarithm of x", sql: []string{"ln"},
	},
	{
		name: "log10", usage: "log10(x)",
		takes: []Type{Number}, gives: Number, numbers: Floats, evaluate: ofFloat(elementary.Log10),
		doc: "the logarithm of x to base 10", sql: []string{"log10"}, inSQL: "`log(x)`",
	},
	{
		name: "log", usage: "log(base, x)",
		takes: []Type{Number, Number}, gives: Number, numbers: Floats, evaluate: ofFloats(elementary.Log),
		doc: "the logarithm of x to the given base", inSQL: "the same; `log2(x)`",
	},
	{
		name: "sin", usage: "sin(x)",
		takes: []Type{Number}, gives: Number, numbers: Floats, evaluate: ofFloat(elementary.Sin),
		doc: "the sine", sql: []string{"sin"}, inSQL: "see also `pi()`, `radians` and `degrees`",
	},
	{
		name: "cos", usage: "cos(x)",
		takes: []Type{Number}, gives: Number, numbers: Floats, evaluate: ofFloat(elementary.Cos),
		doc: "the cosine", sql: []string{"cos"},
	},
	{
		name: "tan", usage: "tan(x)",
		takes: []Type{Number}, gives: Number, numbers: Floats, evaluate: ofFloat(elementary.Tan),
		doc: "the tangent", sql: []string{"tan"}, inSQL: "see also `cot`",
	},
	{
		name: "asin", usage: "asin(x)",
		takes: []Type{Number}, gives: Number, numbers: Floats, evaluate: ofFloat(elementary.Asin),
		doc: "the inverse sine", sql: []string{"asin"},
	},
	{
		name: "acos", usage: "acos(x)",
		takes: []Type{Number}, gives: Number, numbers: Floats, evaluate: ofFloat(elementary.Acos),
		doc: "the inverse cosine", sql: []string{"acos"},
	},
	{
		name: "atan2", usage: "atan2(y, x)",
		takes: []Type{Number, Number}, gives: Number, numbers: Floats, evaluate: ofFloats(elementary.Atan2),
		doc: "the inverse tangent of y / x", sql: []string{"atan2"}, inSQL: "see also `atan`",
	},
	{
		name: "sinh", usage: "sinh(x)",
		takes: []Type{Number}, gives: Number, numbers: Floats, evaluate: ofFloat(elementary.Sinh),
		doc: "the hyperbolic sine", sql: []string{"sinh"},
	},
	{
		name: "cosh", usage: "cosh(x)",
		takes: []Type{Number}, gives: Number, numbers: Floats, evaluate: ofFloat(elementary.Cosh),
		doc: "the hyperbolic cosine", sql: []string{"cosh"},
	},
	{
		name: "tanh", usage: "tanh(x)",
		takes: []Type{Number}, gives: Number, numbers: Floats, evaluate: ofFloat(elementary.Tanh),
		doc: "the hyperbolic tangent", sql: []string{"tanh"},
	},
	{
		name: "bit_and", usage: "bit_and(x, y)", takes: []Type{Integer, Integer}, gives: Number, numbers: Integers, evaluate: bitwise(bitAnd),
		doc: "bitwise AND", inSQL: "`x & y`",
	},
	{
		name: "bit_or", usage: "bit_or(x, y)", takes: []Type{Integer, Integer}, gives: Number, numbers: Integers, evaluate: bitwise(bitOr),
		doc: "bitwise OR", inSQL: "`x \\| y`",
	},
	{
		name: "bit_xor", usage: "bit_xor(x, y)", takes: []Type{Integer, Integer}, gives: Number, numbers: Integers, evaluate: bitwise(bitXor),
		doc: "bitwise exclusive OR", inSQL: "`x # y`",
	},
	{
		name: "shift_left", usage: "shift_left(x, y)", takes: []Type{Integer, Integer}, gives: Number, numbers: Integers, evaluate: bitwise(shiftLeft),
		doc: "x shifted left by y bits", inSQL: "`x << y`",
	},
	{
		name: "shift_right", usage: "shift_right(x, y)", takes: []Type{Integer, Integer}, gives: Number, numbers: Integers, evaluate: bitwise(shiftRight),
		doc: "x shifted right by y bits", inSQL: "`x >> y`",
	},
	{
		name: "wrap", usage: "wrap(x, bits)",
		takes: []Type{Number, Integer}, gives: Number, numbers: Integers, prepare: prepareWrap,
		doc: "the integer part of x as a signed integer of the given width. On overflow it wraps around, as in Java: `wrap(128, 8)` is -128",
		sql: []string{"wrap"},
	},
	{
		name: "saturate", usage: "saturate(x, bits)",
		takes: []Type{Number, Integer}, gives: Number, numbers: Integers, prepare: prepareSaturate,
		doc: "the integer part of x, clamped to the range of a signed integer of the given width: `saturate(128, 8)` is 127",
		sql: []string{"saturate"},
	},
	{
		name: "float32", usage: "float32(x)",
		takes: []Type{Number}, gives: Number, numbers: Floats, evaluate: ofFloat(func(x float64) float64 { return float64(float32(x)) }),
		doc: "x rounded to single precision (`REAL`), with its exact value: `float32(0.1)` is 0.10000000149011612", sql: []string{"float32"},
	},
	{
		name: "round_float32", usage: "round_float32(x)",
		takes: []Type{Number}, gives: Number, numbers: Floats, evaluate: ofFloat(roundFloat32),
		doc: "x rounded to single precision (`REAL`), with the value that a `REAL` is printed as: `round_float32(0.1)` is 0.1",
		sql: []string{"round_float32"},
	},
	{
		name: "decimal96", usage: "decimal96(x) or decimal96(x, 32)",
		takes: []Type{Number, Integer}, optional: 1, gives: Number | Null, prepare: prepareDecimal96,
		doc: "x converted to RisingWave's `DECIMAL`, which has 96 bits and at most 28 decimal places, or null if x is too large. With the " +
			"argument 32, x is read as a `REAL`",
		sql: []string{"decimal96"},
	},
	{
		name: "add96", usage: "add96(x, y)",
		takes: []Type{Number, Number}, gives: Number | Null, evaluate: in96Bits(decimal.Add96),
		doc: "x + y as RisingWave computes it for `DECIMAL`", sql: []string{"add96"},
	},
	{
		name: "multiply96", usage: "multiply96(x, y)",
		takes: []Type{Number, Number}, gives: Number | Null, evaluate: in96Bits(decimal.Multiply96),
		doc: "x * y as RisingWave computes it for `DECIMAL`", sql: []string{"multiply96"},
	},
	{
		name: "divide96", usage: "divide96(x, y)", takes: []Type{Number, Number}, gives: Number | Null, evaluate: fnDivide96,
		doc: "x / y as RisingWave computes it for `DECIMAL`", sql: []string{"divide96"},
	},
	{
		name: "sqrt96", usage: "sqrt96(x)", takes: []Type{Number}, gives: Number | Null, evaluate: fnSqrt96,
		doc: "the square root of x as RisingWave computes it for `DECIMAL`", sql: []string{"sqrt96"},
	},
	{
		name: "checked_product", usage: "checked_product(x, y)",
		takes: []Type{Number, Number}, gives: Number, numbers: Floats, evaluate: withoutMinusZero(func(x, y float64) float64 { return x * y }),
		doc: "x * y of two floats. It fails, even inside `try`, if the result would be negative zero, which Watershed can't represent",
		sql: []string{"checked_product"},
	},
	{
		name: "checked_quotient", usage: "checked_quotient(x, y)",
		takes: []Type{Number, Number}, gives: Number, numbers: Floats, evaluate: withoutMinusZero(func(x, y float64) float64 { return x / y }),
		doc: "x / y of two floats. It fails, even inside `try`, if the result would be negative zero, which Watershed can't represent",
		sql: []string{"checked_quotient"},
	},
	{
		name: "float_text", usage: "float_text(x)", takes: []Type{Number}, gives: Text, evaluate: fnFloatText,
		doc: "a float formatted as Java and Flink format it: `3.0`, `1.0E7`", sql: []string{"float_text"},
	},
	{
		name: "geohash", usage: geohashUsage,
		takes: []Type{Number, Number, Integer}, gives: Text, evaluate: fnGeohash, prepare: checkGeohash,
		doc: "the geohash of a location, with the given number of characters", sql: []string{"geohash"},
	},
}
