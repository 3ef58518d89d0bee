package job

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

// This file reads the ttl, the start and the allowed_lateness that a source has in place of the job's. With them one job can compute
// several views of SQL, each by its own options.

// ownOptions reads those of a source.
func (p *parser) ownOptions(m map[string]strict.Pair, what string, in *plan.Input) {
	if !in.Table {
		in.TTL = p.job.Plan.TTL
	}
	if ttl := m["ttl"]; ttl.Given() {
		p.sourceTTL(ttl, what+".ttl", in)
	}
	if lateness := m["allowed_lateness"]; lateness.Given() {
		in.Lateness, in.HasLateness = p.Duration(lateness.Value, what+".allowed_lateness", 0)
	}
	if first := m["first_event"]; first.Given() {
		at, ok := p.start(first)
		in.FirstEvent = at
		if ok && (at.Kind != plan.StartAt || in.Table) {
			p.Fail(first.Value, "a time such as 2026-01-01T00:00:00Z, in a source of events", "%s.first_event is %q", what, strict.Shorten(first.Value.Value))
		}
	}
	switch start, ok := p.start(m["start"]); {
	case !ok || !m["start"].Given() || start == p.job.Plan.Start:
	case start.Kind != plan.StartAt || in.Table:
		p.Fail(m["start"].Value, "a time, in a source of events; or the same start at the top of the file", "%s.start differs from the job's start", what)
	default:
		in.Start = start
	}
}

// sourceTTL reads how long the events of a source count. The job's horizon goes by its own ttl, which is the shortest.
func (p *parser) sourceTTL(m strict.Pair, what string, in *plan.Input) {
	switch {
	case p.job.Plan.TTL == 0:
		p.Fail(m.Key, "the shortest ttl at the top of the file, and longer ones in their sources", "%s is given, but the job has no ttl", what)
	case in.Table:
		p.Fail(m.Key, "no ttl here", "%s would free nothing: a table's rows stay until they are deleted", what)
	case m.Value.Value == "forever":
		in.TTL = 0
	default:
		p.duration(&in.TTL, m, what+" (or forever)", p.job.Plan.TTL)
	}
}

// checkOwnOptions rejects those that the stage can't keep apart from the job's. It follows settleWindow.
func (p *parser) checkOwnOptions() {
	if len(p.Errs) > 0 {
		return
	}
	j := p.job
	global := j.Window.Kind == keyspace.Global
	cutsOnce := j.Join() == nil && (j.selects != nil || j.Window.Kind == keyspace.Tumbling)
	for i, in := range j.Inputs {
		source := p.stage.sources[i].node
		switch {
		case in.Staged || in.Table:
		case in.TTL != j.Plan.TTL && !global:
			p.Fail(cmp.Or(memberOf(source, "ttl"), source), "the same ttl for all sources, or a job for each",
				"the events of %s are in windows, and can't be kept for longer than the job's ttl of %s", in.Topic, strict.FormatDuration(j.Plan.TTL))
		case in.TTL != j.Inputs[0].TTL && j.selects == nil:
			p.Fail(cmp.Or(memberOf(source, "ttl"), source), "one ttl for them, or a stage for each", "the sources of one aggregation have different ttls")
		case in.Start.Kind == plan.StartAt && (j.Plan.Fold != nil || !(global || cutsOnce)):
			p.Fail(memberOf(source, "start"), "the same start for the whole job",
				"%s can't have a start of its own here, since its first windows would be incomplete", in.Topic)
		case in.HasLateness && j.Plan.Fold != nil:
			p.Fail(memberOf(source, "allowed_lateness"), "no allowed_lateness", "no event of a fold is late")
		}
	}
}

// hasOwnTTLs reports whether the events of any source count for longer than the job's ttl.
func (j *draft) hasOwnTTLs() bool {
	return slices.ContainsFunc(j.Sources(), func(in plan.Input) bool { return !in.Table && in.TTL != j.Plan.TTL })
}

// settleOwnLateness keeps all windows open for as long as any source may correct them. The other sources keep the job's lateness.
func (j *draft) settleOwnLateness() {
	usual, longest := j.Lateness, j.longestLateness()
	for _, s := range j.Stages() {
		s.setLateness(longest)
		for i := range s.Inputs {
			in := &s.Inputs[i]
			if in.Staged {
				continue
			}
			if !in.HasLateness {
				in.Lateness = usual
			}
			in.HasLateness = in.Lateness != longest
		}
	}
}

func (j *draft) longestLateness() int64 {
	longest := j.Lateness
	for _, in := range j.Sources() {
		longest = max(longest, in.Lateness)
	}
	return longest
}
