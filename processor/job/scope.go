package job

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

func declaredType(t plan.Type) expr.Type {
	switch t {
	case plan.Text:
		return expr.Text | expr.Null
	case plan.Integer, plan.Float, plan.Decimal:
		return expr.Number | expr.Null
	case plan.Boolean:
		return expr.Bool | expr.Null
	}
	return expr.Any
}

func resultType(a plan.Aggregate) expr.Type {
	switch a.Op.Spec().Gives {
	case aggregate.Count:
		return expr.Number
	case aggregate.Total, aggregate.Float:
		return expr.Number | expr.Null
	case aggregate.List:
		return expr.List | expr.Null
	}
	if t := expr.Tree(a.Arg).Type; t&^expr.Null == expr.List {
		return expr.List | expr.Null
	}
	return expr.Any | expr.Tree(a.Arg).Type&expr.List
}

// scope says what the names in an expression mean: fields of a record, which are gathered as they are used, or members
// of a row, which are there from the start.
type scope struct {
	what     string // for messages
	record   bool   // names are a record's fields
	nested   bool   // of nested objects
	types    map[string]expr.Type
	texts    map[string]*crdt.Notation // of a row: members whose texts come from columns without a type
	exact    map[int]expr.Binding      // of a row, by slot: the Numbers, Scale and Time of its members
	notation *crdt.Notation            // of a CSV record: how its numbers are written
	columns  map[string]plan.Column    // declared ones
	typed    bool                      // a field that is named plainly has the type of its column
	names    []string                  // all of types, in order
	unknown  bool                      // any name will do: what names there are could not be read
	slots    map[string]int
	fields   []plan.Field
	numbers  map[int]bool // fields that are computed with or compared
	input    *plan.Input  // of a record
	owns     bool         // $key and the like are the record's own
	digits   bool         // texts may be Debezium's decimals
	again    map[int]bool // fields that are named more than once

	ofKey bool // for now, names are fields of the record's key

	// other is not nil where the names are a stage's columns, or a join's fields. The scope then has only what, digits and fields besides.
	other resolver

	// Behind a function: the record's scope, the number of fields that the function gives, and the record's fields that are read besides.
	before *scope
	given  int
	kept   []int
}

// resolver says what the names of a scope mean.
type resolver interface {
	// bind returns what a name stands for, or what is wrong with it. exact asks for a field's digits.
	bind(path []string, exact bool) (b expr.Binding, problem string)
	// timeOf is as in expr.Scope.
	timeOf(path []string) (slot int, ok bool)
	// raw reports whether an expression may meet untyped texts.
	raw() bool
}

// add gives a member of a row the next slot. texts is as in expr.Node.
func (s *scope) add(name string, t expr.Type, texts *crdt.Notation) {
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

// know says which numbers the member that was added last has.
func (s *scope) know(numbers expr.Numbers, scale int) {
	slot := len(s.names) - 1
	if s.exact == nil {
		s.exact = make(map[int]expr.Binding)
	}
	s.exact[slot] = expr.Binding{Numbers: numbers, Scale: scale}
	if numbers == expr.Decimals {
		s.types[s.names[slot]] = expr.Number | expr.Null
	}
}

// untyped returns how the texts of a field or member were written if they come from a column without a type, else nil.
func (s *scope) untyped(path []string) *crdt.Notation {
	name := strings.Join(path, ".")
	if !s.record {
		return s.texts[name]
	}
	if s.columns[name].Type != plan.Untyped {
		return nil
	}
	return s.notation
}

// compute marks a field that is computed with or compared.
func (s *scope) compute(slot int) {
	if s.numbers == nil {
		s.numbers = make(map[int]bool)
	}
	s.numbers[slot] = true
}

// computeWith marks all fields that an expression reads.
func (s *scope) computeWith(p *expr.Program) {
	for _, f := range expr.Tree(p).Fields() {
		s.compute(f.Slot)
	}
}

// required returns the slots of the record's fields that expressions can't do without, in order.
func (s *scope) required(programs []*expr.Program) (slots []int) {
	for _, p := range programs {
		if slot, ok := p.Bare(); ok && slot < len(s.fields) && s.fields[slot].Name == "null" { // the word alone reads that field
			slots = append(slots, slot)
		}
		for _, f := range expr.Tree(p).RequiredFields() {
			slots = append(slots, f.Slot)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(lists.Filter(slots, func(slot int) bool { return slot >= s.given }))))
}

// forExpressions returns the scope as it stands, for an expression.
func (s *scope) forExpressions() expr.Scope {
	return expr.Scope{What: s.what, Record: s.record, Raw: s.raw(), Digits: s.digits, Field: s.binder(false), Exact: s.binder(true), TimeOf: s.timeOf}
}

// binder returns what tells an expression of the scope's names. exact is as for field.
func (s *scope) binder(exact bool) func(path []string) (expr.Binding, string) {
	return func(path []string) (expr.Binding, string) {
		if s.other != nil {
			return s.other.bind(path, exact)
		}
		slot, t, problem := s.field(path, exact)
		if b, ok := s.exact[slot]; ok && !s.unknown {
			b.Slot, b.Type, b.Texts = slot, t, s.untyped(path)
			return b, problem
		}
		c := s.column(strings.Join(path, "."))
		numbers := map[plan.Type]expr.Numbers{plan.Integer: expr.Integers, plan.Float: expr.Floats, plan.Decimal: expr.Decimals}[c.Type]
		return expr.Binding{Slot: slot, Type: t, Numbers: numbers, Scale: c.Scale, Texts: s.untyped(path), Declared: s.typed && c.Type != plan.Untyped}, problem
	}
}

// raw reports whether an expression may meet untyped texts.
func (s *scope) raw() bool {
	return s.notation != nil || s.texts != nil || s.other != nil && s.other.raw()
}

// field returns the slot and type of a name, or what is wrong with it. exact asks for the field's digits.
func (s *scope) field(path []string, exact bool) (slot int, t expr.Type, problem string) {
	if !s.record {
		return s.member(strings.Join(path, "."))
	}
	if s.before != nil {
		return s.keep(path, exact)
	}
	name := strings.Join(path, ".")
	if name == plan.ItemField && s.input != nil && s.input.Reading.Items != nil {
		return 0, expr.Any | expr.List, ""
	}
	t, problem, own := s.ownType(path)
	if own {
		if problem != "" {
			return 0, expr.Any, problem
		}
	} else if t = expr.Any; s.nested {
		for _, part := range path {
			if strings.Contains(part, ".") {
				return 0, t, fmt.Sprintf("%q: a json name with a dot in it is not supported (nested names are written a.b)", part)
			}
		}
		if t, problem = columnType(s.input, s.describe(name, false)); problem != "" {
			return 0, expr.Any, problem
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
	f := s.describe(name, own)
	f.Exact = exact && !own && f.Type == plan.Untyped
	slot, ok := s.slots[slotName(f)]
	if !ok {
		if len(s.fields) >= MaxFields {
			return 0, t, fmt.Sprintf("more than %d fields of one source", MaxFields)
		}
		slot = len(s.fields)
		s.slots[slotName(f)] = slot
		s.fields = append(s.fields, f)
	} else if s.again != nil {
		s.again[slot] = true
	}
	return slot, t, ""
}

// slotName tells a field that is read from its digits from the same one read plainly, and a field of the key from one of the value.
func slotName(f plan.Field) string {
	name := f.Name
	if f.Exact {
		name = "\xff" + name // no name is like it, since names are UTF-8
	}
	if f.OfKey {
		name = "\xfd" + name
	}
	return name
}

func (s *scope) member(name string) (slot int, t expr.Type, problem string) {
	if slot, ok := s.slots[name]; ok {
		return slot, s.types[name], ""
	}
	if s.unknown {
		return 0, expr.Any | expr.List, ""
	}
	return 0, expr.Any, fmt.Sprintf("unknown name %q%s", strict.Shorten(name), strict.DidYouMean(name, s.names))
}
