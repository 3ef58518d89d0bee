package meaning

import (
	"fmt"

	"github.com/watershed-db/watershed/processor/sql"
)

var flinkNumbers = []rule{
	{"if", "bool any any", func(w *rewriting, c *sql.Call, args []Typed) Typed {
		branches, t := w.either(c, args[1:])
		return with(c, t, args[0], branches[0], branches[1])
	}},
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
	{"element", "list", elementOf},
	{"array_contains", "list any", same(booleanType)},
	{"array_join", "list text text?", same(textType)},
	{"array_position", "list any", as(intType, "CASE WHEN $1 IS NOT NULL AND $2 IS NOT NULL THEN coalesce(array_position($1, $2), 0) END")},
}

var flinkAggregates = []rule{
	{"sum", "number", flinkSum},
	{"stddev stddev_samp stddev_pop variance var_samp var_pop", "float", flinkSum},
	{"avg", "number", flinkAverage},
	{"count", "any any any*", func(w *rewriting, c *sql.Call, args []Typed) Typed {
		return with(c, bigintType, unlessNull(makeRow(w, &sql.Call{Pos: c.Pos, Name: "row"}, args), args))
	}},
	{"listagg", "text text?", noting(byEventTime, same(textType))},
	{"first_value last_value", "any", noting(byEventTime, func(w *rewriting, c *sql.Call, args []Typed) Typed {
		if c.Over != nil {
			c.Over.IgnoreNulls = true
		}
		return likeFirst(w, c, args)
	})},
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
	return with(c, t, args...)
}

func flinkSum(w *rewriting, c *sql.Call, args []Typed) Typed {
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
		return fill(c, t, "div($1, $2)", sum, count)
	case decimal:
		t = Type{kind: decimal, size: maxDigits, scale: max(t.scale, leastPlaces)}
		return fill(c, t, fmt.Sprintf("divide($1, $2, %d)", t.scale), sum, count)
	}
	return w.narrowed(with(c, t, exactly(args[0])))
}
