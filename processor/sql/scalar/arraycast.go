package scalar

import (
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
)

// isFlatArray reports whether a value is an array of single values, or an aggregate's list of such.
func isFlatArray(x Expr) bool {
	return x.Type.Kind == List && (x.Type.Is(ArrayForm) || isSplit(x)) && x.Type.Element().Kind != List
}

// eachItem returns the array of what f makes of each element of a flat array.
func eachItem(array Expr, f func(item Expr) Expr) Expr {
	array = array.AsArray()
	element := array.Type.Element()
	if n := array.Type.Inner; n != nil && n.Form == ArrayForm { // an aggregate's, which knows more
		element = n.Parts[0]
	}
	item := f(OfPart(Field(Type{Kind: Any}, expr.EachItem), element))
	return Call("each", sqltype.ArrayOf(item.Type), array, Quoted(asPart(item).String()))
}

// castItems casts each element of a flat array.
func (t *translator) castItems(e *sql.Cast, array Expr) Expr {
	return eachItem(array, func(item Expr) Expr {
		return t.apart(&sql.Cast{Pos: e.Pos, X: translated{e.Pos, item}, To: e.To.Parts[0].Type})
	})
}

// movesInZone reports whether a cast is between instants and local times, in a zone where those differ.
func (t *translator) movesInZone(from, to Type) bool {
	return t.reader != nil && t.reader.Zone != "" && from.IsTime() && to.IsTime() && from.IsLocal() != to.IsLocal()
}

// quotedItem is the text $1 as it stands within an array.
const quotedItem = `CASE WHEN $1 ~* '^(null)?$|[{},"\\\s\v]' THEN '"' || regexp_replace($1, '["\\]', '\\\&', 'g') || '"' ELSE $1 END`

// arrayText returns a flat array as PostgreSQL prints it.
func (t *translator) arrayText(at sql.Node, array Expr) Expr {
	items := eachItem(array, func(item Expr) Expr {
		return t.formula(at, quotedItem, asText(t.printed([]sql.Expr{translated{at.Place(), item}})[0]))
	})
	return t.formula(at, "'{' || array_to_string($1, ',', 'NULL') || '}'", items)
}

// joinedArrays translates || with an array on one side, and an array or an element on the other. It reports whether e is that.
func (t *translator) joinedArrays(e *sql.Binary, x, y Expr) (Expr, bool) {
	isElement := func(x Expr) bool { return x.Type.Kind != List && !x.Equal(Null) }
	x, y = x.AsArray(), y.AsArray()
	call := func(name string) Expr { // the parameter of a formula would lose a time's kind
		return t.apart(&sql.Call{Pos: e.Pos, Name: name, Args: []sql.Expr{translated{e.Pos, x}, translated{e.Pos, y}}})
	}
	switch {
	case x.Type.Is(ArrayForm) && holds(x.Type, y.Type): // here null is as an empty array
		return Call("coalesce", x.Type, Call("chain", x.Type, x, y), x, y), true
	case x.Type.Is(ArrayForm) && isElement(y) && !isUntyped(e.Y):
		return call("array_append"), true
	case y.Type.Is(ArrayForm) && isElement(x) && !isUntyped(e.X):
		return call("array_prepend"), true
	}
	return Null, false
}
