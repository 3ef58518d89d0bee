package job

import (
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

// arrivalIdleAfter is the default idle_after of a source that is timed by arrival, in ms. No record is on its way for longer.
const arrivalIdleAfter = 1000

// hasRows reports whether shards make the stage's rows, which they don't for a fold or a pipe.
func (j *draft) hasRows() bool { return j.Needs().Queries }

// early reads whether a sink gets rows that are not final. Sinks that share an outlet get the same rows.
func (p *parser) early(m strict.Pair, at *yaml.Node, what string, s sinks.Sink) {
	j, traits, outlet := p.job, sinks.TraitsOf(s), sinks.OutletOf(s)
	early := m.Given() && isTrue(m.Value)
	switch {
	case m.Given() && m.Value.ShortTag() != "!!bool":
		p.Fail(m.Value, "true or false", "%s is %s", what, strict.KindOf(m.Value))
	case m.Given() && !j.hasRows():
		p.Fail(m.Key, "no early", "%s applies only to windows, and a fold emits each row once", what)
	case early && traits.Once:
		p.Fail(m.Key, "the form upsert, or no early", "%s is true, and the sink would keep each row's first version", what)
	case early && traits.Ordered:
		p.Fail(m.Key, "partition_by: key, or no early", "%s is true, and open windows have no order in time", what)
	case j.endsGloballyAfterWindows() && !plan.ChooseEarly(&p.chosen, "", early):
		p.Fail(at, "the same early in all of them, or a job for each", "the job's sinks differ in early, and all read one global stage")
	case !m.Given() && j.Window.Kind == keyspace.Global:
	case !plan.ChooseEarly(&p.chosen, outlet, early):
		p.Fail(at, "the same early in all of them, or a job for each", "the job's %s sinks differ in early, and are written in one transaction", s.Kind())
	case m.Given():
		plan.ChooseEarly(&j.Plan.Emit, outlet, early)
	}
}

// endsGloballyAfterWindows reports whether the stage is global, and reads what windows give. It can't tell open ones from closed ones.
func (j *draft) endsGloballyAfterWindows() bool {
	hasWindows := func(s *draft) bool { return s.Window.Kind != keyspace.Global && !s.OnlySlices }
	return j.Window.Kind == keyspace.Global && slices.ContainsFunc(j.chain, hasWindows)
}

// eventTimeOf checks that the rows of a stage can count at their own event times.
func (p *parser) eventTimeOf(from *draft, at *yaml.Node, what string) bool {
	if len(p.Errs) > 0 {
		return false
	}
	earlier := p.job.Plan.Stages[:from.Number+1]
	switch {
	case from.Window.Kind != keyspace.Global:
		p.Fail(at, "no time here", "%s is %s, and the rows of the stage %s already use their event times", what, plan.EventTime, from.Name)
	case !plan.PropertiesOf(earlier)[from.Number].HasEventTime:
		p.Fail(at, "a stage that keeps the first record of each key, or has over",
			"%s is %s, and the rows of the stage %s have no event time", what, plan.EventTime, from.Name)
	default:
		return true
	}
	return false
}

// readsByEventTime reports whether the stage puts the rows of a global one into windows.
func (j *draft) readsByEventTime() bool {
	return slices.ContainsFunc(j.Inputs, func(in plan.Input) bool { return in.ByEventTime })
}

// timedFeeders is feeders, with a select of events in place of each stage that is read by event time.
func (j *draft) timedFeeders() []*draft {
	return lists.Map(j.Edges, func(e plan.Edge) *draft {
		if e.Input < len(j.Inputs) && j.Inputs[e.Input].ByEventTime {
			return &draft{Window: plan.FoldWindow(), OnlySlices: true}
		}
		return j.chain[e.From]
	})
}

// appendsStatelessRows reports whether the job's rows are made of one record each, and only get appended to topics.
func (j *draft) appendsStatelessRows() bool {
	isAppend := func(s sinks.Sink) bool {
		t := sinks.TraitsOf(s)
		return t.Topic != "" && t.Flat != nil && !t.Flat.Upsert
	}
	return j.canKeepSourceOrder() && len(j.Plan.Emit.Sinks) > 0 && lists.All(j.Plan.Emit.Sinks, isAppend)
}

func (j *draft) canKeepSourceOrder() bool {
	keyless := func(s *draft) bool { return len(s.Key) == 1 && s.Order == nil && s.Window.Kind != keyspace.Global }
	return j.Last().Properties.Stateless && lists.All(j.Stages(), keyless)
}

// awaitsSinks reports whether the job is a view of SQL that begins without sinks, as every view of a session does. It begins with what
// its first topic may need, and could not get afterwards.
func (j *draft) awaitsSinks() bool {
	return j.terms.deployed && j.Plan.SQLNulls && j.hasRows() && len(j.Plan.Emit.Sinks) == 0
}

// keepsSourceOrder is plan.Stage.BySource. The sinks decide that for a new job. A running one keeps its cells whatever sinks it gets.
func (j *draft) keepsSourceOrder() bool {
	if j.terms.begins() {
		return j.appendsStatelessRows() || (j.awaitsSinks() && j.canKeepSourceOrder())
	}
	return j.terms.stored.SourceOrder && j.canKeepSourceOrder()
}

// settleDelivery gives the stage's inputs their default idle_after. It follows settleProcessingTime.
func (j *draft) settleDelivery() {
	j.BySource = j.keepsSourceOrder()
	for i := range j.Inputs {
		in := &j.Inputs[i]
		if in.Staged || j.consistent {
			continue
		}
		switch {
		case !j.hasRows() || slices.Contains(j.saysIdleAfter, i):
		case in.ProcessingTime && (j.Last().Properties.UsesEventTime || j.Last().GroupsRows()):
			in.IdleAfter = arrivalIdleAfter
		case in.Table && in.Bound > 0 && j.Join() != nil && j.Join().Kind == plan.Lookup: // its changes are known to come late
			in.IdleAfter = defaultIdleAfter
		}
		if !slices.Contains(j.saysIdleAfter, i) { // a record may be on its way for that long
			in.IdleAfter = max(in.IdleAfter, in.Bound)
		}
	}
}
