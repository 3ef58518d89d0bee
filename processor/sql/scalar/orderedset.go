package scalar

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
)

// This file has the aggregates that a job computes from the counts of all different values: percentiles, mode and DISTINCT lists.

// orderedSets has the usage of each ordered-set aggregate.
var orderedSets = map[string]string{
	"percentile_cont": "percentile_cont(0.5) WITHIN GROUP (ORDER BY x)",
	"percentile_disc": "percentile_disc(0.5) WITHIN GROUP (ORDER BY x)",
	"mode":            "mode() WITHIN GROUP (ORDER BY x)",
}

// No text can call these.
const (
	distinctList = "with DISTINCT"   // an aggregate of rows: whether the value is null, what it sorts by, and the value
	listedValues = "DISTINCT values" // a function: the array of the values in such a list
	ofMicros     = "time of micros"
)

// ComposedInJob is Composed, with the calls that only jobs compute so.
func ComposedInJob(c *sql.Call) sql.Expr {
	if sql.IsOrderedSet(c) && len(c.Args) == 1 && sql.IsCall(c.Args[0], "array") {
		return percentiles(c)
	}
	if nth := nthValue(c); nth != nil {
		return nth
	}
	if json := composedJSON(c); json != nil {
		return json
	}
	return composed(c, listedOnce)
}

// continuous returns percentile_cont of a call's first argument.
func continuous(c *sql.Call, fraction sql.Expr) sql.Expr {
	return &sql.Call{Pos: c.Pos, Name: "percentile_cont", Args: []sql.Expr{fraction}, OrderBy: []sql.Order{{Expr: c.Args[0]}}, Filter: c.Filter, Over: c.Over}
}

// percentiles composes a percentile of an array of fractions.
func percentiles(c *sql.Call) sql.Expr {
	each := lists.Map(c.Args[0].(*sql.Call).Args, func(fraction sql.Expr) sql.Expr {
		one := *c
		one.Args = []sql.Expr{fraction}
		return &one
	})
	return compose(c, "CASE WHEN count($1) > 0 THEN $2 END", c.OrderBy[0].Expr, &sql.Call{Pos: c.Pos, Name: "array", Args: each})
}

// listedOnce is listed, but with DISTINCT the number of records has no limit. Without ORDER BY the values of the first records keep the
// order in which they came, as in Flink, and later ones follow them sorted.
func listedOnce(c *sql.Call) sql.Expr {
	x := c.Args[0]
	if !c.Distinct || slices.ContainsFunc(c.OrderBy, func(o sql.Order) bool { return !sql.Equal(o.Expr, x) }) {
		return listed(c)
	}
	all := &sql.Call{Pos: c.Pos, Name: distinctList, OrderBy: c.OrderBy, Filter: c.Filter, Over: c.Over}
	if c.OrderBy != nil {
		return &sql.Call{Pos: c.Pos, Name: listedValues, Args: []sql.Expr{all}}
	}
	all.OrderBy = []sql.Order{{Expr: x}}
	earliest := "collect($1, %d)"
	if c.Name == "array_agg" {
		earliest = "bottomn($1, 0, %d)"
	}
	return &sql.Call{Pos: c.Pos, Name: listedValues, Args: []sql.Expr{all, compose(c, fmt.Sprintf(earliest, aggregate.MaxLength), x)}}
}

// valuesOfList writes listedValues. The items of a second argument come first.
func valuesOfList(t *translator, _ *sql.Call, args []Expr) Expr {
	typ := arrayOfItems(args[0].Type)
	values := Call("pluck", typ, args[0], Whole(2))
	if len(args) == 1 {
		return withDates(values)
	}
	return withDates(Call("deduplicate", typ, Call("chain", typ, Key(args[1]), values)))
}

func (t *translator) distinctList(c *sql.Call) Aggregate {
	order := c.OrderBy[0]
	x := t.argument(&sql.Call{Pos: c.Pos, Name: c.Name, Args: []sql.Expr{order.Expr}}, 0, Any)
	nulls, by := Whole(0), Whole(0)
	if order.NullsFirst == order.Descending { // in a row, null is the least value
		nulls = t.formula(c, "$1 IS NULL", x)
	}
	if needsSortKey(x.Type) {
		by = SortKey(x)
	}
	return Aggregate{Name: "distinct_list", Args: inOrder(order, Row(nulls, by, Key(x))), Type: collected(x.Type)}
}

// inOrder returns the arguments of an ordered-set aggregate in a job file.
func inOrder(o sql.Order, args ...Expr) []Expr {
	if o.Descending {
		return append(args, Quoted("desc"))
	}
	return args
}

func (t *translator) orderedSet(c *sql.Call) Aggregate {
	fractions, takes := 1, Any
	switch c.Name {
	case "mode":
		fractions = 0
	case "percentile_cont":
		takes = Float
	}
	if len(c.Args) != fractions || !sql.IsOrderedSet(c) {
		t.fail(c, sql.UnknownFunction, orderedSets[c.Name], "function %s does not exist for these arguments", c.Name)
		return Aggregate{}
	}
	x := t.argument(&sql.Call{Pos: c.Pos, Name: c.Name, Args: []sql.Expr{c.OrderBy[0].Expr}}, 0, takes)
	if sortsPacked(x.Type) { // OfMicros has replaced the calls without OVER
		t.fail(c, sql.Unsupported, "a number, such as extract(epoch FROM x)", "%s of times or intervals is not supported with OVER", c.Name)
	}
	if x.Type.HasJSON() && c.Name != "mode" {
		t.fail(c, sql.Unsupported, "a number or a text, such as (doc ->> 'n')::numeric", "%s of JSON is not supported", c.Name)
	}
	if hasItems(x.Type) && c.Name != "mode" {
		t.fail(c, sql.Unsupported, "one of its items", "%s of an array or a row is not supported", c.Name)
	}
	if x.Type.Kind == sqltype.Inet && c.Name != "mode" {
		t.fail(c, sql.Unsupported, "min or max", "%s of inet is not supported", c.Name)
	}
	a := Aggregate{Name: c.Name, Args: []Expr{Key(x)}, Type: x.Type}
	if takes == Float {
		a.Type = Type{Kind: Float}
	}
	if fractions == 1 {
		a.Args = append(a.Args, convert(t.argument(c, 0, Float), Type{Kind: Float}))
	}
	a.Args = inOrder(c.OrderBy[0], a.Args...)
	return a
}

// OfMicros returns what to compute for an ordered-set aggregate of values that sort only as microseconds, and nil for other calls.
// s is the scope of those values.
func OfMicros(c *sql.Call, s Scope) sql.Expr {
	if !sql.IsOrderedSet(c) {
		return nil
	}
	order := c.OrderBy[0]
	x, err := Translate(order.Expr, Type{}, s)
	order.Expr = sql.Fill(c, "sort_key($1)", order.Expr)
	packed := *c
	packed.OrderBy = []sql.Order{order}
	switch {
	case err != nil:
	case x.Type.IsInterval():
		return sql.Fill(c, "justify_hours($1 * (INTERVAL '1 ms' / 1000))", &packed)
	case x.Type.Micros && c.Name != "percentile_cont":
		return &sql.Call{Pos: c.Pos, Name: ofMicros, Args: []sql.Expr{&packed}}
	}
	return nil
}
