package transpile

import (
	"fmt"
	"strings"

	"github.com/watershed-db/watershed/processor/sql"
)

var flinkNumbers = []rule{
	{"if", "bool any any", flinkIf},
	{"ifnull nvl", "any any", oneOf},
	{"greatest least", "any any*", extreme},
	{"abs", "number", func(w *rewriting, c *sql.Call, x []Typed) Typed { return w.narrowed(likeFirst(w, c, x)) }},
	{"sign", "number", func(_ *rewriting, c *sql.Call, x []Typed) Typed {
		return toNumber(with(c, Type{kind: integer, size: 8}, x...), x[0].Type)
	}},
	{"floor ceil ceiling", "number", toWhole},
	{"round truncate", "number int?", toPlaces},
	{"log", "double", as(doubleType, "ln($1)")},
	{"log", "double double", as(doubleType, "ln($2) / ln($1)")},
	{"log2", "double", as(doubleType, "ln($1) / ln(2)")},
	{"degrees", "double", as(doubleType, "$1 * 5.729577951308232e1")},
	{"e", "", as(doubleType, "exp(1)")},

	{"map", "any any any*", makeMap},
	{"array_contains", "list any", func(_ *rewriting, c *sql.Call, args []Typed) Typed {
		if l, ok := args[1].Expr.(*sql.Literal); ok && l.Kind != sql.Null {
			return with(c, booleanType, args...)
		}
		return fill(c, booleanType, "coalesce(array_contains($1, $2), array_join($1, '', 'null') <> array_join($1, ''))", args...) // null is found too
	}},
	{"array_join", "list text text?", same(textType)},
	{"array_position", "list any", as(intType, "CASE WHEN $1 IS NOT NULL AND $2 IS NOT NULL THEN coalesce(array_position($1, $2), 0) END")},
}

var flinkAggregates = []rule{
	{"sum", "number", flinkSum},
	{"stddev stddev_samp stddev_pop variance var_samp var_pop", "float", flinkSum},
	{"stddev stddev_samp stddev_pop variance var_samp var_pop", "number", exactSpread},
	{"avg", "number", flinkAverage},
	{"percentile", "double number", same(doubleType)},
	{"listagg", "text text?", noting(byEventTime, same(textType))},
	{"first_value last_value", "any", noting(byEventTime, func(w *rewriting, c *sql.Call, args []Typed) Typed {
		if c.Over != nil {
			c.Over.IgnoreNulls = true
		}
		return likeFirst(w, c, args)
	})},
}

// flinkIf gives times the type of the first branch.
func flinkIf(w *rewriting, c *sql.Call, args []Typed) Typed {
	if args[1].Type.isTime() {
		args[2] = w.convert(args[2], args[1].Type)
	}
	branches, t := w.either(c, args[1:])
	return with(c, t, args[0], branches[0], branches[1])
}

// unlessNull returns x, or null if one of some values is.
func unlessNull(x Typed, values []Typed) Typed {
	present := around(values[0], booleanType, "$1 IS NOT NULL")
	for _, v := range values[1:] {
		if _, ok := counted(v); !ok {
			present = fill(x.Expr, booleanType, "$1 AND $2 IS NOT NULL", present, v)
		}
	}
	return fill(x.Expr, x.Type, "CASE WHEN $1 THEN $2 END", present, x)
}

func extreme(w *rewriting, c *sql.Call, args []Typed) Typed {
	return unlessNull(oneOf(w, c, args), args)
}

func toWhole(w *rewriting, c *sql.Call, args []Typed) Typed {
	t := args[0].Type
	if t.kind == integer {
		return args[0]
	}
	t.scale = 0
	return w.narrowed(with(c, t, exactly(args[0])))
}

// toPlaces rewrites ROUND and TRUNCATE. They keep the kind of a number, and go by the digits that a float prints.
func toPlaces(w *rewriting, c *sql.Call, args []Typed) Typed {
	x := args[0]
	t := x.Type
	places, ok := counted(append(args, fill(c, intType, "0"))[1])
	name := map[string]string{"round": "round", "truncate": "trunc"}[c.Name]
	switch {
	case !ok:
		return w.refuse(args[1].Expr, "a constant", "%s to computed places", c.Name)
	case t.kind != float && places >= t.scale:
		return x
	case t.kind != decimal:
		return w.narrowed(around(exactly(x), t, "%s($1, %d)::%s", name, places, t))
	}
	t.scale = max(places, 0)
	t.size = min(x.Type.whole()+1+t.scale, maxDigits)
	return around(x, t, "%s($1, %d)", name, places)
}

func makeMap(w *rewriting, c *sql.Call, args []Typed) Typed {
	t := Type{kind: mapping}
	for first := range 2 {
		var half []Typed
		for i := first; i < len(args); i += 2 {
			half = append(half, args[i])
		}
		half, part := w.either(c, half)
		for i, x := range half {
			args[first+2*i] = x
		}
		t.parts = append(t.parts, part)
	}
	if !w.construct(c, t) {
		return nothing(c)
	}
	return with(c, t, args...)
}

func flinkSum(w *rewriting, c *sql.Call, args []Typed) Typed {
	if sum, ok := checkedSum(c, exactly(args[0])); ok {
		return sum
	}
	t := args[0].Type
	if t.kind == decimal {
		t.size = maxDigits
	}
	return w.narrowed(with(c, t, exactly(args[0])))
}

// flinkAverage keeps the kind of its numbers, so that of 1 and 2 is 1.
func flinkAverage(w *rewriting, c *sql.Call, args []Typed) Typed {
	t := args[0].Type
	sum := renamed(c, "sum", t, args...)
	count := renamed(c, "count", bigintType, args...)
	switch t.kind {
	case integer:
		if c.Over != nil { // only there does the sum overflow
			sum = w.narrowed(sum)
		}
		return fill(c, t, "div($1, $2)", sum, count)
	case decimal:
		t = Type{kind: decimal, size: maxDigits, scale: max(t.scale, leastPlaces)}
		return fill(c, t, fmt.Sprintf("divide($1, $2, %d)", t.scale), sum, count)
	}
	return w.narrowed(with(c, t, exactly(args[0])))
}

// exactSpread computes a variance or a standard deviation of integers or decimals in their own arithmetic, as Flink does.
func exactSpread(w *rewriting, c *sql.Call, args []Typed) Typed {
	if c.Over != nil || c.Distinct {
		return w.refuse(c, "a CAST to DOUBLE", "%s of %s with OVER or DISTINCT", c.Name, args[0].Type)
	}
	compute := func(x Typed, op string, y Typed) Typed { return operator(op)(w, c, []Typed{x, y}) }
	sumOf := func(x Typed) Typed {
		return flinkSum(w, &sql.Call{Pos: c.Pos, Name: "sum", Filter: c.Filter}, []Typed{x})
	}
	t := flinkAverage(w, c, args).Type
	x := w.convert(args[0], t)
	count := renamed(c, "count", bigintType, args...)
	squares := compute(sumOf(compute(x, "*", x)), "-", compute(compute(sumOf(x), "*", sumOf(x)), "/", count))
	if !strings.HasSuffix(c.Name, "_pop") {
		count = around(count, bigintType, "nullif($1 - 1, 0)")
	}
	spread := compute(squares, "/", count)
	if strings.HasPrefix(c.Name, "stddev") {
		spread = around(spread, doubleType, "sqrt($1)")
	}
	return w.convert(spread, t)
}
