package transpile

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
)

// rule rewrites some functions, for some types of their arguments.
type rule struct {
	names string
	// takes names a parameter for each argument. One that ends in ? may be left out, and one that ends in * stands for any number.
	takes string
	write writer
}

// writer rewrites a call. Its arguments, and its FILTER, ORDER BY and OVER, are rewritten already.
type writer func(w *rewriting, c *sql.Call, args []Typed) Typed

// parameters has the types that each parameter takes, and null has the first of them. A double is given exactly, and a clock as the session's clocks show it.
var parameters = map[string][]kind{
	"text": {text, unknown}, "int": {integer}, "bool": {boolean, unknown}, "float": {float}, "json": {jsonb}, "interval": {interval},
	"number": {integer, decimal, float}, "double": {integer, decimal, float},
	"time": {date, timestamp, instant}, "clock": {date, timestamp, instant}, "list": {array, mapping},
}

// rules has each engine's rules by the names of their functions. The first that fits counts.
var rules = map[Engine]map[string][]rule{}

// Writers rewrite other calls, so the table can't be a variable's initial value.
func init() {
	for engine, list := range map[Engine][]rule{
		Flink:      slices.Concat(flinkNumbers, flinkTexts, flinkTimes, flinkJSON, flinkAggregates, commonRules),
		RisingWave: slices.Concat(risingWaveRules, commonRules),
	} {
		rules[engine] = map[string][]rule{}
		for _, r := range list {
			for name := range strings.FieldsSeq(r.names) {
				rules[engine][name] = append(rules[engine][name], r)
			}
		}
	}
}

// commonRules are the functions that mean the same in both engines.
var commonRules = []rule{
	{"coalesce", "any any*", oneOf},
	{"nullif", "any any", nullIf},
	{"sqrt exp ln log10 sin cos tan cot asin acos atan sinh cosh tanh radians", "double", same(doubleType)},
	{"power pow atan2", "double double", same(doubleType)},
	{"pi", "", same(doubleType)},
	{"mod", "number number", operator("%")},
	{"char_length character_length", "text", same(intType)},
	{"lower upper md5 reverse initcap", "text", same(textType)},
	{"btrim ltrim rtrim", "text text?", same(textType)},
	{"strpos", "text text", same(intType)},
	{"repeat", "text int", same(textType)},
	{"like_escape", "text text", same(textType)},

	{"row", "any any*", makeRow},
	{"array", "any*", makeArray},
	{"cardinality", "list", same(intType)},
	{"array_distinct", "list", likeFirst},
	{"array_remove", "list any", likeFirst},
	{"map_values", "list", func(_ *rewriting, c *sql.Call, x []Typed) Typed { return with(c, arrayOf(x[0].Type.Element()), x...) }},
	{"map_keys", "list", func(_ *rewriting, c *sql.Call, x []Typed) Typed { return with(c, arrayOf(x[0].Type.Key()), x...) }},

	{"count", "any?", count},
	{"array_agg", "any", noting(byEventTime, func(_ *rewriting, c *sql.Call, x []Typed) Typed { return with(c, arrayOf(x[0].Type), x...) })},
	{"min max", "any", likeFirst},
	{"percentile_cont", "number double", withinGroup},
	{"percentile_disc", "number any", withinGroup},
	{"mode", "any", withinGroup},
	{"row_number rank dense_rank", "", same(bigintType)},
	{"percent_rank cume_dist", "", same(doubleType)},
	{"ntile", "int", same(intType)},
	{"lag lead", "any int? any?", neighbour},
	{"approx_count_distinct", "any", noting("its estimate may differ by about 1%", same(bigintType))},

	// A job refuses these by name.
	{"now current_timestamp current_date current_time localtimestamp proctime", "any*", same(instantType)},
	{"rand random", "any*", same(doubleType)},
	{"uuid gen_random_uuid", "", same(textType)},
}

func (w *rewriting) call(e *sql.Call) Typed {
	if rules[w.Engine][e.Name] == nil {
		hint := strict.DidYouMean(e.Name, lists.SortedKeys(rules[w.Engine]))
		return w.refuse(e, "a function of docs/reference/script-expressions.md"+hint, "function %q", strict.Shorten(e.Name))
	}
	c := *e
	args := lists.Map(e.Args, w.expr)
	c.Filter = w.expr(e.Filter).Expr
	if sql.IsOrderedSet(e) { // see withinGroup
		args = append(args, w.expr(e.OrderBy[0].Expr))
	} else {
		c.OrderBy = w.orders(e.OrderBy)
	}
	if e.Over != nil {
		c.Over = new(*e.Over)
		c.Over.OrderBy = w.orders(e.Over.OrderBy)
		c.Over.PartitionBy = nil
		for _, by := range e.Over.PartitionBy {
			key := w.expr(by)
			w.UseAsKey(key.Type)
			c.Over.PartitionBy = append(c.Over.PartitionBy, Unnamed(key.Expr))
		}
	}
	for _, x := range args {
		if e.Name == "atan2" {
			w.ShowsSign(x.Type)
		} else if e.Distinct || e.Name == "array_distinct" {
			w.UseAsKey(x.Type)
		}
	}
	for _, r := range rules[w.Engine][e.Name] {
		if fitted, ok := w.fit(r, args); ok && w.err == nil {
			x := w.ofBytes(r.write, &c, fitted)
			w.noteDigits(e, x.Type)
			return w.checkedCall(e, x, args)
		}
	}
	types := lists.Map(args, func(x Typed) string { return x.Type.String() })
	return w.refuse(e, "", "%s(%.200s)", e.Name, strings.Join(types, ", "))
}

func (w *rewriting) orders(list []sql.Order) (out []sql.Order) {
	for _, o := range list {
		x := w.expr(o.Expr)
		o.Expr = w.SortedBy(Typed{Unnamed(x.Expr), x.Type})
		out = append(out, w.Order(o))
	}
	return out
}

// fit returns the arguments as a rule takes them, and whether it does.
func (w *rewriting) fit(r rule, args []Typed) (fitted []Typed, ok bool) {
	takes := strings.Fields(r.takes)
	for _, x := range args {
		if len(takes) == 0 {
			return nil, false
		}
		switch name := strings.TrimRight(takes[0], "?*"); {
		case name != "any" && x.Type.kind != null && !slices.Contains(parameters[name], x.Type.kind):
			return nil, false
		case name != "any" && x.Type.kind == null:
			x.Type = typeNames[string(parameters[name][0])]
		case name == "double":
			x = exactly(x)
		case name == "clock":
			x = w.onClocks(x)
		}
		fitted = append(fitted, x)
		if !strings.HasSuffix(takes[0], "*") {
			takes = takes[1:]
		}
	}
	return fitted, len(takes) == 0 || strings.ContainsAny(takes[0], "?*")
}

// with returns a call with other arguments.
func with(c *sql.Call, t Type, args ...Typed) Typed { return renamed(c, c.Name, t, args...) }

// renamed is with for a call of another function.
func renamed(c *sql.Call, name string, t Type, args ...Typed) Typed {
	out := *c
	out.Name = name
	out.Args = append([]sql.Expr(nil), exprsOf(args)...)
	return Typed{&out, t}
}

// same leaves a call as it is.
func same(t Type) writer {
	return func(_ *rewriting, c *sql.Call, args []Typed) Typed { return with(c, t, args...) }
}

// likeFirst is same for a function that gives the type of its first argument.
func likeFirst(_ *rewriting, c *sql.Call, args []Typed) Typed { return with(c, args[0].Type, args...) }

// withinGroup writes an ordered-set aggregate, whose rule takes the value of WITHIN GROUP as its last argument.
func withinGroup(w *rewriting, c *sql.Call, args []Typed) Typed {
	if !sql.IsOrderedSet(c) {
		return w.refuse(c, "WITHIN GROUP (ORDER BY x) after it", "this form of %s", c.Name)
	}
	x := args[len(args)-1]
	c.OrderBy = []sql.Order{{Expr: x.Expr, Descending: c.OrderBy[0].Descending}}
	if c.Name == "percentile_cont" {
		x.Type = doubleType
	}
	return with(c, x.Type, args[:len(args)-1]...)
}

// as writes an expression in which $1 is the first argument.
func as(t Type, text string) writer {
	return func(_ *rewriting, c *sql.Call, args []Typed) Typed { return fill(c, t, text, args...) }
}

func operator(op string) writer {
	return func(w *rewriting, c *sql.Call, args []Typed) Typed {
		return w.arithmetic(&sql.Binary{Pos: c.Pos, Op: op}, args[0], args[1])
	}
}

// noting tells the author something of each call without an order of its own.
func noting(text string, write writer) writer {
	return func(w *rewriting, c *sql.Call, args []Typed) Typed {
		if c.Over == nil && c.OrderBy == nil {
			w.note(c, strings.ToUpper(c.Name)+": "+text)
		}
		return write(w, c, args)
	}
}

// noteDigits tells the author of an aggregate whose last digits may not be the engine's.
func (w *rewriting) noteDigits(c *sql.Call, t Type) {
	divides := c.Name == "avg" || strings.HasPrefix(c.Name, "stddev") || strings.HasPrefix(c.Name, "var")
	if t.kind == float && (divides || c.Name == "sum") {
		w.note(c, strings.ToUpper(c.Name)+": rounding after each float, which depends on the order of arrival, by rounding once")
	}
}

const byEventTime = "the order of arrival by that of event time, or of Kafka's timestamp where the job has none"

// widest makes doubles of all floats if one of the values is a double.
func widest(list []Typed) []Typed {
	if slices.ContainsFunc(list, func(x Typed) bool { return x.Type.kind == float && !x.Type.isReal() }) {
		return lists.Map(list, exactly)
	}
	return list
}

func oneOf(w *rewriting, c *sql.Call, args []Typed) Typed {
	args, t := w.either(c, widest(args))
	return with(c, t, args...)
}

// nullIf keeps the type of its first argument.
func nullIf(w *rewriting, c *sql.Call, args []Typed) Typed {
	t := args[0].Type
	if t.kind == args[1].Type.kind && t.kind != float {
		return with(c, t, args...)
	}
	return fill(c, t, "CASE WHEN $1 = $2 THEN NULL ELSE $3 END", append(w.compared(c, args...), args[0])...)
}

func count(_ *rewriting, c *sql.Call, args []Typed) Typed {
	for i := range args {
		args[i].Expr = Unnamed(args[i].Expr)
	}
	return with(c, bigintType, args...)
}

func makeArray(w *rewriting, c *sql.Call, args []Typed) Typed {
	args, t := w.either(c, args)
	return with(c, arrayOf(t), args...)
}

func neighbour(w *rewriting, c *sql.Call, args []Typed) Typed {
	if len(args) == 3 && args[0].Type.kind != unknown {
		args[2] = w.convert(args[2], args[0].Type)
	}
	return likeFirst(w, c, args)
}
