package job

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// recordID is the name under which a pipe's function takes the record's id.
const recordID = "$id"

// isPipe reports whether a document is the file of a pipe.
func isPipe(root *yaml.Node) bool {
	return memberOf(root, "from") != nil && memberOf(root, "sources") == nil
}

// memberOf returns the value of a mapping's member, or nil.
func memberOf(n *yaml.Node, name string) *yaml.Node {
	for i := 0; n != nil && n.Kind == yaml.MappingNode && i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == name {
			return n.Content[i+1]
		}
	}
	return nil
}

// jobAlone reads a job, and says what to do with a pipe.
func (p *parser) jobAlone(root *yaml.Node) {
	if isPipe(root) {
		p.Fail(root, "a job, with sources; watershed pipe apply takes pipes", "this file defines a pipe")
		return
	}
	p.root(root)
}

// jobOrPipe reads either.
func (p *parser) jobOrPipe(root *yaml.Node) {
	if isPipe(root) {
		p.pipe(root)
	} else {
		p.root(root)
	}
}

func (p *parser) pipe(root *yaml.Node) {
	if memberOf(root, "sources") != nil {
		p.Fail(root, "a pipe, with from and to; watershed job apply takes jobs", "this file defines a job")
		return
	}
	known := []string{"name", "from", "process", "keep", "to", "side_outputs", "lost_cursor", "scope", "regions", "edition", "select", "nulls", "copy", readsMember}
	m := p.Fields(root, "the pipe", known...)
	if root.Kind != yaml.MappingNode {
		return
	}
	j := p.job
	j.Plan.Pipe = new(plan.Pipe)
	j.Body, j.Window.Kind = j.Plan.Pipe, keyspace.Global
	p.name(root, m, "the pipe")
	p.regionScope(m)
	p.reads(m[readsMember])
	p.stage.selects = m["select"].Given()
	if !p.stage.selects && !m["copy"].Given() {
		p.without(m, "a pipe without select", "nulls with select only", "nulls")
	}
	p.nullRules(m["nulls"])
	j.Plan.Pipe.Resume = p.choice(m["lost_cursor"], "lost_cursor", "wait", "resume") == "resume"
	in := plan.Input{MaxFuture: plan.NoMaxFuture, MaxPast: plan.NoMaxFuture, IdleAfter: defaultIdleAfter}
	if p.flag(m["copy"], "copy") {
		p.copyingPipe(root, m, in)
		return
	}
	s := &scope{what: "the record", record: true, nested: true, slots: make(map[string]int)}
	if n, ok := p.Need(root, m, "the pipe", "from", "such as {topic: payments, format: json}"); ok {
		s = p.from(n, &in, s)
	}
	if m["select"].Given() {
		p.pipeSelect(m, s)
	} else if n, ok := p.Need(root, m, "the pipe", "process", "the function, as watershed processor describe prints it; or select"); ok {
		p.takesID(n)
		p.process(m["process"], "process", s, &in)
	}
	if k := m["keep"]; k.Given() {
		p.kept(k.Value, s, &in)
	}
	if n, ok := p.Need(root, m, "the pipe", "to", "such as {topic: payments-scored}"); ok {
		j.Plan.Pipe.To = p.pipeOutput(n, "to", in.Topic)
	}
	if o := m["side_outputs"]; o.Given() {
		if x := p.Fields(o.Value, "side_outputs", "invalid")["invalid"]; x.Given() {
			j.Plan.SideOutputs.Invalid = p.pipeOutput(x.Value, "side_outputs.invalid", in.Topic, j.Plan.Pipe.To)
		}
	}
	in.Fields = s.fields
	for i := range in.Fields {
		in.Fields[i].Number = s.numbers[i]
	}
	in.OfDatabase = mayBeOfDatabase(in) || slices.ContainsFunc(in.Columns, isOfDatabase)
	if in.Envelope != plan.NoEnvelope {
		p.settleRecord(&in)
	}
	j.Inputs = []plan.Input{in}
	j.settleAlternatives(p.alternatives)
}

// from reads what a pipe reads. It returns what expressions can name: unknown, where from says nothing.
func (p *parser) from(n *yaml.Node, in *plan.Input, unknown *scope) *scope {
	known := []string{"topic", "format", "csv", "columns", "idle_after", "where", "not_null"}
	if p.stage.selects {
		known = slices.Concat(known, readingMembers, []string{"key_format", "framing", "envelope", "decimals"})
	}
	m := p.Fields(n, "from", known...)
	if n.Kind != yaml.MappingNode {
		return unknown
	}
	p.job.sourcesAt[0] = position{n.Line, n.Column}
	in.Topic = p.topic(n, m, "from")
	if f := m["format"]; f.Given() {
		if _, ok := p.Choice(f.Value, "from.format", "json", "csv"); !ok {
			return unknown
		}
	}
	s := p.recordScope(n, m, "from", in)
	p.without(m, "a source without key_fields", "key_fields as well", "key_format")
	p.unwrap(m, "from", in, s)
	if e := m["envelope"]; e.Given() && len(p.Errs) == 0 && !plan.HasImages(in.Envelope) {
		p.Fail(e.Value, "debezium, whose changes it reads as events; or a job", "a pipe keeps no table, so it can't read the envelope %s", strict.Shorten(e.Value.Value))
	}
	p.duration(&in.IdleAfter, m["idle_after"], "from.idle_after", 1)
	if !p.stage.selects {
		p.without(m, "a pipe without select", "not_null with select only", "not_null")
	}
	in.NotNull = p.notNull(m["not_null"], "from.not_null", s)
	if w := m["where"]; w.Given() {
		in.Where = p.decision(w.Value, "from.where", s, expr.Bool)
	}
	return s
}

// pipeOutput reads a topic that a pipe writes. It must be none of the others that the pipe names.
func (p *parser) pipeOutput(n *yaml.Node, what string, others ...string) string {
	m := p.Fields(n, what, "topic")
	topic := p.writtenTopic(n, m, what)
	if topic != "" && slices.Contains(others, topic) {
		p.Fail(m["topic"].Value, "a topic of its own", "%s.topic is %s, which the pipe already reads or writes", what, topic)
	}
	return topic
}

// takesID notes the parameters of a pipe's function that get the record's id: the one that takes calls $id, whose name is id, and those that
// with gives $id.
func (p *parser) takesID(process *yaml.Node) {
	takes, with := memberOf(process, "takes"), memberOf(process, "with")
	for i := 0; takes != nil && takes.Kind == yaml.MappingNode && i+1 < len(takes.Content); i += 2 {
		name, typ := takes.Content[i], takes.Content[i+1]
		if given := memberOf(with, name.Value); name.Value == recordID {
			name.Value = recordID[1:]
		} else if given == nil || given.Value != recordID {
			continue
		}
		p.ids = append(p.ids, name)
		if typ.Value != plan.Text.String() {
			p.Fail(typ, "text", "%s is taken as %s", recordID, strict.Shorten(typ.Value))
		}
	}
}

// kept reads keep.
func (p *parser) kept(n *yaml.Node, s *scope, in *plan.Input) {
	const expected = "a list of the record's fields such as [ts, card]"
	for i, item := range p.Items(n, "keep", expected) {
		if i == MaxFields {
			p.Fail(item, "", "keep has more than %d fields", MaxFields)
			return
		}
		name, ok := p.Text(item, "a member of keep", expected)
		if !ok {
			continue
		}
		if _, _, own := s.ownType([]string{name}); own {
			p.Fail(item, "a field of the record's value", "keep has %s: rows always keep the key, timestamp and headers of their record", strict.Shorten(name))
			continue
		}
		path, field := []string{name}, 0
		if s.nested {
			path = strings.Split(name, ".")
		} else if prog := p.field(item, name, s); prog != nil {
			field, _ = prog.Bare()
		}
		switch {
		case slices.Contains(path, "") || len(name) > expr.MaxFieldName:
			p.Fail(item, "the name of a field", "%q is not a field name", strict.Shorten(name))
		case in.Process != nil && slices.ContainsFunc(in.Process.Gives, func(c plan.Column) bool { return c.Name == path[0] }):
			p.Fail(item, "each name of a row once", "keep has %q, and the function gives %s", strict.Shorten(name), path[0])
		case !addKept(&p.job.Plan.Pipe.Keep, path, field):
			p.Fail(item, "each field once", "keep already has %q, or a field that contains it or is nested in it", strict.Shorten(name))
		}
	}
}

// addKept adds a field to a list. It returns false if the list has that field, one around it, or one inside it.
func addKept(list *[]plan.Kept, path []string, field int) bool {
	i := slices.IndexFunc(*list, func(k plan.Kept) bool { return k.Name == path[0] })
	if i < 0 {
		i, *list = len(*list), append(*list, plan.Kept{Name: path[0], Field: field})
	} else if len(path) == 1 || (*list)[i].Members == nil {
		return false
	}
	return len(path) == 1 || addKept(&(*list)[i].Members, path[1:], field)
}
