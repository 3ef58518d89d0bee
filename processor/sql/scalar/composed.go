package scalar

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
)

const populationVariance = "CASE count($1) WHEN 1 THEN 0 ELSE power(stddev($1), 2) * (count($1) - 1) / count($1) END"

// compositions has the aggregates of one argument that are computed from others.
var compositions = map[string]string{
	"count_if": "count(nullif($1, false))", "var_samp": "power(stddev($1), 2)", "variance": "power(stddev($1), 2)",
	"var_pop": populationVariance, "stddev_pop": "sqrt(" + populationVariance + ")",
}

// Composed returns the expression over other aggregates that a job computes for a call, or nil if there is none.
func Composed(c *sql.Call) sql.Expr { return composed(c, listed) }

// composed is Composed with a way to list the values of a call.
func composed(c *sql.Call, list func(*sql.Call) sql.Expr) sql.Expr {
	by, descending := ranks(c)
	switch given := len(c.Args); {
	case (c.Name == "first_value" || c.Name == "last_value") && given == 1 && by != nil:
		if descending == (c.Name == "first_value") {
			return compose(c, "max_by($1, $2)", c.Args[0], by)
		}
		return compose(c, "min_by($1, $2)", c.Args[0], by)
	case c.Name == "array_agg" && given == 1:
		return list(c)
	case c.Name == "median" && given == 1 && !c.Distinct && c.OrderBy == nil:
		return continuous(c, sql.Fill(c, "0.5"))
	case c.Name == "percentile" && given == 2 && !c.Distinct && c.OrderBy == nil:
		return continuous(c, c.Args[1])
	case IsRegression(c) && given == 2 && !c.Distinct && c.OrderBy == nil:
		return regression(c)
	case compositions[c.Name] != "" && given == 1 && !c.Distinct && c.OrderBy == nil:
		return compose(c, compositions[c.Name], c.Args...)
	case (c.Name == "listagg" && given == 1) || ((c.Name == "listagg" || c.Name == "string_agg") && given == 2):
		return joined(*c, list)
	}
	return nil
}

// compose fills a text whose aggregates get the FILTER and OVER of a call.
func compose(c *sql.Call, text string, args ...sql.Expr) sql.Expr {
	e := sql.Fill(c, text, args...)
	sql.Walk(e, func(part sql.Expr) bool {
		if slices.Contains(args, part) {
			return false
		}
		call, ok := part.(*sql.Call)
		if !ok || !IsAggregate(call) {
			return true
		}
		call.Filter = c.Filter
		call.Over = c.Over
		return false
	})
	return e
}

// ranks returns a value that sorts as a call's ORDER BY does, and whether the greatest comes first. It is nil without an ORDER BY.
func ranks(c *sql.Call) (_ sql.Expr, descending bool) {
	if c.OrderBy == nil {
		return nil, false
	}
	descending = c.OrderBy[0].Descending
	by := &sql.Call{Pos: c.Pos, Name: "row"}
	for _, o := range c.OrderBy {
		if o.NullsFirst == descending { // in a row, null is the least value
			by.Args = append(by.Args, sql.Fill(c, "$1 IS NULL", o.Expr))
		}
		key := "sort_key($1)"
		if o.Descending != descending {
			key = "descending_key($1)"
		}
		by.Args = append(by.Args, sql.Fill(c, key, o.Expr))
	}
	return sql.Fill(c, NullsFirst+"($1)", by), descending
}

// listed returns the list of all that a call takes, in its order. Only collect leaves nulls out.
func listed(c *sql.Call) sql.Expr {
	list := "uncut(collect($1, %d), count($1))"
	by, descending := ranks(c)
	switch {
	case descending:
		list = "uncut(topn($1, $2, %d), count(*))"
	case by != nil:
		list = "uncut(bottomn($1, $2, %d), count(*))"
	case c.Name == "array_agg": // of equal ranks the first record wins
		list = "uncut(bottomn($1, 0, %d), count(*))"
	}
	if c.Distinct {
		list = "array_distinct(" + list + ")"
	}
	return compose(c, fmt.Sprintf(list, aggregate.MaxLength), c.Args[0], by)
}

// nthValue composes nth_value(x, n) with OVER from the frame's first n values. It returns nil for other calls.
func nthValue(c *sql.Call) sql.Expr {
	if c.Name != "nth_value" || len(c.Args) != 2 || c.Over == nil || c.Over.IgnoreNulls || c.Filter != nil {
		return nil
	}
	list := "bottomn"
	by, descending := ranks(&sql.Call{Pos: c.Pos, OrderBy: c.Over.OrderBy})
	if descending {
		list = "topn"
	}
	if by == nil {
		return nil
	}
	return compose(c, "(uncut("+list+"($1, $2, $3), 0))[$3]", c.Args[0], by, c.Args[1])
}

// joined composes string_agg.
func joined(c sql.Call, list func(*sql.Call) sql.Expr) sql.Expr {
	if c.OrderBy != nil {
		c.Filter = sql.Fill(c, "$1 AND $2 IS NOT NULL", cmp.Or(c.Filter, sql.Fill(c, "true")), c.Args[0])
	}
	separator := sql.Fill(c, "','")
	if len(c.Args) == 2 {
		separator = c.Args[1]
	}
	return sql.Fill(c, "array_to_string($1, $2)", list(&c), separator)
}

// OfIntervals returns what to compute for a sum or an average of intervals, and nil for other calls. s is the scope of the argument.
func OfIntervals(c *sql.Call, s Scope) sql.Expr {
	if (c.Name != "sum" && c.Name != "avg") || len(c.Args) != 1 || c.Distinct || c.OrderBy != nil {
		return nil
	}
	if x, err := Translate(c.Args[0], Type{}, s); err != nil || !x.Type.IsInterval() {
		return nil
	}
	return compose(c, "justify_hours("+c.Name+"(sort_key($1)) * (INTERVAL '1 ms' / 1000))", c.Args...)
}

// NullsFirst is the function that gives a sort key in which null items are the least, as they are in a job file and in Flink.
const NullsFirst = "nulls_first"

// composingFunctions are those that only compositions need.
var composingFunctions = map[string]function{
	"sort_key":       {"sort_key(x)", []Kind{Any}, 0, func(_ *translator, _ *sql.Call, x []Expr) Expr { return SortKey(x[0]) }},
	"descending_key": {"descending_key(x)", []Kind{Any}, 0, func(_ *translator, _ *sql.Call, x []Expr) Expr { return Descending(SortKey(x[0])) }},
	NullsFirst:       {NullsFirst + "(x)", []Kind{Any}, 0, func(_ *translator, _ *sql.Call, x []Expr) Expr { return withNullsFirst(Pack(x[0])) }},
	"or_zero":        {"or_zero(x)", []Kind{Any}, 0, orZero},

	listedValues: {listedValues, []Kind{List, List}, 1, valuesOfList},
	ofMicros: {ofMicros, []Kind{Int}, 0, func(_ *translator, _ *sql.Call, x []Expr) Expr {
		return Unpack(x[0], Type{Kind: Timestamptz, Micros: true})
	}},
}

// orZero writes a value that is never null, and equal for equal arguments. Beside x IS NULL it is the key of a join in which nulls meet.
func orZero(t *translator, c *sql.Call, args []Expr) Expr {
	switch x := args[0]; {
	case x.Type.Kind.IsNumber():
		return t.formula(c, "coalesce($1, 0)", x)
	case x.Type.Kind == List, x.Type.Kind == Any:
		return t.fail(c.Args[0], sql.WrongType, "a number, a text, a boolean or a time; CAST makes one", "could not identify an equality operator for a value that is %s", x.Type)
	}
	return t.formula(c, "coalesce($1::text, '')", Key(args[0]))
}

// uncut makes an array of a list that an aggregate has collected.
func uncut(_ *translator, _ *sql.Call, args []Expr) Expr {
	return withDates(Call("uncut", arrayOfItems(args[0].Type), args...))
}

// withDates returns an aggregate's array as one of dates, if it has collected those. Its list has them as times, and an array as their texts.
func withDates(array Expr) Expr {
	if n := array.Type.Inner; n == nil || n.Form != ArrayForm || !n.Parts[0].IsDate() {
		return array
	}
	return eachItem(array, func(date Expr) Expr { return date })
}

// collected returns the type of the list that an aggregate makes of values of a type.
func collected(item Type) Type {
	return Type{Kind: List, Items: item.Base(), Inner: &Nested{Form: ArrayForm, Parts: []Type{item}}}
}

// arrayOfItems returns the type of an array with the items of an aggregate's list.
func arrayOfItems(list Type) Type {
	element := Type{Kind: cmp.Or(list.Items, Any)}
	element.Micros = element.IsTime()
	if element.Kind == Decimal {
		element.Scale = -1
	}
	if list.Inner == nil || list.Inner.Form != ArrayForm {
		return sqltype.ArrayOf(element)
	}
	item := list.Inner.Parts[0]
	element.Inner = cmp.Or(item.Nested, item.Inner)
	if item.IsJSON() || item.Kind == sqltype.Timestamp {
		element.Kind, element.Verbatim = item.Kind, item.Verbatim
	}
	array := sqltype.ArrayOf(element)
	array.Inner = list.Inner
	return array
}
