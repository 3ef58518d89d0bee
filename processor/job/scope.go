package job

import (
	"fmt"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
)

// typeSet is what is known of a value before any record is seen: the kinds it may have.
type typeSet uint8

const (
	nullType typeSet = 1 << iota
	boolType
	numberType
	textType
	anyType = nullType | boolType | numberType | textType
)

// String names the types other than null.
func (t typeSet) String() string {
	if t&^nullType == 0 {
		return "null"
	}
	if t|nullType == anyType {
		return "anything"
	}
	names := map[typeSet]string{boolType: "true or false", numberType: "a number", textType: "a text"}
	has := lists.Filter([]typeSet{boolType, numberType, textType}, func(one typeSet) bool { return t&one != 0 })
	return strings.Join(lists.Map(has, func(one typeSet) string { return names[one] }), " or ")
}

// fits reports whether a value of type t may be of a type in want. Null fits everywhere.
func (t typeSet) fits(want typeSet) bool { return t&^nullType == 0 || t&want != 0 }

func declaredType(t Type) typeSet {
	switch t {
	case Text:
		return textType | nullType
	case Integer, Float:
		return numberType | nullType
	case Boolean:
		return boolType | nullType
	}
	return anyType
}

func resultType(op crdt.Op) typeSet {
	switch op.Spec().Gives {
	case aggregate.Count:
		return numberType
	case aggregate.Total, aggregate.Float:
		return numberType | nullType
	}
	return anyType
}

// scope says what the names in an expression mean: fields of a record, which are gathered as they are used, or members
// of a row, which are there from the start.
type scope struct {
	what     string // for messages
	record   bool   // names are a record's fields
	nested   bool   // of nested objects
	types    map[string]typeSet
	texts    map[string]*crdt.Notation // of a row: members whose texts come from columns without a type
	notation *crdt.Notation            // of a CSV record: how its numbers are written
	columns  map[string]Type           // CSV: declared columns
	names    []string                  // all of types, in order
	unknown  bool                      // any name will do: what names there are could not be read
	slots    map[string]int
	fields   []Field
	numbers  map[int]bool // fields that are computed with or compared
	reads    map[int]bool // where not nil, fields read are marked
	optional int          // above zero, fields read are not marked: the expression answers for their absence
	input    *Input       // of a record
	owns     bool         // $key and the like are the record's own
	digits   bool         // see loosen
	again    map[int]bool // fields that are named more than once

	// Behind a function: the record's scope, the number of fields that the function gives, and the record's fields that are read besides.
	before *scope
	given  int
	kept   []int
}

// add gives a member of a row the next slot. texts is as for Program.
func (s *scope) add(name string, t typeSet, texts *crdt.Notation) {
	if texts != nil {
		if s.texts == nil {
			s.texts = make(map[string]*crdt.Notation)
		}
		s.texts[name] = texts
	}
	s.types[name] = t
	s.slots[name] = len(s.names)
	s.names = append(s.names, name)
}

// declare makes a CSV column known.
func (s *scope) declare(name string, t Type) {
	if s.columns == nil {
		s.columns = make(map[string]Type)
	}
	s.columns[name] = t
	s.types[name] = declaredType(t)
	s.names = append(s.names, name)
}

// untyped returns how the texts of a field or member were written if they come from a column without a type, else nil.
func (s *scope) untyped(path []string) *crdt.Notation {
	name := strings.Join(path, ".")
	if !s.record {
		return s.texts[name]
	}
	if s.columns[name] != Untyped {
		return nil
	}
	return s.notation
}

// compute marks fields that are computed with or compared.
func (s *scope) compute(slots ...int) {
	if s.numbers == nil {
		s.numbers = make(map[int]bool)
	}
	for _, slot := range slots {
		s.numbers[slot] = true
	}
}

// raw reports whether an expression may meet untyped texts.
func (s *scope) raw() bool { return s.notation != nil || s.texts != nil }

// field returns the slot and type of a name, or what is wrong with it.
func (s *scope) field(path []string) (slot int, t typeSet, problem string) {
	if !s.record {
		return s.member(strings.Join(path, "."))
	}
	if s.before != nil {
		return s.keep(path)
	}
	name := strings.Join(path, ".")
	t, problem, own := s.ownType(path)
	if own {
		if problem != "" {
			return 0, anyType, problem
		}
	} else if t = anyType; s.nested {
		for _, part := range path {
			if strings.Contains(part, ".") {
				return 0, t, fmt.Sprintf("%q: a json name with a dot in it is not supported (nested names are written a.b)", part)
			}
		}
		if t, problem = s.input.typeOf(s.describe(name, false)); problem != "" {
			return 0, anyType, problem
		}
	} else {
		if len(path) > 1 {
			return 0, t, fmt.Sprintf(`%s: csv has no nested fields (a column of that name is written $[%q])`, name, name)
		}
		known, ok := s.types[name]
		if s.types != nil && !ok {
			return 0, t, fmt.Sprintf("unknown column %q%s", strict.Shorten(name), strict.DidYouMean(name, s.names))
		}
		if ok {
			t = known
		}
	}
	slot, ok := s.slots[name]
	if !ok {
		if len(s.fields) == MaxFields {
			return 0, t, fmt.Sprintf("more than %d fields of one source", MaxFields)
		}
		slot = len(s.fields)
		s.slots[name] = slot
		s.fields = append(s.fields, s.describe(name, own))
	} else if s.again != nil {
		s.again[slot] = true
	}
	if s.reads != nil && s.optional == 0 {
		s.reads[slot] = true
	}
	return slot, t, ""
}

func (s *scope) member(name string) (slot int, t typeSet, problem string) {
	if slot, ok := s.slots[name]; ok {
		return slot, s.types[name], ""
	}
	if s.unknown {
		return 0, anyType, ""
	}
	return 0, anyType, fmt.Sprintf("unknown name %q%s", strict.Shorten(name), strict.DidYouMean(name, s.names))
}
