package scalar

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
)

// function is a function of SQL.
type function struct {
	usage    string
	takes    []Kind // Float stands for every number; nil if write translates any number of arguments itself
	optional int    // the last arguments that a call may leave out
	write    writer
}

// writer writes a call whose arguments are translated.
type writer func(t *translator, c *sql.Call, args []Expr) Expr

// as writes a call of a job file's function with the same arguments.
func as(name string, gives Kind) writer {
	return func(_ *translator, _ *sql.Call, args []Expr) Expr {
		return Call(name, Type{Kind: gives, Narrow: gives == Int}, args...)
	}
}

// keepingType is as for a function that gives the type of its first argument.
func keepingType(name string) writer {
	return func(_ *translator, _ *sql.Call, args []Expr) Expr { return Call(name, args[0].Type, args...) }
}

// means writes a call as another expression of SQL, in which $1 is the first argument.
func means(text string) writer {
	return func(t *translator, c *sql.Call, args []Expr) Expr { return t.formula(c, text, args...) }
}

// formula translates an expression of SQL whose parameters are translated already.
func (t *translator) formula(at sql.Node, text string, args ...Expr) Expr {
	return t.apart(sql.Fill(at, text), args...)
}

// apart translates a tree that has no columns, without asking the scope.
func (t *translator) apart(tree sql.Expr, args ...Expr) Expr {
	outer := t.scope
	defer func() { t.scope = outer }()
	t.scope = func(e sql.Expr, _ Type) (Expr, bool, error) {
		if param, ok := e.(*sql.Param); ok {
			return args[param.Number-1], true, nil
		}
		return Expr{}, false, nil
	}
	return t.expr(tree, Type{})
}

// abbreviates writes a call of so many arguments as another expression, which gives them their types.
func abbreviates(arguments int, text string) writer {
	return func(t *translator, c *sql.Call, _ []Expr) Expr {
		if len(c.Args) != arguments {
			return t.misuse(c)
		}
		return t.expr(sql.Fill(c, text, c.Args...), Type{})
	}
}

var functions map[string]function

// The functions translate their arguments, which may call functions, so the table can't be a variable's initial value.
func init() {
	functions = map[string]function{
		"nullif": {"nullif(x, y)", nil, 0, nullif},
		"if":     {"if(condition, x, y)", nil, 0, abbreviates(3, "CASE WHEN $1 THEN $2 ELSE $3 END")},
		"ifnull": {"ifnull(x, y)", nil, 0, abbreviates(2, "coalesce($1, $2)")},
		"nvl":    {"nvl(x, y)", nil, 0, abbreviates(2, "coalesce($1, $2)")},
		"mod":    {"mod(x, y)", nil, 0, mod},

		"num_nulls":    {"num_nulls(x, y, ...)", nil, 0, counting("IS NULL")},
		"num_nonnulls": {"num_nonnulls(x, y, ...)", nil, 0, counting("IS NOT NULL")},
	}
	for _, name := range []string{"text", "bool", "int2", "int4", "int8", "float4", "float8"} {
		functions[name] = function{name + "(x)", nil, 0, abbreviates(1, "$1::"+name)}
	}
	maps.Copy(functions, numberFunctions)
	maps.Copy(functions, spellingFunctions)
	maps.Copy(functions, bytesFunctions)
	maps.Copy(functions, calendarFunctions)
	maps.Copy(functions, composingFunctions)
	maps.Copy(functions, jsonFunctions)
	maps.Copy(functions, documentFunctions)
	maps.Copy(functions, collectionFunctions)
	maps.Copy(functions, inetFunctions)
	maps.Copy(functions, seriesFunctions)
	maps.Copy(functions, textFunctions)
	maps.Copy(functions, timeFunctions)
	maps.Copy(functions, builtins())
	for name, f := range maps.Clone(functions) { // PostgreSQL has each function of JSON under a second name
		functions[strings.Replace(name, "json", "jsonb", 1)] = f
	}
}

const noClock = "the time of a record or a window: results depend on the log alone"

const onlyEquality = "= ANY or <> ALL; or EXISTS with UNNEST of the array"

// lacking has what to write for functions of other systems.
var lacking = map[string]string{
	"now": noClock, "current_timestamp": noClock, "current_date": noClock, "current_time": noClock, "localtimestamp": noClock,
	"localtime": noClock, "proctime": noClock, "clock_timestamp": noClock,
	"any": onlyEquality, "all": onlyEquality,
	"random":         "a function of the record: results depend on the log alone",
	"regexp_matches": "regexp_match(s, 'pattern')", "jsonb_path_query": "jsonb_path_query_array(s, 'path')",
	"age":       "a - b; or extract(year FROM age(a, b)), or month",
	"to_number": "a cast, such as replace(s, ',', '')::numeric", "hashtext": "md5(s)",
	"gen_random_uuid": "md5(id::text)::uuid: results depend on the log alone",
	"dateadd":         "timestampadd(DAY, 1, t)", "datediff": "timestampdiff(DAY, earlier, later)",
	"time_bucket": "date_bin(INTERVAL '5' MINUTE, t, '2000-01-03')",
}

// inPieces has the functions that take any number of arguments, since they are written as several calls.
var inPieces = map[string]bool{"array": true, "json_build_array": true, "jsonb_build_array": true, "json_build_object": true, "jsonb_build_object": true}

func (t *translator) call(c *sql.Call) Expr {
	f, ok := functions[c.Name]
	switch given := len(c.Args); {
	case IsAggregate(c):
		return t.fail(c, sql.WrongGrouping, "aggregates in the select list and in HAVING, and not inside each other", "aggregate function %s is not allowed here", c.Name)
	case !ok:
		t.err = RefuseUnknown(c)
		return Null
	case c.Distinct || c.Filter != nil || c.OrderBy != nil:
		return t.fail(c, sql.Syntax, f.usage, "DISTINCT, ORDER BY or FILTER specified, but %s is not an aggregate function", c.Name)
	case given > expr.MaxArguments && !inPieces[c.Name]:
		return t.fail(c, sql.TooComplex, fmt.Sprintf("at most %d", expr.MaxArguments), "cannot pass %d arguments to function %s", given, c.Name)
	case f.takes == nil && (given > 0 || strings.Contains(c.Name, "_build_")):
		return asNamed(c.Name, f.write(t, c, nil))
	case f.takes == nil || given > len(f.takes) || given < len(f.takes)-f.optional:
		return t.misuse(c)
	}
	if len(c.Args) == 1 && f.takes[0] == Text {
		x := t.expr(c.Args[0], Type{Kind: Text})
		if x.Type.Kind == sqltype.Bytes {
			if result, ok := t.ofBytes(c, x); ok {
				return result
			}
		}
		return f.write(t, c, []Expr{t.require(c.Args[0], x, Text, "argument 1 of "+c.Name)})
	}
	args := make([]Expr, len(c.Args))
	for i := range args {
		args[i] = t.argument(c, i, f.takes[i])
	}
	return asNamed(c.Name, f.write(t, c, args))
}

// RefuseUnknown returns the error for a call of what is neither a function nor an aggregate, and nil for other calls.
func RefuseUnknown(c *sql.Call) error {
	if _, ok := functions[c.Name]; ok || IsAggregate(c) {
		return nil
	}
	if instead := lacking[c.Name]; instead != "" {
		return sql.Errorf(c, sql.Unsupported, instead, "function %s is not supported", c.Name)
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(functions)), maps.Keys(aggregates))
	slices.Sort(names)
	names = lists.Filter(names, func(name string) bool { // two foreign letters make another word, and no slip
		return len(lists.Filter([]rune(strict.Shorten(c.Name)), func(r rune) bool { return !strings.ContainsRune(name, r) })) < 2
	})
	return sql.Errorf(c, sql.UnknownFunction, "a function of docs/reference/expressions.md", "function %q does not exist%s", strict.Shorten(c.Name), strict.DidYouMean(c.Name, names))
}

func (t *translator) misuse(c *sql.Call) Expr {
	return t.fail(c, sql.UnknownFunction, functions[c.Name].usage, "function %s with %d arguments does not exist", c.Name, len(c.Args))
}

func (t *translator) argument(c *sql.Call, i int, kind Kind) Expr {
	if kind == Any {
		return t.expr(c.Args[i], Type{})
	}
	return t.typed(c.Args[i], kind, fmt.Sprintf("argument %d of %s", i+1, c.Name))
}

// constant returns the value of a text that must be written out. what describes it.
func (t *translator) constant(e sql.Expr, what string) string {
	s, ok := text(t.expr(e, Type{Kind: Text}))
	if !ok {
		t.fail(e, sql.Unsupported, "a constant in quotes", "%s that is computed is not supported", what)
	}
	return s
}

func oneOf(t *translator, c *sql.Call, _ []Expr) Expr {
	args, typ := t.either(c.Args, Type{}, c.Name)
	if typ.IsInterval() {
		return intervalOf(Call(c.Name, integers, lists.Map(args, microsOf)...))
	}
	if (typ.IsJSON() || typ.Kind == sqltype.Inet) && c.Name != "coalesce" {
		return t.extremeByComparison(c, args, typ)
	}
	return Call(c.Name, typ, args...)
}

func nullif(t *translator, c *sql.Call, _ []Expr) Expr {
	if len(c.Args) != 2 {
		return t.misuse(c)
	}
	args, typ := t.comparable(c.Args, c.Name)
	if typ.Kind == Decimal && args[0].Type.Kind == Decimal {
		typ = args[0].Type
	}
	if keys := t.comparedAs(keyAs, c.Args, args); !keys[0].Equal(args[0]) || !keys[1].Equal(args[1]) {
		return Choice(Call("same", boolean, keys...), Null, args[0], typ)
	}
	return Call("nullif", typ, convert(args[0], typ), args[1])
}

// counting writes a function that counts the arguments which pass a test.
func counting(test string) writer {
	return func(t *translator, c *sql.Call, _ []Expr) Expr {
		sum := sql.Fill(c, "0")
		for _, arg := range c.Args {
			sum = sql.Fill(c, "$1 + ($2 "+test+")::int", sum, arg)
		}
		return t.expr(sum, Type{})
	}
}

func row(t *translator, c *sql.Call, _ []Expr) Expr {
	args := make([]Expr, len(c.Args))
	for i := range args {
		args[i] = t.argument(c, i, Any)
	}
	inner := &Nested{Form: RowForm, Parts: lists.Map(args, func(x Expr) Type { return x.Type })}
	return Call("row", Type{Kind: List, Inner: inner}, args...)
}

// rounded returns the type of a number that is made whole. PostgreSQL rounds an integer as a float.
func rounded(typ Type) Type {
	typ.Scale, typ.Fraction = min(typ.Scale, 0), typ.Kind == Int
	return typ
}

func rounding(name string) writer {
	return func(_ *translator, _ *sql.Call, args []Expr) Expr { return Call(name, rounded(args[0].Type), args...) }
}

func round(t *translator, c *sql.Call, args []Expr) Expr {
	x := args[0]
	switch {
	case len(args) == 1 && x.Type.Kind == Float && !x.Type.Exact:
		return Call("round_even", x.Type, x)
	case len(args) == 1:
		return Call("round", rounded(x.Type), x)
	}
	places, ok := integer(args[1])
	switch {
	case !ok || places > maxDigits || places < -maxDigits:
		return t.fail(c.Args[1], sql.Unsupported, fmt.Sprintf("a constant from -%d to %[1]d", maxDigits), "these places of round are not supported")
	case places < 0:
		x = Call("round", x.Type, args...)
	}
	return decimal(x, int(max(places, 0)))
}

func sign(_ *translator, _ *sql.Call, args []Expr) Expr {
	return Call("sign", Type{Kind: Int, Fraction: true}, args...)
}

func div(_ *translator, _ *sql.Call, args []Expr) Expr {
	return Call("div", Type{Kind: Int, Fraction: true}, args...)
}

func mod(t *translator, c *sql.Call, _ []Expr) Expr {
	if len(c.Args) != 2 {
		return t.misuse(c)
	}
	return t.arithmetic(&sql.Binary{Pos: c.Pos, Op: "%", X: c.Args[0], Y: c.Args[1]})
}
