package job

import (
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

// clockTable is the source that `clock: true` stands for.
const clockTable = `{topic: ` + plan.ClockTopic + `, format: json, table: true, envelope: upsert, key: {region: $key},
  columns: {time: int}, time: {field: time, unit: ms}, max_future: none, idle_after: 5s}`

// isClock reports whether a source is meant to be the clock.
func isClock(source *yaml.Node) bool { return memberOf(source, "clock") != nil }

// clockSource reads a source that is the clock. It has no other members, since a job may read it without a grant.
func (p *parser) clockSource(n *yaml.Node, what string, index int) {
	if m := p.Fields(n, what, "clock"); !p.flag(m["clock"], what+".clock") {
		p.Fail(n, "clock: true, or a topic", "%s reads nothing", what)
	}
	var table yaml.Node
	if err := yaml.Unmarshal([]byte(clockTable), &table); err != nil {
		panic(err)
	}
	placeAt(&table, n)
	p.source(table.Content[0], what, index)
	p.job.Inputs[len(p.job.Inputs)-1].Clock = true
}

// placeAt gives a node and all its parts the position of another one.
func placeAt(n, at *yaml.Node) {
	n.Line, n.Column = at.Line, at.Column
	for _, part := range n.Content {
		placeAt(part, at)
	}
}

// expire reads when a stage may delete its records. It follows the stage's other members.
func (p *parser) expire(member strict.Pair) {
	if !member.Given() || len(p.Errs) > 0 {
		return
	}
	j, what := p.job, p.stage.prefix+"expire"
	if j.selects == nil || p.stage.joins || p.stage.unites || !j.ReadsEvents() {
		p.Fail(member.Key, "a stage that only selects the events of one topic", "%s is not supported in this stage", what)
		return
	}
	m := p.Fields(member.Value, what, "column", "unit", "after")
	e := &plan.Expiry{Micros: p.choice(m["unit"], what+".unit", "ms", "us") == "us"}
	p.duration(&e.After, m["after"], what+".after", 0)
	if column, ok := p.Need(member.Value, m, what, "column", "a selected value that is a time, as a number since 1970"); ok {
		name, _ := p.Choice(column, what+".column", j.valueNames()...)
		e.Column = slices.Index(j.valueNames(), name)
	}
	j.selects.Expiry = e
}

// expires reports whether the clock deletes the stage's records.
func (j *draft) expires() bool { return j.selects != nil && j.selects.Expiry != nil }

// settleExpiries takes `expire` from the stages of a job whose horizon is an event time: one with a ttl, or with windows.
func (p *parser) settleExpiries(root *yaml.Node) {
	stages := p.job.Stages()
	if len(p.Errs) > 0 || !slices.ContainsFunc(stages, (*draft).expires) {
		return
	}
	if !slices.ContainsFunc(p.job.Sources(), func(in plan.Input) bool { return in.Clock }) {
		p.Fail(root, "a source with clock: true, or a ttl in its place", "a stage has expire, but the job does not read the clock")
	}
	byEventTime := p.job.Plan.TTL > 0 || slices.ContainsFunc(stages, func(s *draft) bool { return s.Window.Kind != keyspace.Global })
	for _, s := range stages {
		if byEventTime && s.expires() {
			s.selects.Expiry = nil
		}
	}
}
