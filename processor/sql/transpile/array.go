package transpile

import (
	"encoding/json"
	"regexp"
	"strings"

	"github.com/watershed-db/watershed/processor/sql"
)

// This file has RisingWave's functions of arrays, and its operators that search arrays and JSON.

// flattened returns the innermost elements of an array of arrays. Other values stay.
func (w *rewriting) flattened(x Typed) Typed {
	for w.keepsRecords() && x.Type.IsArray() && x.Type.Element().IsArray() {
		x = around(x, x.Type.Element(), "array_flatten($1)")
	}
	return x
}

func cardinality(w *rewriting, c *sql.Call, args []Typed) Typed {
	return with(c, intType, w.flattened(args[0]))
}

// arrayLength gives 0 for an empty array, where PostgreSQL has null. It knows only the first dimension.
func arrayLength(w *rewriting, c *sql.Call, args []Typed) Typed {
	if len(args) == 1 || !w.keepsRecords() {
		return with(c, intType, args...)
	}
	if dimension, _ := counted(args[1]); dimension == 1 {
		return with(c, intType, args[0])
	}
	return fill(c, intType, "CASE WHEN $2 = 1 THEN array_length($1) END", args...)
}

// arrayCat joins arrays of one kind of elements.
func arrayCat(w *rewriting, c *sql.Call, args []Typed) Typed {
	a, b := args[0].Type, args[1].Type
	if !a.IsArray() || !b.IsArray() || a.Element().kind != b.Element().kind || a.Element().isNested() || a.Element().isReal() != b.Element().isReal() {
		return w.refuse(c, "arrays with single values of one type", "%s of %s and %s", c.Name, a, b)
	}
	return renamed(c, "array_cat", arrayOf(w.Engine.Common(a.Element(), b.Element())), args...)
}

// arrayLike returns the array of one element. A text in quotes or a null takes the type of another array's.
func (w *rewriting) arrayLike(c *sql.Call, x, other Typed) Typed {
	if _, isText := written(x); isText || x.Type.kind == null {
		x = w.convert(x, other.Type.Element())
	}
	return renamed(&sql.Call{Pos: c.Pos}, "array", arrayOf(x.Type), x)
}

// mayBeNull reports whether a value is anything but a literal that is not null.
func mayBeNull(x Typed) bool {
	l, ok := x.Expr.(*sql.Literal)
	return !ok || l.Kind == sql.Null
}

// arrayPosition finds null too.
func arrayPosition(w *rewriting, c *sql.Call, args []Typed) Typed {
	if w.keepsRecords() && mayBeNull(args[1]) {
		return fill(c, intType, "CASE WHEN $2 IS NULL THEN null_position($1) ELSE array_position($1, $2) END", args...)
	}
	return with(c, intType, args...)
}

// stringToArray gives each character if the separator is null.
func stringToArray(w *rewriting, c *sql.Call, args []Typed) Typed {
	if w.keepsRecords() && mayBeNull(args[1]) {
		return fill(c, arrayOf(textType), "CASE WHEN $2 IS NULL THEN characters($1) ELSE string_to_array($1, $2) END", args...)
	}
	return with(c, arrayOf(textType), args...)
}

// respellings turns a text of elements, as Watershed prints them, into RisingWave's.
var respellings = map[kind]string{
	boolean:   `regexp_replace($1, 'rue|alse', '', 'g')`,
	timestamp: `regexp_replace(replace($1, 'T', ' '), '(\.000)?Z', '', 'g')`,
	instant:   `regexp_replace(replace($1, 'T', ' '), '(\.000)?Z', '+00:00', 'g')`,
}

// arrayToString joins the innermost elements.
func arrayToString(w *rewriting, c *sql.Call, args []Typed) Typed {
	args[0] = w.flattened(args[0])
	respelling := respellings[args[0].Type.Element().kind]
	if respelling == "" || !w.keepsRecords() {
		return with(c, textType, args...)
	}
	// Until the elements are respelled, two noncharacters stand for the separator and for null.
	marked := []Typed{args[0], quoted(c, "\ufdd0"), quoted(c, "\ufdd1")}[:len(args)]
	x := fill(c, textType, respelling, with(c, textType, marked...))
	for i := 1; i < len(args); i++ {
		x = fill(c, textType, "replace($1, $2, $3)", x, marked[i], args[i])
	}
	return x
}

// Whether the array $1 has elements of the array $2.
const (
	hasAny = "cardinality(array_among($2, $1)) > 0"
	hasAll = "cardinality(array_among($2, $1)) = cardinality($2)"
)

// containment rewrites @>, <@ and &&.
func (w *rewriting) containment(e *sql.Binary, x, y Typed) Typed {
	whole := w.flattened(w.literalAs(x, y.Type))
	part := w.flattened(w.literalAs(y, x.Type))
	if e.Op == "<@" {
		whole, part = part, whole
	}
	element := whole.Type.Element()
	switch {
	case whole.Type.kind == jsonb && part.Type.kind == jsonb && e.Op != "&&":
		return fill(e, booleanType, "json_contains($1, $2)", whole, part)
	case !whole.Type.IsArray() || !part.Type.IsArray() || element.kind != part.Type.Element().kind || !element.HasOneSpelling():
		return w.refuseOperands(e, x, y)
	case e.Op == "&&":
		return fill(e, booleanType, hasAny, whole, part)
	}
	return fill(e, booleanType, hasAll, whole, part)
}

// existence rewrites ?, ?| and ?&.
func (w *rewriting) existence(e *sql.Binary, x, y Typed) Typed {
	keys := around(x, arrayOf(textType), "json_keys($1)")
	if e.Op != "?" {
		y = w.literalAs(y, keys.Type)
	}
	switch {
	case x.Type.kind != jsonb:
	case e.Op == "?" && y.Type.kind == text:
		return fill(e, booleanType, "array_contains($1, $2)", keys, y)
	case !y.Type.IsArray() || y.Type.Element().kind != text:
	case e.Op == "?|":
		return fill(e, booleanType, hasAny, keys, y)
	case e.Op == "?&":
		return fill(e, booleanType, hasAll, keys, around(y, y.Type, "array_compact($1)"))
	}
	return w.refuseOperands(e, x, y)
}

var plainArray = regexp.MustCompile(`^\{\s*[\w.-]+(\s*,\s*[\w.-]+)*\s*\}$`)

// literalAs reads a text in quotes as JSON, or as an array such as '{a,b}'. Other values stay.
func (w *rewriting) literalAs(x Typed, to Type) Typed {
	s, ok := written(x)
	switch {
	case !ok, to.kind != jsonb && !to.IsArray():
		return x
	case to.kind == jsonb && !json.Valid([]byte(s)):
		return w.refuse(x.Expr, "valid JSON", "jsonb of this constant")
	case to.kind == jsonb:
		return Typed{x.Expr, to}
	case !plainArray.MatchString(s):
		return w.refuse(x.Expr, "ARRAY[a, b]", "array of this constant")
	}
	var elements []Typed
	for word := range strings.SplitSeq(strings.Trim(s, "{}"), ",") {
		word = strings.TrimSpace(word)
		element := quoted(x.Expr, word)
		if strings.EqualFold(word, "null") {
			element = nothing(x.Expr)
		}
		elements = append(elements, w.convert(element, to.Element()))
	}
	return renamed(&sql.Call{Pos: x.Expr.Place()}, "array", to, elements...)
}
