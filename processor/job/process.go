package job

import (
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// MaxProcessFields bounds the arguments of a user's function, and the fields that it gives.
const MaxProcessFields = 256

var (
	processorName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_-]{0,62}$`)
	argumentName  = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]{0,62}$`)
)

const (
	callExpected  = "processor.function, such as zones.zone"
	takesExpected = "the function's parameters and their types such as {lat: float, lon: float}"
	givesExpected = "the fields that the function gives and their types such as {zone: text, net: float}"
	withExpected  = `parameters and expressions such as {lat: "pos.lat"}`
)

// process reads a source's function. It returns what key and aggregates can name: the record's fields alone where there is none.
func (p *parser) process(m strict.Pair, what string, s *scope, in *plan.Input) *scope {
	if !m.Given() {
		return s
	}
	n := m.Value
	fields := p.Fields(n, what, "call", "version", "takes", "with", "gives")
	if n.Kind != yaml.MappingNode {
		return s
	}
	f := &plan.Process{Recorded: p.job.Plan.Pipe != nil}
	in.Process = f
	f.Processor, f.Function, f.Version = p.call(n, fields, what, callExpected)
	if t, ok := p.Need(n, fields, what, "takes", takesExpected); ok {
		f.Takes = p.takes(t, fields["with"], what, s)
	}
	if g, ok := p.Need(n, fields, what, "gives", givesExpected); ok {
		for _, c := range p.typed(g, what+".gives", givesExpected) {
			f.Gives = append(f.Gives, c.Column)
		}
	}
	return s.behind(f.Gives)
}

// takes reads a function's parameters, and what they get.
func (p *parser) takes(n *yaml.Node, with strict.Pair, what string, s *scope) (out []plan.Taken) {
	given := make(map[string]strict.Pair)
	var expressions []strict.Pair
	if with.Given() {
		expressions = p.Pairs(with.Value, what+".with", withExpected)
	}
	for _, member := range expressions {
		given[member.Key.Value] = member
	}
	for _, c := range p.typed(n, what+".takes", takesExpected) {
		out = append(out, plan.Taken{Column: c.Column, Program: p.argument(c, given[c.Name], what, s)})
		delete(given, c.Name)
	}
	for _, member := range expressions {
		if _, left := given[member.Key.Value]; left {
			p.Fail(member.Key, "a parameter that is listed under takes", "%s.with has %q, which the function does not take", what, strict.Shorten(member.Key.Value))
		}
	}
	return out
}

// declared is a name with its type, and its position.
type declared struct {
	plan.Column
	at strict.Pair
}

// typed reads names with their types.
func (p *parser) typed(n *yaml.Node, what, expected string) []declared {
	var out []declared
	for i, member := range p.Pairs(n, what, expected) {
		name := member.Key.Value
		if i == MaxProcessFields {
			p.Fail(member.Key, "", "%s has more than %d members", what, MaxProcessFields)
			break
		}
		if !argumentName.MatchString(name) {
			p.Fail(member.Key, "a name of letters, digits and _", "%s has the name %q", what, strict.Shorten(name))
			continue
		}
		if t, ok := p.Choice(member.Value, "the type of "+strict.Shorten(name), plainTypes...); ok {
			out = append(out, declared{plan.Column{Name: name, Type: typeNamed(t)}, member})
		}
	}
	if n.Kind == yaml.MappingNode && len(n.Content) == 0 {
		p.Fail(n, expected, "%s is empty", what)
	}
	return out
}

// argument compiles what a function's parameter gets: an expression, or the field of its name, as the declared type.
func (p *parser) argument(c declared, expression strict.Pair, what string, s *scope) *expr.Program {
	if slices.Contains(p.ids, c.at.Key) {
		return plan.RecordID
	}
	var prog *expr.Program
	if expression.Given() {
		want := expr.Any
		if c.Type == plan.Boolean {
			want = expr.Bool
		}
		prog = p.expression(expression.Value, what+".with."+c.Name, s, want)
	} else {
		prog = p.field(c.at.Key, c.Name, s)
	}
	if prog == nil {
		return nil
	}
	if c.Type == plan.Boolean {
		return expr.AsBool(prog, what+".takes."+c.Name)
	}
	return expr.As(prog, map[plan.Type]string{plan.Text: "string", plan.Integer: "int", plan.Float: "float"}[c.Type], what+".takes."+c.Name)
}

// behind returns the scope of what comes after a function: its fields hide those of the record that have their names.
func (s *scope) behind(gives []plan.Column) *scope {
	after := &scope{what: s.what, record: true, nested: s.nested, notation: s.notation, slots: make(map[string]int), before: s, digits: s.digits, typed: s.typed,
		columns: make(map[string]plan.Column), given: len(gives)}
	for i, c := range gives {
		after.slots[c.Name], after.columns[c.Name] = i, c
		after.fields = append(after.fields, plan.Field{Name: c.Name, Type: c.Type})
	}
	return after
}

// keep returns the slot of a field that the function gives or, where it gives none of that name, of the record's.
func (s *scope) keep(path []string, exact bool) (slot int, t expr.Type, problem string) {
	name := strings.Join(path, ".")
	slot, known := s.slots[name]
	if known && slot < s.given {
		return slot, declaredType(s.columns[name].Type), ""
	}
	from, t, problem := s.before.field(path, exact)
	if problem != "" {
		return 0, t, problem
	}
	f := s.before.fields[from]
	if slot, known = s.slots[slotName(f)]; !known {
		slot = len(s.fields)
		s.slots[slotName(f)], s.columns[name] = slot, s.before.column(name)
		s.fields, s.kept = append(s.fields, f), append(s.kept, from)
	}
	return slot, t, ""
}

// close tells the function's source what key and aggregates read.
func (s *scope) close(f *plan.Process) {
	f.Fields, f.Record = s.fields, s.kept
	for slot := range s.numbers {
		if slot >= s.given {
			s.before.compute(s.kept[slot-s.given])
		}
	}
}
