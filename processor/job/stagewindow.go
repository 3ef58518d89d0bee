package job

import (
	"cmp"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

// settleWindow checks the window of a stage against its sources, or finds it where the file names none.
func (p *parser) settleWindow(n *yaml.Node, m map[string]strict.Pair) {
	j, w := p.job, m["window"]
	implied, why := p.impliedWindow()
	switch {
	case w.Given() && j.Window.Kind == 0: // the mistake is told already
	case !w.Given() && implied.Kind == 0 && why != "":
		p.Fail(n, "a window such as {tumbling: 1h}", "%s lacks \"window\": %s", p.stage.what, why)
	case !w.Given() && implied.Kind == 0:
		if !(p.stage.selects && len(p.Errs) > 0) && !slices.ContainsFunc(j.Inputs, func(in plan.Input) bool { return in.Staged }) {
			p.Need(n, m, p.stage.what, "window", windowExpected)
		}
	case !w.Given():
		j.Window = implied
	case j.Window.Kind == keyspace.Global && (implied.Kind == keyspace.Global || p.stage.unites):
	case j.Window.Kind == keyspace.Global && !p.stage.joins && !p.stage.last && j.ReadsEvents(): // its rows then wait for no watermark
	case implied.Kind != 0 && why != "":
		p.Fail(w.Key, "no window here", "%s has a window, but %s", p.stage.what, why)
	case j.IsFed() && j.Window.Kind == keyspace.Session:
		p.Fail(w.Value, "sessions in a stage that reads topics; or "+chainJobs, "%s has sessions, which only a stage over topics can have", p.stage.what)
	case p.stage.joins && j.Window.Kind != keyspace.Tumbling && j.Window.Kind != keyspace.Global:
		p.Fail(w.Value, "a tumbling or global window; or no window, and join.between", "the window of a join is %s", j.Window.Kind)
	}
	j.Inherits = (!w.Given() || j.Window.Kind == keyspace.Global) && p.keepsWindows()
	j.OnlySlices = !w.Given() && (!j.Inherits || slices.ContainsFunc(j.timedFeeders(), (*draft).passesSlices))
	p.settleTrigger(w, memberOf(m["emit"].Value, "sinks"))
	j.windowAt = position{cmp.Or(w.Value, n).Line, cmp.Or(w.Value, n).Column}
}

// impliedWindow returns the window that the stage has if the file names none, or the zero Window. If there is one, why is "" where the file
// may name another. If there is none, why may tell more.
func (p *parser) impliedWindow() (w keyspace.Window, why string) {
	j, global := p.job, keyspace.Window{Kind: keyspace.Global}
	switch join := j.Join(); {
	case p.stage.over:
		return cmp.Or(p.stage.interval, global), "the frames of over define which records are aggregated"
	case join != nil && join.Kind == plan.Interval:
		return p.stage.interval, "join.between defines which times match"
	case join != nil && join.Kind == plan.Lookup && j.IsFed() && j.Edges[0].Lag == 0:
		return p.passedWindow(j.timedFeeders()[0]), "a lookup keeps the windows of the rows that it reads"
	case join != nil && join.Kind == plan.Lookup:
		return plan.FoldWindow(), "a lookup gives a row for each record"
	case slices.ContainsFunc(j.Inputs, func(in plan.Input) bool { return in.Table }):
		return global, "a table's rows have no windows; join.lookup reads a table as of a record's time"
	case j.readsGlobal():
		return global, "it reads a global stage, whose rows have no time"
	case p.readsUnknown():
		return w, ""
	case j.IsFed() && !j.readsTopics():
		return p.inheritedWindow()
	case join != nil:
		return w, "a join needs one, or between, or lookup"
	case p.stage.selects && !p.stage.joins:
		return plan.FoldWindow(), "select gives a row for each record"
	}
	return w, ""
}

// readsGlobal reports whether the stage reads a global one.
func (j *draft) readsGlobal() bool {
	return slices.ContainsFunc(j.timedFeeders(), func(s *draft) bool { return s.Window.Kind == keyspace.Global })
}

// readsUnknown reports whether a mistake, which is told already, hides the windows of a source.
func (p *parser) readsUnknown() bool {
	known := lists.Count(p.job.timedFeeders(), func(s *draft) bool { return s.Window.Kind != 0 })
	return known < lists.Count(p.job.Inputs, func(in plan.Input) bool { return in.Staged })
}

// inheritedWindow is impliedWindow for a stage that reads only stages with windows.
func (p *parser) inheritedWindow() (w keyspace.Window, why string) {
	from := p.job.timedFeeders()
	w = p.passedWindow(from[0])
	alike := lists.All(from, func(s *draft) bool { return plan.SameWindow(p.passedWindow(s), w) })
	switch {
	case p.stage.joins && (!alike || slices.ContainsFunc(from, (*draft).passesSlices)):
		return keyspace.Window{}, "a join needs one, or between, or lookup, unless both its sources have the same windows"
	case p.stage.joins:
		return w, ""
	case p.stage.selects && !alike:
		return plan.FoldWindow(), "select gives a row for each row that it reads"
	case p.stage.selects && from[0].Window.Kind == keyspace.Session:
		return w, "select gives a row for each session"
	case p.stage.selects:
		return w, "select keeps the windows of the rows that it reads"
	case !alike:
		return keyspace.Window{}, "its sources have different windows"
	case w.Kind == 0:
		return w, "it reads sessions, and can't have session windows itself"
	}
	return w, ""
}

// passedWindow returns the window with which the present stage would keep each row of another in its own, or the zero Window.
func (p *parser) passedWindow(from *draft) keyspace.Window {
	switch w := from.Window; {
	case w.Kind == keyspace.Session && p.stage.selects:
		return plan.FoldWindow()
	case w.Kind == keyspace.Session:
		return keyspace.Window{}
	case from.Join() != nil && from.Join().Kind == plan.Interval:
		return keyspace.Window{Kind: keyspace.Tumbling, Size: w.Every}
	default:
		return w.Unsliced()
	}
}

// passesSlices reports whether the stage's passedWindow only cuts time.
func (j *draft) passesSlices() bool { return j.OnlySlices || j.Window.Kind == keyspace.Session }

// keepsWindows reports whether each row that the present stage reads can stay in its window. A join finds a row by its time.
func (p *parser) keepsWindows() bool {
	j := p.job
	return j.IsFed() && !j.readsByEventTime() && lists.All(j.Edges, func(e plan.Edge) bool {
		return plan.SameWindow(p.passedWindow(j.chain[e.From]), j.Window) && (!p.stage.joins || e.Lag == 0)
	})
}

// settleTrigger makes a global stage pass its changes on, unless it is a job of its own with aggregates that only queries read. sinks may be nil.
func (p *parser) settleTrigger(window strict.Pair, sinks *yaml.Node) {
	j := p.job
	alone := p.stage.last && !j.Plan.Revises() && !p.stage.selects
	if j.Trigger.Count != 0 && (!alone || plan.HasUnique(j.Inputs)) {
		p.Fail(memberOf(window.Value, "count"), "every, such as {global: true, every: 10s}", "window.count is only for a job without stages, select, join or unique, and without a ttl")
	}
	// Replicas of all builds must agree on whether a stored job has a trigger.
	sends := sinks != nil && len(sinks.Content) > 0 && !j.terms.migrates()
	if j.Window.Kind == keyspace.Global && (!alone || sends) && !j.Trigger.Set() {
		j.Trigger.Every, j.EachChange, j.prompted = plan.DefaultEvery, true, true
	}
}
