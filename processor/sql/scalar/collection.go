package scalar

import (
	"cmp"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
)

// Functions with which a planner writes what SQL has clauses for.
const (
	Elements  = "$elements"  // of an array, or the entries of a map, as an array
	Numbered  = "$numbered"  // pairs of an array's elements and their positions
	Positions = "$positions" // of the longest of some arrays
	Padded    = "$padded"    // the array, or one null if it has no element
	Steps     = "$steps"     // the milliseconds from one time up to another, so many apart
	Series    = "$series"    // the same for integers
	OfMillis  = "$time"      // the time of an element of Steps
)

var collectionFunctions = map[string]function{
	"array":          {"ARRAY[x, y, ...]", nil, 0, array},
	"map":            {"MAP[key, value, ...]", nil, 0, mapOf},
	"array_length":   {"array_length(array)", []Kind{List, Int}, 1, arrayLength},
	"array_upper":    {"array_upper(array, 1)", []Kind{List, Int}, 0, arrayLength},
	"array_lower":    {"array_lower(array, 1)", nil, 0, abbreviates(2, "CASE WHEN array_upper($1, $2) > 0 THEN 1 END")},
	"subarray":       {"array[from:to]", []Kind{List, Int, Int}, 0, subarray},
	"array_contains": {"array_contains(array, x)", []Kind{List, Any}, 0, arraySearch},
	"array_cat":      {"array_cat(array, array)", nil, 0, arrayCat},
	"array_append":   {"array_append(array, x)", nil, 0, abbreviates(2, "array_cat($1, ARRAY[$2])")},
	"array_prepend":  {"array_prepend(x, array)", nil, 0, abbreviates(2, "array_cat(ARRAY[$1], $2)")},
	"map_keys":       {"map_keys(map)", []Kind{List}, 0, mapParts(0)},
	"map_values":     {"map_values(map)", []Kind{List}, 0, mapParts(1)},

	Elements:  {"UNNEST(array)", []Kind{Any}, 0, elements},
	Positions: {"", nil, 0, positions},
	Numbered: {"", []Kind{List}, 0, func(_ *translator, _ *sql.Call, x []Expr) Expr {
		return Call("numbered", sqltype.ArrayOf(sqltype.ListOf(PairForm, x[0].Type.Element(), Type{Kind: Int})), x...)
	}},
	Padded: {"", []Kind{List}, 0, func(_ *translator, _ *sql.Call, x []Expr) Expr {
		return Choice(Infix(Call("size", Type{Kind: Int}, x...), ">", Whole(0), boolean), x[0], Row(Null), x[0].Type)
	}},
	Steps: {"", []Kind{Timestamptz, Timestamptz, Int}, 0, func(_ *translator, _ *sql.Call, x []Expr) Expr {
		whole := Type{Kind: Int}
		return Call("steps", sqltype.ArrayOf(whole), Call("millis", whole, x[0]), Call("millis", whole, x[1]), x[2])
	}},
	Series: {"", []Kind{Int, Int, Int}, 0, func(_ *translator, _ *sql.Call, x []Expr) Expr {
		return Call("steps", sqltype.ArrayOf(Type{Kind: Int}), x...)
	}},
	OfMillis: {"", []Kind{Int}, 0, func(_ *translator, _ *sql.Call, x []Expr) Expr { return Unpack(x[0], Type{Kind: Timestamptz}) }},
}

// alikeParts is either for the parts of a nested value, which are texts if nothing else tells.
func (t *translator) alikeParts(list []sql.Expr, what string) ([]Expr, Type) {
	items, typ := t.either(list, Type{}, what)
	typ.Kind = cmp.Or(typ.Kind, Text)
	return items, typ
}

func array(t *translator, c *sql.Call, _ []Expr) Expr {
	items, typ := t.alikeParts(c.Args, "the array")
	return flatRow(items).As(sqltype.ArrayOf(typ))
}

func mapOf(t *translator, c *sql.Call, _ []Expr) Expr {
	if len(c.Args)%2 != 0 {
		return t.misuse(c)
	}
	var written [2][]sql.Expr
	for i, arg := range c.Args {
		written[i%2] = append(written[i%2], arg)
	}
	keys, key := t.alikeParts(written[0], "the map's keys")
	values, value := t.alikeParts(written[1], "the map's values")
	if key.Base() != Text && key.Kind != Int {
		return t.fail(c, sql.Unsupported, "texts or integers", "the keys of a map are %s", key)
	}
	var items []Expr
	for i := range keys {
		items = append(items, asText(keys[i]), values[i])
	}
	return Call("map_of", sqltype.ListOf(MapForm, key, value), flatRow(items))
}

// arrayLength is PostgreSQL's if it names the dimension, which an empty array lacks.
func arrayLength(t *translator, c *sql.Call, args []Expr) Expr {
	size := as("size", Int)(t, c, args[:1])
	if len(args) == 1 {
		return size
	}
	if n, _ := integer(args[1]); n != 1 {
		return t.fail(c.Args[1], sql.Unsupported, "1", "this dimension is not supported")
	}
	return Call("nullif", size.Type, size, Whole(0))
}

func subarray(t *translator, c *sql.Call, args []Expr) Expr {
	if typ := args[0].Type; typ.Nested != nil && !typ.Is(ArrayForm) {
		return t.fail(c, sql.WrongType, "an array", "a %s has no slices", typ.Nested.Form)
	}
	array := elements(t, c, args)
	return Call("slice", array.Type, array, args[1], args[2])
}

func positions(t *translator, c *sql.Call, _ []Expr) Expr {
	whole := Type{Kind: Int}
	sizes := lists.Map(c.Args, func(e sql.Expr) Expr {
		x := t.expr(e, Type{})
		_, isMatches := argumentOf("extract_all", x)
		if x.Type.Kind != List || x.Type.Is(MapForm) || (x.Type.Element().Is(ArrayForm) && !isMatches) {
			return t.fail(e, sql.Unsupported, "it after FROM", "unnest of this value beside another unnest is not supported")
		}
		return Call("size", whole, x)
	})
	return Call("series", sqltype.ArrayOf(whole), Whole(1), Call("greatest", whole, sizes...), Whole(1))
}

// arrayCat takes null for an empty array.
func arrayCat(t *translator, c *sql.Call, _ []Expr) Expr {
	if len(c.Args) != 2 {
		return t.misuse(c)
	}
	args, typ := t.alike(c.Args, Type{}, c.Name)
	if typ.Kind != List || (typ.Nested != nil && !typ.Is(ArrayForm)) {
		return t.fail(c, sql.WrongType, "arrays with elements of one type", "%s of %s", c.Name, typ)
	}
	return Call("coalesce", typ, Call("chain", typ, args...), args[0], args[1])
}

func arraySearch(t *translator, c *sql.Call, args []Expr) Expr {
	list, whole := args[0], Type{Kind: Int, Narrow: true}
	sought := t.expr(c.Args[1], list.Type.Element())
	if _, ok := common(list.Type.Element(), sought.Type); !ok || (list.Type.Nested != nil && !list.Type.Is(ArrayForm)) {
		return t.fail(c, sql.WrongType, "an array, and a value of its elements' type", "%s of %s and %s", c.Name, list.Type, sought.Type)
	}
	dates := list.Type.Element().IsDate()
	if _, literal := c.Args[1].(*sql.Literal); dates && !literal && sought.Type.IsTime() && !sought.Type.IsDate() {
		// The array has its dates as texts, and only a midnight equals one.
		sought = t.formula(c, "CASE WHEN $1 = $1::date THEN $1::date::text ELSE $1::text END", sought)
	} else if dates {
		if sought.Type.IsTime() {
			sought.Type.Kind = sqltype.Date
		}
		sought = asText(sought)
	} else {
		sought.Type = undated(sought.Type)
	}
	list, sought = Key(list), keyAs(sought, list.Type.Element())
	if c.Name == "array_remove" {
		return Call("without", list.Type, list, asPart(sought))
	}
	position := Infix(Call("index_of", whole, list, asPart(sought)), "+", Whole(1), whole)
	if c.Name == "array_contains" {
		return Infix(position, ">", Whole(0), boolean)
	}
	return Call("nullif", whole, position, Whole(0))
}

func distinctItems(t *translator, _ *sql.Call, args []Expr) Expr {
	return Call("deduplicate", args[0].Type, Key(args[0]))
}

func nullPosition(t *translator, c *sql.Call, args []Expr) Expr {
	return t.formula(c, "nullif($1 + 1, 0)", as("first_null", Int)(t, c, args))
}

func flatten(t *translator, c *sql.Call, args []Expr) Expr {
	inner := args[0].Type.Element()
	if inner.Kind != List || (inner.Nested != nil && !inner.Is(ArrayForm)) {
		return t.fail(c, sql.WrongType, "an array of arrays", "the elements of this array are no arrays")
	}
	return Call("flatten", inner, args...)
}

// givingTexts is as for a function that gives an array of texts.
func givingTexts(name string) writer {
	return func(_ *translator, _ *sql.Call, args []Expr) Expr {
		return Call(name, sqltype.ArrayOf(Type{Kind: Text}), args...)
	}
}

func mapParts(i int) writer {
	return func(t *translator, c *sql.Call, args []Expr) Expr {
		if typ := args[0].Type; !typ.Is(MapForm) || (i == 0 && typ.Nested.Parts[0].Base() != Text) {
			return t.fail(c, sql.WrongType, "a MAP whose keys are texts", "%s of %s", c.Name, typ)
		}
		return Call("pluck", sqltype.ArrayOf(args[0].Type.Nested.Parts[i]), elements(t, c, args), Whole(int64(i)))
	}
}

func elements(t *translator, c *sql.Call, args []Expr) Expr {
	switch x := args[0]; {
	case x.Type.Is(MapForm):
		return Call("entries", sqltype.ArrayOf(sqltype.ListOf(PairForm, x.Type.Nested.Parts...)), x)
	case x.Type.Kind != List || x.Type.Is(RowForm):
		return t.fail(c, sql.WrongType, "an ARRAY or a MAP", "UNNEST of %s", x.Type)
	case isSplit(x):
		return x.As(sqltype.ArrayOf(Type{Kind: Text}))
	default:
		return x
	}
}
