package scalar

import (
	"fmt"

	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
)

var numberFunctions = map[string]function{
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
}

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
	return Call(c.Name, Type{Kind: Int, Narrow: t.bounded(c, args, 1, 64) <= 32}, args...)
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
