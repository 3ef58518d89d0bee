package scalar

import (
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/processor/sql"
)

// Aggregate is a translated call of an aggregate.
type Aggregate struct {
	Name  string // as in a job file
	Args  []Expr // as in a job file
	Where Expr   // the condition of FILTER; zero without
	Type  Type

	wide bool // an avg of bigints
}

// Call returns the call, without its condition.
func (a Aggregate) Call() Expr { return Call(a.Name, a.Type, a.Args...) }

// signature is an aggregate of SQL.
type signature struct {
	name  string // in a job file
	usage string
	takes []Kind // as of a function
	gives Kind   // Unknown: the type of its first argument
}

var aggregates = map[string]signature{
	"count":       {"count", "count(*), count(x) or count(DISTINCT x)", []Kind{Any}, Int},
	"sum":         {"sum", "sum(x)", []Kind{Float}, Unknown},
	"avg":         {"avg", "avg(x)", []Kind{Float}, Float},
	"stddev":      {"stddev", "stddev(x)", []Kind{Float}, Float},
	"stddev_samp": {"stddev", "stddev_samp(x)", []Kind{Float}, Float},
	"min":         {"min", "min(x)", []Kind{Any}, Unknown},
	"max":         {"max", "max(x)", []Kind{Any}, Unknown},
	"bool_and":    {"min", "bool_and(condition)", []Kind{Bool}, Bool},
	"every":       {"min", "every(condition)", []Kind{Bool}, Bool},
	"bool_or":     {"max", "bool_or(condition)", []Kind{Bool}, Bool},
	"first":       {"first", "first(x)", []Kind{Any}, Unknown},
	"first_value": {"first", "first_value(x)", []Kind{Any}, Unknown},
	"any_value":   {"first", "any_value(x)", []Kind{Any}, Unknown},
	"last":        {"last", "last(x)", []Kind{Any}, Unknown},
	"last_value":  {"last", "last_value(x)", []Kind{Any}, Unknown},

	"approx_count_distinct": {"approx_distinct", "approx_count_distinct(x)", []Kind{Any}, Int},
	"approx_distinct":       {"approx_distinct", "approx_distinct(x)", []Kind{Any}, Int},
	"quantile":              {"quantile", "quantile(x, 0.99)", []Kind{Float, Float}, Float},
	"approx_quantile":       {"quantile", "approx_quantile(x, 0.99)", []Kind{Float, Float}, Float},
	"approx_percentile":     {"quantile", "approx_percentile(x, 0.99)", []Kind{Float, Float}, Float},
	"topk":                  {"topk", "topk(x, 10)", []Kind{Any, Int}, List},
	"collect":               {"collect", "collect(x, 10)", []Kind{Any, Int}, List},
	"topn":                  {"topn", "topn(x, by, 10) or topn(x, by, 10, 'ties')", []Kind{Any, Any, Int, Text}, List},
	"bottomn":               {"bottomn", "bottomn(x, by, 10) or bottomn(x, by, 10, 'ties')", []Kind{Any, Any, Int, Text}, List},
	"max_by":                {"argmax", "max_by(x, by)", []Kind{Any, Any}, Unknown},
	"min_by":                {"argmin", "min_by(x, by)", []Kind{Any, Any}, Unknown},
}

const (
	nearQuantile = "quantile(x, 0.5), whose error is below 0.4%"
	byFirst      = "max_by(x, by) or min_by(x, by): systems disagree on the order of its arguments"
	inOneOrder   = "string_agg(s, ','), perhaps with an ORDER BY"
	jsonList     = "jsonb_agg(x), perhaps with an ORDER BY"
	jsonFields   = "jsonb_object_agg(name, x), perhaps with an ORDER BY"
	ofAll        = "CASE count(x) WHEN 1 THEN 0 ELSE stddev(x) * stddev(x) * (count(x) - 1) / count(x) END"
)

// lackingAggregates has what to write for aggregates that are not supported, or only in some forms or versions.
var lackingAggregates = map[string]string{
	"percentile_cont": nearQuantile, "percentile_disc": nearQuantile, "percentile": "percentile(x, 0.5)", "median": "median(x)", "mode": "topk(x, 1)",
	"array_agg": "collect(x, 100)", "string_agg": inOneOrder, "listagg": inOneOrder,
	"json_agg": jsonList, "jsonb_agg": jsonList, "json_object_agg": jsonFields, "jsonb_object_agg": jsonFields,
	"argmax": byFirst, "argmin": byFirst, "arg_max": byFirst, "arg_min": byFirst,
	"stddev_pop": "sqrt(" + ofAll + ")", "var_pop": ofAll, "var_samp": "stddev(x) * stddev(x)", "variance": "stddev(x) * stddev(x)",
	"count_if": "count(*) FILTER (WHERE condition)",
}

// IsAggregate reports whether a call is one of an aggregate, be it one that TranslateAggregate refuses.
func IsAggregate(c *sql.Call) bool {
	return aggregates[c.Name].name != "" || lackingAggregates[c.Name] != "" || c.Name == distinctList || IsRegression(c)
}

// Aggregates reports whether an expression is a call that aggregates the rows of a group: one of an aggregate, without OVER.
func Aggregates(e sql.Expr) bool {
	c, ok := e.(*sql.Call)
	return ok && c.Over == nil && IsAggregate(c)
}

// Counts reports whether an aggregate of no rows is 0, and not null.
func Counts(c *sql.Call) bool { return aggregates[c.Name].gives == Int || c.Name == "regr_count" }

// TranslateAggregate translates a call of an aggregate, whose arguments are in the scope s.
func TranslateAggregate(c *sql.Call, s Scope) (Aggregate, error) {
	t := &translator{scope: s}
	a := t.aggregate(c)
	if c.Filter != nil {
		a.Where = t.typed(c.Filter, Bool, "the condition of FILTER")
	}
	return a, t.err
}

func (t *translator) aggregate(c *sql.Call) Aggregate {
	spec, ok := aggregates[c.Name]
	a, given := Aggregate{Name: spec.name, Type: Type{Kind: spec.gives, Tally: spec.gives == Int}}, len(c.Args)
	switch {
	case c.Name == distinctList && c.OrderBy != nil:
		return t.distinctList(c)
	case orderedSets[c.Name] != "":
		return t.orderedSet(c)
	case IsRegression(c): // Composed has replaced the right ones
		t.fail(c, sql.UnknownFunction, c.Name+"(y, x)", "function %s does not exist for these arguments", c.Name)
	case !ok:
		t.fail(c, sql.Unsupported, lackingAggregates[c.Name], "aggregate %s is not supported", c.Name)
	case c.OrderBy != nil:
		t.fail(c, sql.Unsupported, "max_by(x, by), min_by(x, by) or topn(x, by, 10)", "ORDER BY in an aggregate is not supported")
	case c.Distinct && a.Name != "count" && a.Name != "min" && a.Name != "max":
		t.fail(c, sql.Unsupported, "count(DISTINCT x), or "+spec.usage, "DISTINCT in %s is not supported", c.Name)
	case c.Name == "count" && !c.Distinct && (given == 0 || given == 1 && isStar(c.Args[0])):
		return a
	case given != len(spec.takes) && (given != 3 || len(spec.takes) != 4):
		t.fail(c, sql.UnknownFunction, spec.usage, "function %s with %d arguments does not exist", c.Name, given)
	}
	if t.err != nil {
		return a
	}
	for i := range c.Args {
		a.Args = append(a.Args, t.argument(c, i, spec.takes[i]))
	}
	of := a.Args[0].Type
	if spec.gives == Unknown {
		a.Type = of
	}
	if a.Name == "topk" {
		a.Type.Items = of.Base()
	} else if spec.gives == List {
		a.Type = collected(of)
	}
	if ranks := len(spec.takes) > 1 && spec.takes[1] == Any; ranks && needsSortKey(a.Args[1].Type) {
		a.Args[1] = SortKey(a.Args[1])
	}
	if a.Name == "topk" || a.Name == "approx_distinct" || (a.Name == "count" && c.Distinct) {
		a.Args[0] = Key(a.Args[0])
	}
	switch {
	case a.Name == "sum" && of.Kind == Int:
		a.Type.Narrow = false
		a.Type.Tally = of.Narrow || of.Tally
		a.Type.Total = !of.Narrow && !of.Fraction
	case (a.Name == "min" || a.Name == "max") && needsSortKey(of):
		a.Name = "arg" + a.Name
		a.Args = []Expr{SortKey(a.Args[0]), a.Args[0]}
	case a.Name == "count" && c.Distinct:
		a.Name = "distinct"
	case a.Name == "avg" && of.Kind == Decimal:
		a.Type = places(of, aggregate.QuotientPlaces)
	case a.Name == "avg" && (of.Kind == Int || of.Exact):
		a.Type.Exact = true
		a.wide = of.Kind == Int && !of.Narrow && !of.Tally && !of.Fraction
	case a.Name == "avg" && of.Kind == Any: // that of decimals would be a decimal
		a.Args[0] = convert(a.Args[0], a.Type)
	case a.Name == "quantile":
		a.Args[1] = convert(a.Args[1], a.Type)
	case a.Name == "argmax" || a.Name == "argmin":
		a.Args[0], a.Args[1] = a.Args[1], a.Args[0]
	}
	return a
}

// ExactMean translates a call of avg as its sum by its count, and reports whether it is one whose aggregate would lose digits, as those
// of bigints and decimals would. It is for calls within expressions: a column keeps the type that sinks know. records is the scope of
// the argument.
func ExactMean(c *sql.Call, records, groups Scope) (_ Expr, ok bool, _ error) {
	if c.Name != "avg" || c.Over != nil {
		return Expr{}, false, nil
	}
	a, err := TranslateAggregate(c, records)
	if err != nil || (!a.wide && a.Type.Kind != Decimal) {
		return Expr{}, false, nil // the call's own translation reports the error
	}
	t := &translator{scope: groups}
	sum := t.expr(&sql.Call{Pos: c.Pos, Name: "sum", Args: c.Args, Filter: c.Filter}, Type{})
	count := t.expr(&sql.Call{Pos: c.Pos, Name: "count", Args: c.Args, Filter: c.Filter}, Type{})
	if a.wide {
		a.Type.Wide = true
		return Call("mean", a.Type, sum, count), true, t.err
	}
	return Call("quotient", Type{Kind: Decimal, Scale: -1}, sum, count), true, t.err
}

// Extremes returns min and max of the values that a call of quantile takes. They bound its result, which is rounded.
func Extremes(quantile *sql.Call) (least, most *sql.Call) {
	of := func(name string) *sql.Call {
		return &sql.Call{Pos: quantile.Pos, Name: name, Args: quantile.Args[:1], Filter: quantile.Filter}
	}
	return of("min"), of("max")
}

// Clamp returns a float, or the nearest one between two numbers.
func Clamp(x, least, most Expr) Expr {
	return Call("min", x.Type, Call("max", x.Type, x, convert(least, x.Type)), convert(most, x.Type))
}

func isStar(e sql.Expr) bool {
	_, ok := e.(*sql.Star)
	return ok
}
