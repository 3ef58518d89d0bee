package job

import (
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/plan"
)

const (
	defaultFoldEvery     = 1000
	defaultFoldPast      = 30 * 24 * 3600 * 1000
	defaultFoldRetention = 3600 * 1000

	foldTakesExpected = "the fields of the fold's events and their types such as {amount: float, country: text}"
)

// foldRowMembers are the members that every row of a fold has, or gets from a sink.
var foldRowMembers = []string{"time", "key", "number", "epoch", "generation"}

// fold reads the fold of a job, instead of its window.
func (p *parser) fold(m map[string]strict.Pair) {
	f := &plan.Fold{Every: defaultFoldEvery, ForgetAfter: plan.Forever}
	j := p.job
	j.foldAt = position{m["fold"].Key.Line, m["fold"].Key.Column}
	j.Body, j.Window = f, plan.FoldWindow()
	j.Plan.Fold, j.Plan.Retention = f, defaultFoldRetention
	p.without(m, "a job with a fold", "either a fold, or a window with aggregates", "window", "allowed_lateness", "max_session", "derive", "having", "stages", "join", "over", "select")
	p.duration(&j.Plan.Retention, m["retention"], "retention", plan.FoldSlot)
	n := m["fold"].Value
	fields := p.Fields(n, "fold", "call", "version", "gives", "every", "forget_after")
	if n.Kind != yaml.MappingNode {
		return
	}
	f.Processor, f.Function, f.Version = p.call(n, fields, "fold", "processor.function, such as cards.watch")
	if g, ok := p.Need(n, fields, "fold", "gives", givesExpected); ok {
		for _, c := range p.typed(g, "fold.gives", givesExpected) {
			if slices.Contains(foldRowMembers, c.Name) {
				p.Fail(c.at.Key, "another name", "fold.gives has %q, which is a reserved column in the rows of a fold", c.Name)
			}
			f.Gives = append(f.Gives, c.Column)
		}
	}
	p.duration(&f.Every, fields["every"], "fold.every", 10)
	p.duration(&f.ForgetAfter, fields["forget_after"], "fold.forget_after", 1)
	f.Past = f.ForgetAfter // further back is a mistake, such as seconds for milliseconds
	if f.ForgetAfter == plan.Forever {
		f.Past = defaultFoldPast
	}
}

// foldEmit checks the emit of a job with a fold, which has been read.
func (p *parser) foldEmit(emit strict.Pair) {
	if p.job.Plan.Fold == nil {
		return
	}
	if p.job.Plan.Emit.EveryRegion && !p.job.Plan.Scope.Regional { // that is refused already
		p.Fail(emit.Key, "emit.from: owner", "the rows of a fold are emitted only by the owner region")
	}
	for _, s := range p.job.Plan.Emit.Sinks {
		if !sinks.TraitsOf(s).TakesFold {
			p.Fail(emit.Key, "a sink that takes JSON: "+sinks.ForFolds(), "the sink %s %s can't take the rows of a fold", s.Kind(), s.Target())
		}
	}
}

// foldMembers returns the members that a source may have, given those that it has without a fold.
func (p *parser) foldMembers(known []string) []string {
	if p.job.Plan.Fold == nil {
		return known
	}
	return append(slices.DeleteFunc(known, func(name string) bool { return name == "aggregates" }), "takes", "with")
}

// events reads what a fold takes of a source's records, instead of its aggregates.
func (p *parser) events(n *yaml.Node, m map[string]strict.Pair, what string, s *scope, input int) {
	f := p.job.Plan.Fold
	t, ok := p.Need(n, m, what, "takes", foldTakesExpected)
	if !ok {
		return
	}
	e := plan.Event{Input: input, Takes: p.takes(t, m["with"], what, s)}
	for _, c := range e.Takes {
		i := slices.IndexFunc(f.Takes, func(x plan.Column) bool { return x.Name == c.Name })
		if i < 0 {
			i, f.Takes = len(f.Takes), append(f.Takes, c.Column)
		}
		if f.Takes[i].Type != c.Type {
			p.Fail(t, "one type for a name in all sources", "%s.takes has %s: %s, an earlier source has %s", what, c.Name, c.Type, f.Takes[i].Type)
		}
		e.Columns = append(e.Columns, i)
	}
	f.Events = append(f.Events, e)
}
