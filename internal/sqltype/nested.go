package sqltype

import (
	"cmp"
	"slices"
	"strings"
)

// Nested says what a List holds.
type Nested struct {
	Form  Form
	Names []Name // of a row's members
	Parts []Type // the members of a row, the element of an array, or the key and the value of a map
}

// Name is the name of a row's member.
type Name struct {
	Text    string // as SQL folds it
	Written string // as values spell it
}

// Form is a kind of Nested, by the name of its type.
type Form string

// The forms. A pair is an entry of a map, or an element with its number.
const (
	RowForm   Form = "row"
	ArrayForm Form = "array"
	MapForm   Form = "map"
	PairForm  Form = "pair"
)

// ListOf returns the type of a form with some parts, which have no names.
func ListOf(f Form, parts ...Type) Type {
	return Type{Kind: List, Nested: &Nested{Form: f, Parts: parts}}
}

// ArrayOf returns the type of arrays with elements of a type.
func ArrayOf(element Type) Type { return ListOf(ArrayForm, element) }

// Is reports whether the type is nested in that form.
func (t Type) Is(f Form) bool { return t.Nested != nil && t.Nested.Form == f }

// Element returns the type of an array's elements. That of another list's is Any.
func (t Type) Element() Type {
	if t.Is(ArrayForm) {
		return t.Nested.Parts[0]
	}
	return Type{Kind: Any}
}

// Member returns the position of a row's member, or -1. Letter case matters only where it tells two members apart.
func (t Type) Member(name string) int {
	if !t.Is(RowForm) {
		return -1
	}
	if i := slices.IndexFunc(t.Nested.Names, func(n Name) bool { return n.Written == name }); i >= 0 {
		return i
	}
	return slices.IndexFunc(t.Nested.Names, func(n Name) bool { return strings.EqualFold(n.Written, name) })
}

// HasJSON reports whether the type is JSON, or has a part that is.
func (t Type) HasJSON() bool {
	n := cmp.Or(t.Nested, t.Inner)
	return t.Kind == JSON || (t.Kind == List && n != nil && slices.ContainsFunc(n.Parts, Type.HasJSON))
}
