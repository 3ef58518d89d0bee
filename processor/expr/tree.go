package expr

import (
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
)

// Type is what is known of a value before any record is seen: the kinds it may have.
type Type uint8

// The kinds of values.
const (
	Null Type = 1 << iota
	Bool
	Number
	Text
	List
	// Any is what a field of a record may hold, which is never a List.
	Any = Null | Bool | Number | Text
)

// String names the types other than null.
func (t Type) String() string {
	if t&^Null == 0 {
		return "null"
	}
	if (t|Null)&Any == Any {
		return "anything"
	}
	names := map[Type]string{Bool: "true or false", Number: "a number", Text: "a text", List: "a list"}
	has := lists.Filter([]Type{Bool, Number, Text, List}, func(one Type) bool { return t&one != 0 })
	return strings.Join(lists.Map(has, func(one Type) string { return names[one] }), " or ")
}

// fits reports whether a value of type t may be of a type in want. Null fits everywhere.
func (t Type) fits(want Type) bool { return t&^Null == 0 || t&want != 0 }

// Numbers says which numbers a part gives. Integers and Floats are known only of a declared column and of some calls.
type Numbers uint8

// The kinds of numbers. The zero Numbers stands for all.
const (
	Integers Numbers = iota + 1
	Floats
	// Each of these holds the one before it exactly. Only Decimals decide the type of a column.
	Counted  // integers, as counts, literals and arithmetic give them
	Written  // floats that come from literals, and so have at most Scale places: beside a decimal they are decimals
	Decimals // decimals of exactly Scale places
)

// Op says what a Node does.
type Op uint8

// The kinds of nodes.
const (
	Literal     Op = iota + 1 // Name is the canonical form of Value
	Field                     // Name is Path, joined by dots
	Unary                     // Name is !, - or +
	Binary                    // Name is the operator, with && and || for and and or
	In                        // Args are the value, then the items of the list
	Coalesce                  // Name is ?? or coalesce
	Conditional               // Args are the condition and the two branches
	Call                      // Name is the function
	Convert                   // changes the kind of its one argument, by the function Name if there is one; no text writes it
	Row                       // makes a list of its arguments
	Index                     // Args are a list and the number of an item
	Computed                  // a name whose Binding computes it
)

// Node is a part of a checked expression. It never changes once its Program is made.
type Node struct {
	Op      Op
	Type    Type
	Numbers Numbers
	Scale   int  // of Written and Decimals
	Time    bool // the part gives a time, or null
	// NullFails says that the part is an error where it would give null.
	NullFails bool
	// Copies says that the part stands in a call of copied, so it may give a special value as a text.
	Copies bool
	At     int // the character of the expression where it stands, from 0
	Name   string
	Args   []*Node
	// Texts says how numbers are written in the texts that the part gives, where all of them come from columns without a type;
	// else it is nil.
	Texts *crdt.Notation
	Shape *Shape // of a list that an earlier stage has made; else nil

	Value crdt.Value // of a Literal
	Path  []string   // of a Field
	Slot  int        // of a Field, in the record or row

	compute  evalFn    // of what is Computed
	evaluate evaluator // of a Call
	// A Field that is taken as a time is timed if its Scope has a slot for that; see Scope.TimeOf.
	timed    bool
	timeSlot int
}

// Canon returns a form of the expression that does not depend on how it is written. A job's meaning is a hash over it, so it never
// changes.
func (n *Node) Canon() string {
	if n.Copies {
		plain := *n
		plain.Copies = false
		return "(" + copiedName + " " + plain.Canon() + ")"
	}
	name := n.Name
	switch n.Op {
	case Literal:
		return name
	case Field:
		return "$[" + strings.Join(lists.Map(n.Path, strconv.Quote), "][") + "]"
	case Convert:
		return n.Args[0].Canon()
	case Coalesce:
		name = "??"
	}
	return "(" + name + " " + strings.Join(lists.Map(n.Args, (*Node).Canon), " ") + ")"
}

// walk calls visit with n and all its parts, except those of a node for which it returns false.
func (n *Node) walk(visit func(*Node) bool) {
	if visit(n) {
		for _, arg := range n.Args {
			arg.walk(visit)
		}
	}
}

// Has reports whether the expression, or any part of it, matches.
func (n *Node) Has(matches func(*Node) bool) (found bool) {
	n.walk(func(part *Node) bool {
		found = found || matches(part)
		return !found
	})
	return found
}

// Functions returns the names of the built-in functions that the expression calls.
func (n *Node) Functions() (names []string) {
	n.walk(func(part *Node) bool {
		if part.Op == Call || part.Op == Coalesce && part.Name == coalesceName || part.Op == Convert && part.Name != "" {
			names = append(names, part.Name)
		} else if part.Op == Row || part.Op == Index {
			names = append(names, rowName)
		}
		if part.Copies {
			names = append(names, copiedName)
		}
		return true
	})
	return names
}

// Fields returns each part of the expression that reads a field.
func (n *Node) Fields() []*Node { return n.fields(true) }

// RequiredFields is Fields without those under ?? and coalesce, where the expression answers for their absence.
func (n *Node) RequiredFields() []*Node { return n.fields(false) }

func (n *Node) fields(optional bool) (fields []*Node) {
	n.walk(func(part *Node) bool {
		if part.Op == Field {
			fields = append(fields, part)
		}
		return optional || part.Op != Coalesce
	})
	return fields
}

// eitherTexts returns the Texts of an expression that gives what one of its parts gives.
func eitherTexts(parts ...*Node) *crdt.Notation {
	var all *crdt.Notation
	for _, p := range parts {
		switch {
		case p.Type&Text == 0:
		case p.Texts == nil || all != nil && *all != *p.Texts:
			return nil
		default:
			all = p.Texts
		}
	}
	return all
}
