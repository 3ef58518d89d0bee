package scalar

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
)

// maxMembers bounds the members of a row.
const maxMembers = 1024

// nestedType is TypeOf for a type with parts, whose types ofPart gives.
func nestedType(t sql.Type, ofPart func(sql.Type) (Type, error)) (Type, error) {
	n := &Nested{Form: sqltype.Form(t.Name)}
	for i, part := range t.Parts {
		typ, err := ofPart(part.Type)
		if _, ok := textualKinds[part.Type.Name]; ok && err != nil {
			return Type{}, sql.Errorf(part.Type, sql.Unsupported, "TEXT, and a cast where it is used", "a nested %s is not supported", part.Type.Name)
		}
		if err != nil {
			return Type{}, err
		}
		switch {
		case i == maxMembers:
			return Type{}, sql.Errorf(part.Name, sql.TooComplex, "", "a row of more than %d members", maxMembers)
		case n.Form == MapForm && i == 0 && typ.Base() != Text && typ.Kind != Int:
			return Type{}, sql.Errorf(part.Type, sql.Unsupported, "texts or integers", "the keys of a map are %s", typ)
		case n.Form == RowForm && slices.ContainsFunc(n.Names, func(other sqltype.Name) bool { return other.Written == part.Name.Written }):
			return Type{}, sql.Errorf(part.Name, sql.WrongValue, "another name", "the name %q is taken", part.Name.Written)
		case n.Form == RowForm:
			n.Names = append(n.Names, sqltype.Name{Text: part.Name.Text, Written: part.Name.Written})
		}
		typ.Micros = typ.IsTime() && !typ.IsDate() && (len(part.Type.Args) == 0 || part.Type.Args[0] > 3)
		n.Parts = append(n.Parts, typ)
	}
	return Type{Kind: List, Nested: n}, nil
}

// holds reports whether the values of another type are values of t as they are.
func holds(t, other Type) bool {
	a, b := t.Nested, other.Nested
	if a == nil || b == nil {
		widens := (t.Kind == Float && other.Kind == Int) || (t.Kind == Decimal && other.Kind == Decimal && t.Scale < 0)
		return widens || (a == b && t.Base() == other.Base() && t.Scale == other.Scale && t.IsDate() == other.IsDate() && (t.Micros || !other.Micros))
	}
	sameName := func(x, y sqltype.Name) bool { return x.Written == y.Written }
	return a.Form == b.Form && slices.EqualFunc(a.Names, b.Names, sameName) && slices.EqualFunc(a.Parts, b.Parts, holds)
}

// asPart returns x as a nested value holds it.
func asPart(x Expr) Expr {
	if x.Type.IsDate() {
		return asText(x)
	}
	return x
}

// OfPart returns the value of a type that a part of a nested value holds. A job file does not know the types of parts.
func OfPart(part Expr, typ Type) Expr {
	switch {
	case typ.IsTime():
		return timestamp(typ, part).As(typ)
	case typ.Kind == Decimal && typ.Scale < 0:
		return Call("numeric", typ, part)
	}
	return Typed(part.As(typ))
}

// flatRow returns the list of any number of values.
func flatRow(items []Expr) Expr {
	typ := Type{Kind: List}
	switch n := len(items); {
	case n == 0:
		return Call("steps", typ, Whole(1), Whole(0), Whole(1))
	case n > expr.MaxArguments:
		return Call("chain", typ, flatRow(items[:n/2]), flatRow(items[n/2:]))
	}
	return Call("row", typ, lists.Map(items, asPart)...)
}

// NameOf returns the name of a row's member as a query would write it at a place.
func NameOf(n sqltype.Name, at sql.Pos) sql.Name {
	return sql.Name{Pos: at, Text: n.Text, Written: n.Written}
}

// MemberOf returns the member at a position of a row.
func MemberOf(row Expr, i int) Expr {
	n := row.Type.Nested
	return OfPart(Call("member", Type{Kind: Any}, row, Quoted(n.Names[i].Written)), n.Parts[i])
}

// part translates a member of a row, a value of a map or an element of an array. What is not there is null.
func (t *translator) part(e *sql.Index, x Expr) Expr {
	switch n := x.Type.Nested; {
	case e.Dot && !x.Type.Is(RowForm):
		return t.fail(e, sql.WrongType, "a ROW with names before the dot", "column notation applied to %s, which is not a composite type", x.Type)
	case e.Dot || (n.Form == RowForm && isUntyped(e.At)):
		name := t.constant(e.At, "a member")
		if i := x.Type.Member(name); i >= 0 {
			return MemberOf(x, i)
		}
		names := lists.Map(n.Names, func(n sqltype.Name) string { return n.Written })
		return t.fail(e, sql.UnknownColumn, "", "field %q does not exist in the row%s", strict.Shorten(name), strict.DidYouMean(name, names))
	case n.Form == MapForm:
		return OfPart(Call("member", Type{Kind: Any}, x, asText(t.typed(e.At, n.Parts[0].Base(), "the key"))), n.Parts[1])
	case n.Form == ArrayForm:
		at := t.typed(e.At, Int, "the index")
		if i, constant := integer(at); constant && i < 1 {
			return Null.As(n.Parts[0])
		}
		return OfPart(item(x, fromZero(at)), n.Parts[0])
	default:
		i, ok := integer(t.typed(e.At, Int, "the index"))
		if !ok || i < 1 || i > int64(len(n.Parts)) {
			return t.fail(e.At, sql.WrongValue, fmt.Sprint("a constant from 1 to ", len(n.Parts)), "the row has no such member")
		}
		if n.Form == RowForm {
			return MemberOf(x, int(i-1))
		}
		return OfPart(item(x, Whole(i-1)), n.Parts[i-1])
	}
}

// castNested casts to a type with parts. The members of rows go by position.
func (t *translator) castNested(e *sql.Cast) Expr {
	to, err := ColumnType(e.To)
	if err != nil {
		t.err = err
		return Null
	}
	to = AsDeclared(to, e.To)
	if c, ok := e.X.(*sql.Call); ok && c.Name == e.To.Name {
		return t.construct(e, c.Args, to)
	}
	x := t.expr(e.X, to)
	collected := Type{Kind: List, Nested: x.Type.Inner}
	switch {
	case x.Equal(Null):
		return Call("list", to, x)
	case to.Is(ArrayForm) && isFlatArray(x) && t.movesInZone(x.Type.Element(), to.Element()):
		return t.castItems(e, x)
	case holds(to, x.Type) && keepsTextuals(to, x.Type):
		return x.As(to)
	case x.Type.Is(ArrayForm) && x.Type.Inner != nil && holds(to, collected) && keepsTextuals(to, collected):
		return x.As(to)
	case to.Is(ArrayForm) && to.Element().Base() == Text && !to.Element().IsTextual() && isSplit(x):
		return x.As(to)
	case to.Is(ArrayForm) && to.Element().Kind != List && isFlatArray(x):
		return t.castItems(e, x)
	case to.Is(RowForm) && x.Type.Is(RowForm):
		members := lists.Map(x.Type.Nested.Names, func(n sqltype.Name) sql.Expr { return sql.MemberOf(e.X, NameOf(n, e.Pos)) })
		return Choice(IsNull(x), Null, t.construct(e, members, to), to)
	}
	return t.fail(e, sql.WrongType, "a type whose parts have the same names and types", "cannot cast type %s to %s", x.Type, e.To)
}

// isSplit reports whether a list without a type has the parts of a text.
func isSplit(x Expr) bool {
	p := x.root
	return (p.form == callForm && p.name == "split") ||
		(p.form == choiceForm && slices.ContainsFunc(p.args[1:], func(arg *part) bool { return isSplit(Expr{root: arg}) }))
}

// construct returns the value of a cast's type that has some parts.
func (t *translator) construct(e *sql.Cast, parts []sql.Expr, to Type) Expr {
	defs := e.To.Parts
	if len(parts)%len(defs) != 0 || (to.Is(RowForm) && len(parts) != len(defs)) {
		return t.fail(e, sql.WrongType, "", "cannot cast a row of %d values to %s", len(parts), e.To)
	}
	var items []Expr
	for i, part := range parts {
		def := defs[i%len(defs)]
		at := part.Place()
		at.Zone = e.Zone
		x := t.expr(&sql.Cast{Pos: at, X: part, To: def.Type}, Type{})
		if to.Is(RowForm) {
			items = append(items, Quoted(def.Name.Written))
		} else if to.Is(MapForm) && i%2 == 0 {
			x = asText(x)
		}
		items = append(items, x)
	}
	switch {
	case to.Is(RowForm):
		return Call("object", to, flatRow(items))
	case to.Is(MapForm):
		return Call("map_of", to, flatRow(items))
	}
	return flatRow(items).As(to)
}
