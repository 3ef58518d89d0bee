package job

import (
	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/plan"
)

// readAs reads in which engine's way a source takes its records.
func (p *parser) readAs(member strict.Pair, what string, in *plan.Input) {
	if in.Reading.Mistyped == plan.ConvertOrNull {
		p.Fail(member.Key, p.sourceMap.Say("mistyped: convert"), "%s already defines which values are null", what)
	}
	m := p.Fields(member.Value, what, "value", "key", "instants", "types", "minus_zero", "missing")
	if in.Format != recordformat.JSON {
		p.without(m, "a source that is not JSON", p.sourceMap.Say("format: json"), "value", "missing")
	}
	as := &in.Reading.As
	as.Value = oneOf(p, m["value"], what+".value", recordformat.Readers)
	as.Key = oneOf(p, m["key"], what+".key", recordformat.Readers)
	as.Instants = oneOf(p, m["instants"], what+".instants", recordformat.AllInstants)
	as.SignedZeros = p.choice(m["minus_zero"], what+".minus_zero", "invalid") != ""
	as.Required = p.choice(m["missing"], what+".missing", "invalid") != ""
	if as.Value == "" && as.Key == "" && !as.SignedZeros && !as.Required {
		p.Fail(member.Key, "value, key, minus_zero or missing", "%s has no effect", what)
	}
	if types := m["types"]; types.Given() {
		as.Types = p.declaredMembers(types.Value, what+".types", 0)
	}
}

func oneOf[T ~string](p *parser, m strict.Pair, what string, allowed []T) T {
	return T(p.choice(m, what, lists.Map(allowed, func(name T) string { return string(name) })...))
}

// declaredMembers reads names with the types of another engine. depth counts the types around them.
func (p *parser) declaredMembers(n *yaml.Node, what string, depth int) []recordformat.Declared {
	members := p.Pairs(n, what, "names and types such as {id: bigint}")
	if len(members) > MaxColumns {
		p.Fail(n, "", "%s has more than %d names", what, MaxColumns)
		return nil
	}
	return lists.Map(members, func(member strict.Pair) recordformat.Declared { return p.declaredType(member, what, depth) })
}

func (p *parser) declaredType(member strict.Pair, what string, depth int) recordformat.Declared {
	d := recordformat.Declared{Name: member.Key.Value}
	n := member.Value
	switch {
	case n.Kind != yaml.MappingNode:
		d.Type = oneOf(p, member, what, recordformat.SingleTypes)
	case len(n.Content) != 2:
		p.Fail(n, "one, such as {array: int}, {map: text} or {row: {id: int}}", "a type in %s specifies %d types", what, len(n.Content)/2)
	case depth == MaxNesting:
		p.Fail(n, "any for the more deeply nested values", "%s is nested more than %d levels deep", what, MaxNesting)
	default:
		for kind, inner := range p.Fields(n, what, string(recordformat.Row), string(recordformat.Array), string(recordformat.Map)) {
			d.Type = recordformat.Type(kind)
			if d.Type == recordformat.Row {
				d.Parts = p.declaredMembers(inner.Value, what, depth+1)
			} else {
				d.Parts = []recordformat.Declared{p.declaredType(inner, what, depth+1)}
			}
		}
	}
	return d
}
