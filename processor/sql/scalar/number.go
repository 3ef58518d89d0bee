package scalar

import (
	"fmt"

	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
)

var numberFunctions = map[string]function{
	"exp":     ofFloat("exp"),
	"ln":      ofFloat("ln"),
	"log10":   ofFloat("log10"),
	"cbrt":    ofFloat("cbrt"),
	"sin":     ofFloat("sin"),
	"cos":     ofFloat("cos"),
	"tan":     ofFloat("tan"),
	"asin":    ofFloat("asin"),
	"acos":    ofFloat("acos"),
	"sinh":    ofFloat("sinh"),
	"cosh":    ofFloat("cosh"),
	"tanh":    ofFloat("tanh"),
	"atan2":   {"atan2(y, x)", []Kind{Float, Float}, 0, as("atan2", Float)},
	"power":   {"power(x, y)", []Kind{Float, Float}, 0, as("pow", Float)},
	"pow":     {"pow(x, y)", []Kind{Float, Float}, 0, as("pow", Float)},
	"log":     {"log(x) or log(base, x)", []Kind{Float, Float}, 1, logarithm},
	"log2":    {"log2(x)", []Kind{Float}, 0, means("log(2, $1)")},
	"atan":    {"atan(x)", []Kind{Float}, 0, means("atan2($1, 1)")},
	"cot":     {"cot(x)", []Kind{Float}, 0, means("1 / tan($1)")},
	"pi":      {"pi()", []Kind{}, 0, means("3.141592653589793e0")},
	"radians": {"radians(x)", []Kind{Float}, 0, means("$1 * 1.7453292519943295e-2")},
	"degrees": {"degrees(x)", []Kind{Float}, 0, means("$1 / 1.7453292519943295e-2")},
	"trunc":   {"trunc(x) or trunc(x, places)", []Kind{Float, Int}, 1, trunc},

	"width_bucket": {"width_bucket(x, low, high, count)", []Kind{Float, Float, Float, Int}, 0, means(
		"CASE WHEN ($1 - $2) * sign($3 - $2) < 0 THEN 0 * $4 WHEN ($1 - $3) * sign($3 - $2) >= 0 THEN $4 + 1 ELSE div(($1 - $2) * $4, $3 - $2) + 1 END::int")},

	// These give what the narrower types of other engines give.
	"float32":        ofFloat("float32"),
	"round_float32":  ofFloat("round_float32"),
	"float_text":     {"float_text(x)", []Kind{Float}, 0, as("float_text", Text)},
	"wrap":           {"wrap(x, bits)", []Kind{Float, Int}, 0, toBits},
	"saturate":       {"saturate(x, bits)", []Kind{Float, Int}, 0, toBits},
	"divide":         {"divide(x, y, places)", []Kind{Float, Float, Int}, 0, divide},
	"nullif_outside": {"nullif_outside(x, least, most)", []Kind{Float, Float, Float}, 0, keepingType("within")},

	"decimal96":        {"decimal96(x) or decimal96(x, 32)", []Kind{Float, Int}, 1, in96Bits},
	"add96":            {"add96(x, y)", []Kind{Float, Float}, 0, in96Bits},
	"multiply96":       {"multiply96(x, y)", []Kind{Float, Float}, 0, in96Bits},
	"divide96":         {"divide96(x, y)", []Kind{Float, Float}, 0, in96Bits},
	"sqrt96":           {"sqrt96(x)", []Kind{Float}, 0, in96Bits},
	"checked_product":  {"checked_product(x, y)", []Kind{Float, Float}, 0, as("checked_product", Float)},
	"checked_quotient": {"checked_quotient(x, y)", []Kind{Float, Float}, 0, as("checked_quotient", Float)},
}

func ofFloat(name string) function { return function{name + "(x)", []Kind{Float}, 0, as(name, Float)} }

func logarithm(_ *translator, _ *sql.Call, args []Expr) Expr {
	if len(args) == 1 {
		return Call("log10", Type{Kind: Float}, args...)
	}
	return Call("log", Type{Kind: Float}, args...)
}

// bounded returns the last argument of a call, which must be a constant in a range.
func (t *translator) bounded(c *sql.Call, args []Expr, least, most int64) int {
	n, ok := integer(args[len(args)-1])
	if !ok || n < least || n > most {
		t.fail(c.Args[len(args)-1], sql.Unsupported, fmt.Sprintf("a constant from %d to %d", least, most), "this argument of %s is not supported", c.Name)
	}
	return int(n)
}

func trunc(t *translator, c *sql.Call, args []Expr) Expr {
	if len(args) == 1 {
		return Call("trunc", rounded(args[0].Type), args[0], Whole(0))
	}
	return decimal(Call("trunc", args[0].Type, args...), max(t.bounded(c, args, -expr.MaxPlaces, expr.MaxPlaces), 0))
}

func toBits(t *translator, c *sql.Call, args []Expr) Expr {
	return Call(c.Name, Type{Kind: Int, narrow: t.bounded(c, args, 1, 64) <= 32}, args...)
}

// in96Bits keeps the places that the types of a sum or a product give, since typed sinks need them.
func in96Bits(_ *translator, c *sql.Call, args []Expr) Expr {
	const mostPlaces = 28
	x := Call(c.Name, Type{Kind: Decimal, Scale: -1}, args...)
	places := 0
	for _, arg := range args {
		switch t := arg.Type; {
		case c.Name == "divide96", c.Name == "sqrt96", t.Kind != Int && t.Kind != Decimal, t.Scale < 0:
			return x
		case c.Name == "multiply96":
			places += t.Scale
		default:
			places = max(places, t.Scale)
		}
	}
	if places > mostPlaces {
		return x
	}
	return decimal(x, places)
}

func divide(t *translator, c *sql.Call, args []Expr) Expr {
	return Call("divide", Type{Kind: Decimal, Scale: t.bounded(c, args, 0, expr.MaxPlaces)}, args...)
}
