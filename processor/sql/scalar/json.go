package scalar

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
)

var jsonFunctions = map[string]function{
	"json_value":             {"json_value(s, '$.a[0]')", []Kind{Text, Text, Any, Any}, 2, jsonValue},
	"json_exists":            {"json_exists(s, '$.a[0]')", []Kind{Text, Text}, 0, means("CASE WHEN $1 IS NOT NULL THEN json_query($1, $2) IS NOT NULL END")},
	"json_items":             {"json_items(s)", []Kind{Text}, 0, jsonItems},
	"json_items_text":        {"json_items_text(s)", []Kind{Text}, 0, jsonItemsText},
	"json_extract_path":      {"json_extract_path(s, 'a', 'b')", nil, 0, jsonExtract},
	"json_extract_path_text": {"json_extract_path_text(s, 'a', 'b')", nil, 0, jsonExtract},
	"json_object":            {"json_object('a' VALUE x, 'b' VALUE y)", nil, 0, jsonObject},
	"json_build_object":      {"json_build_object('a', x, 'b', y)", nil, 0, jsonObject},
	"json_build_array":       {"json_build_array(x, y)", nil, 0, buildArray},
	"json_path_items":        {"jsonb_path_query(s, '$.a[*]')", []Kind{Text, Text}, 0, pathItems},
	"json_path_query_array":  {"jsonb_path_query_array(s, '$.a[*]')", nil, 0, abbreviates(2, "to_json(json_path_items($1, $2))")},
	"json_path_query_first":  {"jsonb_path_query_first(s, '$.a[*]')", nil, 0, abbreviates(2, "(json_path_items($1, $2))[1]")},
	"json_path_exists":       {"jsonb_path_exists(s, '$.a[*]')", nil, 0, abbreviates(2, "cardinality(json_path_items($1, $2)) > 0")},
	"json_set":               {"jsonb_set(s, '{a,b}', value)", nil, 0, jsonSet},
	"row_to_json":            {"row_to_json(ROW(x, y))", []Kind{Any}, 0, toJSON},
	"array_to_json":          {"array_to_json(array)", []Kind{List}, 0, toJSON},
	"json_array":             {"json_array(x, y)", nil, 0, jsonArray},
	"to_json":                {"to_json(x)", []Kind{Any}, 0, toJSON},
	"is_json":                {"s IS JSON", []Kind{Text, Text}, 0, isJSON},
}

// jsonPath translates the second argument of a call, and reports whether the word lax stands before it.
func (t *translator) jsonPath(c *sql.Call) (_ Expr, lax bool) {
	path := strings.TrimSpace(t.constant(c.Args[1], "a path"))
	mode, rest, _ := strings.Cut(path, " ")
	lax = strings.EqualFold(mode, "lax")
	if lax || strings.EqualFold(mode, "strict") {
		path = strings.TrimSpace(rest)
	}
	if problem := expr.PathProblem(path); problem != nil {
		t.fail(c.Args[1], sql.Unsupported, problem.Expected, "%s", problem.What)
	}
	return Quoted(path), lax
}

// jsonValue takes a missing value for empty if its path is lax, and else for an error.
func jsonValue(t *translator, c *sql.Call, args []Expr) Expr {
	path, lax := t.jsonPath(c)
	x := Call("json_value", Type{Kind: Text}, args[0], path)
	switch {
	case len(args) == 2:
		return x
	case len(args) == 3:
		return t.misuse(c)
	case lax:
		args[3] = args[2]
	}
	return t.formula(c, "CASE WHEN $1 IS NOT NULL THEN coalesce($2, $3::text) END", args[0], x, args[3])
}

func jsonQuery(t *translator, c *sql.Call, args []Expr) Expr {
	path, _ := t.jsonPath(c)
	return Call("json_query", jsonType, args[0], path)
}

func jsonItems(_ *translator, _ *sql.Call, args []Expr) Expr {
	return Call("json_items", sqltype.ArrayOf(partOf(args[0].Type)), args[0], False)
}

func jsonItemsText(_ *translator, _ *sql.Call, args []Expr) Expr {
	return Call("json_items", sqltype.ArrayOf(Type{Kind: Text}), printedJSON(args[0]), True)
}

func pathItems(t *translator, c *sql.Call, args []Expr) Expr {
	path := strings.TrimSpace(t.constant(c.Args[1], "a path"))
	if problem := expr.QueryProblem(path); problem != nil {
		return t.fail(c.Args[1], sql.Unsupported, problem.Expected+"; conditions in WHERE", "%s", problem.What)
	}
	return Call("json_select", sqltype.ArrayOf(jsonType), args[0], Quoted(path))
}

func jsonSet(t *translator, c *sql.Call, _ []Expr) Expr {
	if len(c.Args) != 3 {
		return t.misuse(c)
	}
	path := t.expr(c.Args[1], sqltype.ArrayOf(Type{Kind: Text}))
	if !path.Type.Is(ArrayForm) || path.Type.Element().Base() != Text {
		return t.fail(c.Args[1], sql.WrongType, "'{a,b}' or ARRAY['a', 'b']", "the path of %s must be an array of texts, not %s", c.Name, path.Type)
	}
	value := t.expr(c.Args[2], jsonType)
	if !value.Type.IsJSON() && !value.Equal(Null) {
		return t.fail(c.Args[2], sql.WrongType, "to_jsonb(x)", "the value of %s must be JSON, not %s", c.Name, value.Type)
	}
	return Call("json_set", jsonType, t.argument(c, 0, Text), path, value)
}

// jsonOperator translates ->, ->>, #> and #>>.
func (t *translator) jsonOperator(e *sql.Binary) Expr {
	x := t.typed(e.X, Text, "the left of "+e.Op)
	if e.Op[0] == '#' {
		path := t.constant(e.Y, "a path")
		if strings.ContainsAny(path, `"\`) || !strings.HasPrefix(path, "{") {
			return t.fail(e.Y, sql.Unsupported, "plain names such as '{a,b}', or ->", "this path is not supported")
		}
		x = descend(x, lists.Map(strings.FieldsFunc(strings.Trim(path, "{}"), func(r rune) bool { return r == ',' }), strings.TrimSpace))
	} else {
		at := t.expr(e.Y, Type{Kind: Text})
		if at.Type.Kind != Int {
			at = t.require(e.Y, at, Text, "the right of "+e.Op)
		}
		x = Call("json_get", partOf(x.Type), x, at)
	}
	if strings.HasSuffix(e.Op, ">>") {
		return unquoted(x)
	}
	return x
}

// unquoted returns JSON as ->> does.
func unquoted(x Expr) Expr {
	if isJSONB(x.Type) {
		return Call("jsonb_text", Type{Kind: Text}, x)
	}
	return Call("json_text", Type{Kind: Text}, x)
}

// descend follows names. One that is a number also counts the items of an array.
func descend(x Expr, names []string) Expr {
	for _, name := range names {
		member := Call("json_get", partOf(x.Type), x, Quoted(name))
		if index, err := strconv.ParseInt(name, 10, 32); err == nil {
			member = Call("coalesce", member.Type, Call("json_get", partOf(x.Type), x, Whole(index)), member)
		}
		x = member
		if x.root.size > expr.MaxLongBytes { // it is refused
			break
		}
	}
	return x
}

func jsonExtract(t *translator, c *sql.Call, _ []Expr) Expr {
	x := descend(t.argument(c, 0, Text), lists.Map(c.Args[1:], func(e sql.Expr) string { return t.constant(e, "a name") }))
	if strings.HasSuffix(c.Name, "_text") {
		return unquoted(x)
	}
	return x
}

// inJSON writes a value as JSON, also null.
func (t *translator) inJSON(x Expr) Expr {
	switch {
	case x.Type.IsJSON():
		return Call("coalesce", jsonType, x, Quoted("null"))
	case isWrittenRow(x): // its times keep their types
		fields := make([]Expr, len(x.root.args))
		for i, arg := range x.root.args {
			fields[i] = t.jsonField(fmt.Sprint("f", i+1), Expr{arg, x.Type.Inner.Parts[i]})
		}
		return enclosed("{", fields, "}")
	case placesPattern(x.Type, true) != "":
		return Call("to_json", jsonType, x, Quoted(placesPattern(x.Type, true)))
	case x.Type.IsTime():
		x = Call("format_time", Type{Kind: Text}, x, Quoted(strings.NewReplacer(" ", "T", "-07", "-07:00").Replace(layout(x.Type))))
	}
	return Call("to_json", jsonType, x)
}

// isWrittenRow reports whether an expression is ROW(...) itself.
func isWrittenRow(x Expr) bool {
	_, isCall := argumentOf("row", x)
	return isCall && x.Type.Nested == nil && x.Type.Inner != nil && x.Type.Inner.Form == RowForm && x.Type.Inner.Names == nil
}

// jsonField writes a field of an object.
func (t *translator) jsonField(name string, x Expr) Expr {
	return Call("concat", Type{Kind: Text}, Quoted(string(crdt.AppendQuoted(nil, name))+":"), t.inJSON(x))
}

// enclosed writes the JSON that has some parts between two brackets.
func enclosed(open string, parts []Expr, end string) Expr {
	pieces := []Expr{Quoted(open)}
	for i, part := range parts {
		if i > 0 {
			pieces = append(pieces, Quoted(","))
		}
		pieces = append(pieces, part)
	}
	return concatenated(append(pieces, Quoted(end))).As(jsonType)
}

// concatenated joins any number of texts.
func concatenated(pieces []Expr) Expr {
	if n := len(pieces); n > expr.MaxArguments {
		pieces = []Expr{concatenated(pieces[:n/2]), concatenated(pieces[n/2:])}
	}
	return Call("concat", Type{Kind: Text}, pieces...)
}

func buildArray(t *translator, c *sql.Call, _ []Expr) Expr {
	return enclosed("[", lists.Map(c.Args, func(e sql.Expr) Expr { return t.inJSON(t.expr(e, Type{})) }), "]")
}

func toJSON(t *translator, _ *sql.Call, args []Expr) Expr {
	return Choice(IsNull(args[0]), Null, t.inJSON(args[0]), jsonType)
}

func jsonObject(t *translator, c *sql.Call, _ []Expr) Expr {
	if len(c.Args)%2 != 0 {
		return t.misuse(c)
	}
	if len(c.Args) == 0 || len(c.Args) > expr.MaxArguments { // running jobs have the form below for the others
		var fields []Expr
		for i := 0; i < len(c.Args); i += 2 {
			fields = append(fields, t.jsonField(t.constant(c.Args[i], "a name"), t.argument(c, i+1, Any)))
		}
		return enclosed("{", fields, "}")
	}
	x := Quoted("{")
	for i := 0; i < len(c.Args); i += 2 {
		after := ","
		if i+2 == len(c.Args) {
			after = "}"
		}
		name := Quoted(t.constant(c.Args[i], "a name"))
		x = Call("concat", jsonType, x, t.inJSON(name), Quoted(":"), t.inJSON(t.argument(c, i+1, Any)), Quoted(after))
	}
	return x
}

// jsonArray leaves nulls out, as the standard does.
func jsonArray(t *translator, c *sql.Call, _ []Expr) Expr {
	items := make([]Expr, len(c.Args))
	for i := range items {
		items[i] = t.formula(c, "',' || to_json($1)::text", t.argument(c, i, Any))
	}
	return t.formula(c, "'[' || substr($1, 2) || ']'", Call("concat", Type{Kind: Text}, items...)).As(jsonType)
}

func isJSON(t *translator, c *sql.Call, args []Expr) Expr {
	test := "= $2"
	switch t.constant(c.Args[1], "a kind") {
	case "value":
		test = "IS NOT NULL"
	case "scalar":
		test = "NOT IN ('object', 'array')"
	}
	return t.formula(c, "CASE WHEN $1 IS NOT NULL THEN (json_typeof($1) "+test+") IS TRUE END", args...)
}
