package scalar

import (
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
)

// This file has PostgreSQL's operators that search arrays and JSON.

// alikeOperands translates two operands, of which a text in quotes takes the type of the other.
func (t *translator) alikeOperands(e *sql.Binary) (x, y Expr) {
	like := func(other Expr) Type {
		if other.Type.Kind == List && other.Type.Nested == nil {
			return sqltype.ArrayOf(Type{Kind: Text})
		}
		return other.Type
	}
	if isUntyped(e.X) {
		y = t.expr(e.Y, Type{})
		return t.expr(e.X, like(y)), y
	}
	x = t.expr(e.X, Type{})
	return x, t.expr(e.Y, like(x))
}

// containment translates @>, <@ and &&.
func (t *translator) containment(e *sql.Binary) Expr {
	x, y := t.alikeOperands(e)
	whole, part := x, y
	if e.Op == "<@" {
		whole, part = y, x
	}
	isDocument := func(x Expr) bool { return x.Type.Base() == Text && !x.Type.IsTextual() && !x.Type.IsInterval() }
	switch {
	case x.Equal(Null) || y.Equal(Null):
		return Null.As(boolean)
	case e.Op == "&&" && x.Type.Kind == sqltype.Inet:
		return t.subnet(e)
	case e.Op != "&&" && isDocument(x) && isDocument(y):
		return Call("json_contains", boolean, whole, part)
	case x.Type.Kind == Bool:
		return t.fail(e, sql.WrongType, "AND", "operator does not exist: %s %s %s", x.Type, e.Op, y.Type)
	case !searchable(x.Type, y.Type):
		return t.fail(e, sql.WrongType, "two arrays with single values of one type; or JSON on both sides of @> or <@", "operator does not exist: %s %s %s", x.Type, e.Op, y.Type)
	case e.Op == "&&":
		return t.formula(e, hasAny, Key(whole), Key(part))
	}
	return t.formula(e, hasAll, Key(whole), Key(part))
}

// Whether the array $1 has elements of the array $2.
const (
	hasAny = "cardinality(array_among($2, $1)) > 0"
	hasAll = "cardinality(array_among($2, $1)) = cardinality($2)"
)

// searchable reports whether two types are arrays whose equal elements are equal items of their lists.
func searchable(a, b Type) bool {
	isArray := func(t Type) bool {
		return t.Kind == List && (t.Nested == nil || t.Is(ArrayForm)) && t.Element().Kind != List
	}
	x, y := a.Element(), b.Element()
	_, alike := common(x, y)
	return isArray(a) && isArray(b) && alike && x.IsDate() == y.IsDate() && x.IsJSON() == y.IsJSON() && sameTextual(x, y)
}

// existence translates ?, ?| and ?&.
func (t *translator) existence(e *sql.Binary) Expr {
	texts := sqltype.ArrayOf(Type{Kind: Text})
	keys := Call("json_keys", texts, t.typed(e.X, Text, "the left of "+e.Op))
	if e.Op == "?" {
		return t.formula(e, "array_contains($1, $2)", keys, t.typed(e.Y, Text, "the right of ?"))
	}
	switch sought := t.expr(e.Y, texts); {
	case sought.Equal(Null):
		return Null.As(boolean)
	case !searchable(texts, sought.Type):
		return t.fail(e.Y, sql.WrongType, "ARRAY['a', 'b']", "the right of %s must be an array of texts, not %s", e.Op, sought.Type)
	case e.Op == "?|":
		return t.formula(e, hasAny, keys, sought)
	default:
		return t.formula(e, hasAll, keys, Call("compact", texts, sought))
	}
}

// equalsAny translates x = ANY (array). Without a match it is null if one of the comparisons is.
func (t *translator) equalsAny(e *sql.Binary) Expr {
	var x, array Expr
	if isUntyped(e.Y) {
		x = t.expr(e.X, Type{Kind: Text})
		array = t.expr(e.Y, sqltype.ArrayOf(x.Type))
	} else {
		array = t.typed(e.Y, List, "what follows ANY or ALL")
		x = t.expr(e.X, array.Type.Element())
	}
	switch element := array.Type.Element(); {
	case array.Equal(Null):
		return Null.As(boolean)
	case !x.Equal(Null) && element.Kind != Any && !sameTextual(x.Type, element):
		return t.fail(e, sql.WrongType, "a CAST of one of them", "operator does not exist: %s = %s", x.Type, element)
	}
	return t.formula(e, `CASE WHEN array_contains($2, $1) THEN true
		WHEN cardinality($2) = 0 OR ($1 IS NOT NULL AND cardinality(array_compact($2)) = cardinality($2)) THEN false END`, x, array)
}
