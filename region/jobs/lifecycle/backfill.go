package lifecycle

import (
	"cmp"
	"context"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/backfill"
	"github.com/watershed-db/watershed/region/jobs/progress"
	"github.com/watershed-db/watershed/region/jobs/switching"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// chooseWays decides how each input of a new generation gets its state, and fills in the answer. It refuses a change that the caller
// could not switch to.
func (c replayCall) chooseWays(ctx context.Context, a replayAsk, l catalog.Lineage, p *replayPlan) error {
	if !p.begins() || p.replay.CopyOf != (crdt.GenerationID{}) {
		c.out.Inputs = recordedWays(a.job, p.replay, l.InheritanceOf(p.replay.ID))
		return nil
	}
	if p.abandons() {
		l = l.Without(p.abandon)
	}
	change := c.change(ctx, a, l, p.replay)
	inputs, err := change.Choose()
	if err != nil {
		return status.Errorf(codes.Unavailable, "the rows of the job's tables could not be compared with their topics: %v", err)
	}
	if refusal := change.Refusal(inputs); refusal != "" && c.in.GetThenSwitch() != nil {
		return status.Error(codes.FailedPrecondition, refusal)
	} else if refusal != "" {
		c.out.Warnings = append(c.out.Warnings, "a switch to it would be refused now: "+refusal)
	}
	for i, in := range inputs {
		c.out.Inputs = append(c.out.Inputs, inputWay(a.job, i, in.Way, in.Reason()))
	}
	regions := lists.Filter(change.State.Members(c.o.Router.Replica(0).Config()), a.job.Scope.RunsIn)
	if h, needed := change.Record(inputs, &p.replay, c.o.RegionID(), regions, a.now); needed {
		p.inheritance = &h
	}
	return nil
}

// change gathers what decides the ways. g is the new generation, if it were to read all its topics.
func (c replayCall) change(ctx context.Context, a replayAsk, l catalog.Lineage, g catalog.Generation) backfill.Change {
	regions := func(names []string) []crdt.RegionID {
		return lists.Map(names, func(name string) crdt.RegionID { return crdt.RegionID(name) })
	}
	changes, _ := a.serving.Plan.Diff(a.job)
	change := backfill.Change{
		State: c.o.Router.State(0), Serving: a.serving, Job: a.job, Start: g.ReadsFrom(),
		KeepState: c.in.GetKeepState(), Reread: c.in.FromMs != nil || (len(changes) == 0 && !c.in.GetKeepState()), OldRules: a.corrects(),
		Without: regions(c.in.GetThenSwitch().GetWithout()), Dropped: regions(c.in.GetThenSwitch().GetDropHistory()),
		AcceptsMissingHistory: c.in.GetAcceptMissingHistory(),
	}
	switch {
	case a.job.Needs().Owner:
		change.NoCopy = "the state of a fold can't be copied"
	case a.job.Last().Stateless || a.serving.Plan.Last().Stateless:
		change.NoCopy = "there is no state to copy"
	}
	change.Starts, change.Silent = c.logStarts(ctx, a.job, change.Without)
	change.CaughtUp = func(before catalog.Offsets) error { return c.checkCaughtUp(ctx, a.serving, before) }
	change.Mirrored = func(origin crdt.RegionID) bool {
		_, err := c.o.Coordinator.Borrow(ctx, a.job, a.serving, origin)
		return err == nil
	}
	change.NeededRows = func(input int, before catalog.Offsets) (uint64, error) {
		count, err := c.o.Nodes.OldRows(ctx, a.serving.ID, input, before)
		return count.Needed, err
	}
	l.Generations = append(slices.Clone(l.Generations), g)
	change.Suffices = func(wholeFrom int64) backfill.Sufficiency {
		switch {
		case c.forecast(l, a.job, wholeFrom) != nil && c.forecast(l, a.job, crdt.MinTime) == nil:
			return backfill.TooLittle
		case c.in.GetThenSwitch().GetAfterMs() == switching.Earliest, wholeFrom >= catalog.NeverWhole:
			return backfill.Acceptable
		}
		return backfill.Enough
	}
	return change
}

// forecast returns why the switch to a Lineage's last generation would be refused, if that began now with a file and lacked the events
// before a time. It goes by this node's replica of shard 0.
func (c replayCall) forecast(l catalog.Lineage, j *plan.Plan, wholeFrom int64) error {
	first := c.o.Router.Replica(0)
	st, extents := first.State(), map[crdt.GenerationID]switching.Extent{}
	for _, part := range l.Generations[:len(l.Generations)-1] {
		g := st.Generation(part.ID)
		if g == nil || g.Dormant() || g.Plan.Needs().Owner {
			return nil // only the switch itself can tell
		}
		x := workflow.DecodeExtent(progress.ExtentOf(first, st, g))
		if g.Keyless { // it stands in for the shards that have the keys
			progress.AddTimes(&x, st, g)
		}
		x.WholeFrom, _ = st.Catalog().WholeFrom(g.ID)
		extents[g.ID] = x
	}
	return c.o.Workflows.ForecastSwitch(l, j, wholeFrom, extents, c.in.GetThenSwitch())
}

// recordedWays returns the ways of a generation for which nothing is left to choose.
func recordedWays(j *plan.Plan, g catalog.Generation, h catalog.Inheritance) (all []*watershedv1.InputWay) {
	for i, from := range h.From(j) {
		way := backfill.Copy
		switch {
		case from == plan.NoInput || g.CopyOf == (crdt.GenerationID{}):
			way = backfill.Replay
		case slices.ContainsFunc(h.Additions, func(a catalog.Addition) bool { return a.Input == i && a.Since == 0 }):
			way = backfill.Continue
		}
		all = append(all, inputWay(j, i, way, ""))
	}
	return all
}

func inputWay(j *plan.Plan, input int, way backfill.Way, reason string) *watershedv1.InputWay {
	stage, _ := j.ReaderOf(input)
	in := j.Sources()[input]
	return &watershedv1.InputWay{Topic: cmp.Or(in.CopyOf, in.Topic), Stage: stage.Name, Way: string(way), Reason: reason}
}
