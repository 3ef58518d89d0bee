package scalar

import (
	"cmp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
)

// This file gives JSON the equality and the order of PostgreSQL's jsonb. A value keeps its spelling until it is compared, since sinks
// get that spelling.

func isJSONB(t Type) bool { return t.IsJSON() && !t.Verbatim }

// printedJSON returns a jsonb with the text that PostgreSQL gives it, and all else as it is.
func printedJSON(x Expr) Expr {
	if !isJSONB(x.Type) || x.Equal(Null) {
		return x
	}
	return Call("jsonb_string", x.Type, x)
}

// partOf returns the type of a part of JSON. That of a text is a json.
func partOf(whole Type) Type { return Type{Kind: sqltype.JSON, Verbatim: !isJSONB(whole)} }

// givesVerbatim has the functions that give a json, as they do in PostgreSQL.
var givesVerbatim = []string{"to_json", "row_to_json", "json_build_object", "json_build_array", "json_object", "json_array", "json_query", jsonMerged}

// asNamed gives the result of a function the type json or jsonb, if its name says which.
func asNamed(function string, x Expr) Expr {
	if verbatim := slices.Contains(givesVerbatim, function); x.Type.IsJSON() && (verbatim || strings.Contains(function, "jsonb")) {
		x.Type.Verbatim = verbatim
	}
	return x
}

// jsonPlaces returns the pattern by which a job file's functions find the JSON in a value, or "" if there is none.
func jsonPlaces(t Type) string { return placesPattern(t, false) }

// placesPattern is jsonPlaces. With numbered, it also marks the rows that have no names.
func placesPattern(t Type, numbered bool) string {
	n := cmp.Or(t.Nested, t.Inner)
	switch {
	case t.IsJSON():
		return "j"
	case n == nil || t.Kind != List:
		return ""
	}
	parts := lists.Map(n.Parts, func(part Type) string { return cmp.Or(placesPattern(part, numbered), "_") })
	switch {
	case numbered && n.Form == RowForm && n.Names == nil:
		return "{" + strings.Join(parts, "") + "}"
	case lists.All(parts, func(part string) bool { return part == "_" }):
		return ""
	case n.Form == ArrayForm || n.Form == MapForm:
		return "[" + parts[len(parts)-1] + "]"
	}
	return "(" + strings.Join(parts, "") + ")"
}

// atJSON applies a function to each JSON in x, which has the places of a type.
func atJSON(function string, x Expr, of, gives Type) Expr {
	switch {
	case !of.HasJSON() || x.Equal(Null):
		return x
	case of.IsJSON():
		return Call(function, gives, x)
	}
	return Call(function, gives, x, Quoted(jsonPlaces(of)))
}

// Key returns x in the one spelling of all values that equal it.
func Key(x Expr) Expr { return keyAs(x, x.Type) }

// keyAs is Key for what is compared with values of a type.
func keyAs(x Expr, of Type) Expr {
	if _, done := argumentOf("json_canonical", x); done {
		return x
	}
	if written, ok := text(x); ok && of.IsJSON() {
		if canonical, ok := expr.CanonicalJSON(written); ok {
			return Quoted(canonical).As(x.Type)
		}
	}
	return atJSON("json_canonical", x, of, x.Type)
}

// Ordered returns what sorts as x does in SQL. It is x unless its type NeedsOrdering.
func Ordered(x Expr) Expr {
	ordered := withNullsFirst(x)
	if !hasItems(x.Type) || x.Equal(Null) {
		return ordered
	}
	return Call("nulls_last", ordered.Type, ordered)
}

// NeedsOrdering reports whether the values of a type sort otherwise in SQL than in a job file: JSON, INET, and what may have null items.
func NeedsOrdering(t Type) bool { return t.HasJSON() || t.Kind == sqltype.Inet || hasItems(t) }

// hasItems reports whether the type is an array or a row of SQL, and no list that only the translation makes.
func hasItems(t Type) bool { return t.Kind == List && cmp.Or(t.Nested, t.Inner) != nil }

// withNullsFirst is Ordered, except that null items stay the least.
func withNullsFirst(x Expr) Expr {
	if hasItems(x.Type) {
		return orderedAs(x, x.Type).As(Type{Kind: List})
	}
	if x.Type.Kind == sqltype.Inet {
		return inetOrder(x)
	}
	return orderedAs(x, x.Type)
}

func orderedAs(x Expr, of Type) Expr {
	return atJSON("json_sort_key", x, of, Type{Kind: of.Base()})
}

// SortKey returns what sorts as x does in a job file.
func SortKey(x Expr) Expr { return Ordered(Pack(x)) }

// needsSortKey reports whether the values of a type don't sort as they are.
func needsSortKey(t Type) bool {
	return sortsPacked(t) || NeedsOrdering(t)
}

// comparedAs returns operands in the form that keyAs or orderedAs gives them, if one of them has JSON.
func (t *translator) comparedAs(form func(Expr, Type) Expr, list []sql.Expr, operands []Expr) []Expr {
	of, ok := lists.Find(operands, func(x Expr) bool { return x.Type.HasJSON() })
	if !ok || slices.ContainsFunc(operands, func(x Expr) bool { return x.Type.Kind == Any }) {
		return operands
	}
	for i, x := range operands {
		written, constant := text(x)
		switch {
		case !constant || expr.IsJSON(written):
		case slices.ContainsFunc(operands, func(x Expr) bool { return x.Type.IsJSON() }):
			t.fail(list[i], sql.WrongValue, `JSON such as '"a"'; or ->> in place of ->, which gives a text`, "'%s' is no json", strict.Shorten(written))
		default:
			return operands
		}
	}
	return lists.Map(operands, func(x Expr) Expr { return form(x, of.Type) })
}

// jsonLiteral returns a text in quotes as JSON, and reports whether it is that and its place wants it.
func (t *translator) jsonLiteral(e *sql.Literal, want Type) (Expr, bool) {
	if !want.IsJSON() || !expr.IsJSON(e.Text) {
		return Null, false
	}
	return Quoted(e.Text).As(partOf(want)), true
}

// asJSON casts a text. Earlier versions give null for one that is not valid.
func (t *translator) asJSON(x Expr, to Type) Expr {
	written, constant := text(x)
	if x.Equal(Null) || (constant && expr.IsJSON(written)) {
		return Call("json_query", to, x, Quoted("$"))
	}
	return Call("parse_json", to, x)
}

// joinedJSON translates || of JSON, and reports whether it is that.
func (t *translator) joinedJSON(e *sql.Binary, x, y Expr) (Expr, bool) {
	isJSON := func(written sql.Expr, x Expr) bool {
		s, _ := text(x)
		return x.Type.IsJSON() || (isUntyped(written) && expr.IsJSON(s))
	}
	if !isJSON(e.X, x) || !isJSON(e.Y, y) || (!x.Type.IsJSON() && !y.Type.IsJSON()) {
		return Null, false
	}
	return Call("json_concat", jsonType, Row(x, y)), true
}

// withoutNames translates JSON minus a name or an array of names, and reports whether it is that.
func (t *translator) withoutNames(e *sql.Binary, x, y Expr) (Expr, bool) {
	if e.Op != "-" || !x.Type.IsJSON() {
		return Null, false
	}
	switch {
	case y.Equal(Null):
		return Null.As(jsonType), true
	case y.Type.Base() == Text && (!y.Type.IsJSON() || isUntyped(e.Y)):
		return Choice(IsNull(y), Null, Call("json_without", jsonType, x, Row(y)), jsonType), true
	case y.Type.Is(ArrayForm) && y.Type.Element().Base() == Text:
		return Call("json_without", jsonType, x, y), true
	}
	return t.fail(e, sql.WrongType, "a name, or an array of names", "operator does not exist: %s - %s", x.Type, y.Type), true
}

// extremeByComparison translates greatest or least of values that don't sort as their texts.
func (t *translator) extremeByComparison(c *sql.Call, args []Expr, typ Type) Expr {
	op := map[string]string{"greatest": ">=", "least": "<="}[c.Name]
	best := args[0]
	for _, x := range args[1:] {
		best = t.formula(c, "CASE WHEN $2 IS NULL OR $1 "+op+" $2 THEN $1 ELSE $2 END", best, x)
	}
	return best.As(typ)
}

// No text can call these.
const (
	// AsKey is the function of Key.
	AsKey = "$key"

	jsonOrNull = "JSON value"
	jsonPair   = "JSON pair"
	jsonMerged = "merged json"
)

var documentFunctions = map[string]function{
	AsKey:      {AsKey, []Kind{Any}, 0, func(_ *translator, _ *sql.Call, x []Expr) Expr { return Key(x[0]) }},
	jsonOrNull: {jsonOrNull, []Kind{Any}, 0, func(t *translator, _ *sql.Call, x []Expr) Expr { return t.inJSON(x[0]) }},
	jsonMerged: {jsonMerged, []Kind{List}, 0, func(_ *translator, _ *sql.Call, x []Expr) Expr { return Call("json_concat", jsonType, x...) }},
	jsonPair: {jsonPair, []Kind{Any, Any}, 0, func(t *translator, _ *sql.Call, x []Expr) Expr {
		return Call("json_pair", jsonType, asText(x[0]), t.inJSON(x[1]))
	}},
}

// composedJSON composes jsonb_agg and jsonb_object_agg, and returns nil for other calls.
func composedJSON(c *sql.Call) sql.Expr {
	var item, finish string
	switch name := strings.Replace(c.Name, "jsonb", "json", 1); {
	case name == "json_agg" && len(c.Args) == 1:
		item, finish = jsonOrNull, "to_json"
	case name == "json_object_agg" && len(c.Args) == 2:
		item, finish = jsonPair, jsonMerged
	default:
		return nil
	}
	items := *c
	items.Name = "array_agg"
	items.Args = []sql.Expr{&sql.Call{Pos: c.Pos, Name: item, Args: c.Args}}
	if strings.HasPrefix(c.Name, "jsonb") {
		finish = strings.Replace(finish, "json", "jsonb", 1)
	}
	list := composed(&items, listedOnce)
	if list == nil {
		return nil
	}
	return &sql.Call{Pos: c.Pos, Name: finish, Args: []sql.Expr{list}}
}
