package service

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/standby"
	"github.com/watershed-db/watershed/region/api/summary"
	"github.com/watershed-db/watershed/region/flow/emission"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
	"github.com/watershed-db/watershed/region/jobs/lifecycle"
	"github.com/watershed-db/watershed/region/jobs/sharing"
	"github.com/watershed-db/watershed/region/shard"
)

// Readiness implements the service.
func (s *overviewService) Readiness(ctx context.Context, _ *watershedv1.ReadinessRequest) (*watershedv1.ReadinessResponse, error) {
	regions := s.grantsOf(ctx).reports(s.collect(&reportv1.ReportRequest{Status: true, FreshTrial: true}))
	return summary.New(summary.Input{Shards: s.o.Shards, Now: time.Now().UnixMilli(), Regions: regions}).Readiness(), nil
}

// trialTime returns how much longer a report may take for the trial that it asks for.
func trialTime(in *reportv1.ReportRequest) time.Duration {
	if in.GetFreshTrial() {
		return standby.Within
	}
	return 0
}

// trial returns the node's last trial, or makes one. Callers share a trial that is under way, so they can't flood the targets.
func (r *Reporter) trial(ctx context.Context, fresh bool) (*reportv1.Trial, error) {
	if !fresh {
		return r.trials.Last(), nil
	}
	return r.freshTrials.get(ctx, "", func() *reportv1.Trial {
		ctx, cancel := context.WithTimeout(context.Background(), standby.Within)
		defer cancel()
		return r.trials.Try(ctx)
	})
}

// takeoverWarnings says which of a job's rows would wait if this region owned the shards, as this node has last found.
func (r *Reporter) takeoverWarnings(name string) (warnings []string) {
	for _, o := range r.trials.Last().GetObstacles() {
		if o.GetJob() == name && o.GetBlocksFlip() {
			warnings = append(warnings, fmt.Sprintf("region %s %s", r.o.Region, o.GetText()))
		}
	}
	return warnings
}

// takeoverChecks lists what this node has to try. Any node may come to lead a shard or to read a source. What a region needs only
// once is left to its coordinator. A region that is alone uses all that it has, so only its checkpoints are looked at.
func (s *Server) takeoverChecks() (checks []standby.Check) {
	if s.o.Witness() {
		return nil
	}
	st := s.o.Router.State(0)
	coordinates := s.o.Coordinator.Leading()
	if coordinates {
		checks = append(checks, standby.Check{Kind: standby.Checkpoints, Action: "make checkpoints", Try: s.tryCheckpoints})
	}
	if len(s.Workflows.Holders()) < 2 {
		return checks
	}
	var reading []*shard.Generation
	for _, ref := range lifecycle.RefsOf(st.Catalog(), true) {
		g := st.Generation(ref.Generation.ID)
		if g == nil || ref.Generation.StoppedForGood() || g.Regional() { // nobody takes over a regional job
			continue
		}
		reading = append(reading, g)
		first := len(checks)
		checks = append(checks, s.sinkChecks(ref, g)...)
		checks = append(checks, frozenChecks(ref.Name(), g.ID, s.o.Router.States())...)
		if coordinates && st.Serves(g) {
			checks = append(checks, s.outageChecks(ref.Name(), g.Plan)...)
			checks = append(checks, s.addedChecks(ref.Name(), st, g)...)
		}
		checks = append(checks, s.functionChecks(ref.Name(), g.Plan, coordinates)...)
		for i := first; i < len(checks) && st.Paused(g); i++ { // a pause is how an operator lets the other jobs flip
			checks[i].OfOwner = false
		}
	}
	if s.o.Logs == nil {
		return checks
	}
	checks = append(checks, s.sourceChecks(reading)...)
	for _, origin := range st.Members(s.o.Router.Replica(0).Config()) {
		// Once a region is lost, its sources say how their copies do.
		if coordinates && origin != s.o.RegionID() && !slices.Contains(st.Unreachable, origin) {
			checks = append(checks, s.mirrorChecks(origin, reading)...)
		}
		if _, announced := s.translatorOf(origin); (coordinates || announced) && origin != s.o.RegionID() {
			checks = append(checks, s.groupChecks(origin, slices.Contains(st.Unreachable, origin), coordinates)...)
		}
	}
	return checks
}

func (s *Server) sinkChecks(ref lifecycle.Ref, g *shard.Generation) []standby.Check {
	if s.o.TrySink == nil || ref.IsPipe() {
		return nil
	}
	return lists.Map(g.Plan.Emit.Sinks, func(sink sinks.Sink) standby.Check {
		name := sink.Kind() + ":" + sink.Target()
		spec := s.trialSpec(ref, g.Plan, sink)
		outlet := sinks.OutletOf(sink)
		// Only an outbox records that a shared target is left to the owner, and a Keyless generation has none.
		ofOwner := g.OwnerWrites(outlet) || (g.Keyless && ownerWritesInAny(s.o.Router.States(), g.ID, outlet))
		return standby.Check{
			Kind: standby.Sink, Job: ref.Name(), Subject: name, OfOwner: ofOwner,
			Action: fmt.Sprintf("write the rows of %s to %s", ref.Name(), name),
			Try:    func(ctx context.Context) error { return s.o.TrySink(ctx, spec) },
		}
	})
}

// frozenChecks fails for each topic to which one of a node's replicas has yet to copy frozen rows.
func frozenChecks(name string, id crdt.GenerationID, states []*shard.State) []standby.Check {
	from := map[string]crdt.RegionID{} // by topic
	for _, st := range states {
		if st == nil || st.Generation(id) == nil {
			continue
		}
		for _, box := range st.Generation(id).Outboxes() {
			for _, x := range box.Restatements {
				if x.Frozen {
					from[x.Topic] = x.Region
				}
			}
		}
	}
	return lists.Map(lists.SortedKeys(from), func(topic string) standby.Check {
		incomplete := fmt.Errorf("the topic is incomplete until its frozen rows are copied from %s. `watershed job show %s` says what that waits for", from[topic], name)
		return standby.Check{
			Kind: standby.Sink, Job: name, Subject: "kafka:" + topic, Action: fmt.Sprintf("offer all rows of %s in topic %s", name, topic),
			Try: func(context.Context) error { return incomplete },
		}
	})
}

// addedChecks gives a note about each sink of an added region that can't get the rows which were frozen before.
func (s *Server) addedChecks(name string, st *shard.State, g *shard.Generation) (checks []standby.Check) {
	if !g.Plan.Freezes() || !s.o.Router.Replica(0).Config().Joins {
		return nil
	}
	for _, sink := range g.Plan.Emit.Sinks {
		if g.OwnerWrites(sinks.OutletOf(sink)) || emission.GetsFrozenRows(sink) {
			continue
		}
		subject := sink.Kind() + ":" + sink.Target()
		note := standby.Absent(fmt.Sprintf("lacks in %s the rows of %s that were frozen before it was added, if any: load them from another region's sink", subject, name))
		checks = append(checks, standby.Check{Kind: standby.Sink, Job: name, Subject: subject, Try: func(context.Context) error { return note }})
	}
	return checks
}

// ownerWritesInAny reports whether only the owner writes an outlet in any of a node's replicas.
func ownerWritesInAny(states []*shard.State, id crdt.GenerationID, outlet string) bool {
	return slices.ContainsFunc(states, func(st *shard.State) bool {
		return st != nil && st.Generation(id) != nil && st.Generation(id).OwnerWrites(outlet)
	})
}

// trialSpec describes one of a job's sinks for an emit.Trier.
func (s *Server) trialSpec(ref lifecycle.Ref, j *plan.Plan, sink sinks.Sink) emit.Spec {
	shards := job.ShardsOf(ref.Entry.Pinned, s.o.Shards).Count
	spec := emit.Spec{
		Deployment: s.o.Deployment, Region: s.o.Region, Stage: j.Last().Public(), Generation: ref.Generation.ID, Tag: ref.Entry.Tag.Suffix(),
		Shard: uint32(shards - 1), Shards: shards, Sinks: []sinks.Sink{sink},
	}
	// Another region in the target is no obstacle if the owner would take it over.
	spec.SharedTarget = j.FallsBackToOwner(sinks.OutletOf(sink))
	if shared, ok := sharing.In(s.o.Router.State(0), ref.Lineage).Sink(spec.Generation, sinks.OutletOf(sink)); ok {
		spec.Began = shared.Began
	}
	return spec
}

// outageChecks gives a note about the sinks that would stand still if the region were on its own.
func (s *Server) outageChecks(name string, j *plan.Plan) []standby.Check {
	names, advice := s.Jobs.WaitingSinks(j)
	if names == "" {
		return nil
	}
	note := standby.Absent(fmt.Sprintf("would send no new rows of %s to %s while another region or its log is down: %s", name, names, advice))
	return []standby.Check{{Kind: standby.Outage, Job: name, Subject: names, Try: func(context.Context) error { return note }}}
}

// functionChecks tries a fold on every node. One node of the region is enough for a source's function.
func (s *Server) functionChecks(name string, j *plan.Plan, coordinates bool) (checks []standby.Check) {
	add := func(call string, ofOwner bool, try func(context.Context) error) {
		checks = append(checks, standby.Check{
			Kind: standby.Function, Job: name, Subject: call, Action: fmt.Sprintf("call %s for %s", call, name), OfOwner: ofOwner, Try: try,
		})
	}
	if j.Needs().Processor && s.o.Folds != nil {
		add(j.Fold.Call(), true, func(ctx context.Context) error { return s.o.Folds.CheckFold(ctx, j.Fold) })
	}
	for _, in := range j.Sources() {
		if coordinates && in.Process != nil && s.o.Functions != nil && !s.o.Coordinator.Has(in.Process) {
			add(in.Process.Call(), false, func(ctx context.Context) error { return s.o.Functions(ctx, in.Process) })
		}
	}
	return checks
}

func (s *Server) sourceChecks(reading []*shard.Generation) []standby.Check {
	topics := map[string]bool{}
	for _, g := range reading {
		for _, in := range g.Plan.Sources() {
			topics[in.Topic] = true
		}
	}
	return lists.Map(lists.SortedKeys(topics), func(topic string) standby.Check {
		try := func(ctx context.Context) error {
			found, err := s.o.Logs.TrySource(ctx, topic)
			if err == nil && !found && !coordinator.ReadOnlyElsewhere(s.o.Router.State(0), topic, s.o.RegionID()) {
				return fmt.Errorf("the topic does not exist in this region: create %s, or correct the job's source", topic)
			}
			return err
		}
		return standby.Check{Kind: standby.Source, Subject: topic, Action: "read topic " + topic, Try: try}
	})
}

func (s *Server) mirrorChecks(origin crdt.RegionID, reading []*shard.Generation) []standby.Check {
	partitions := map[string]int32{}
	for _, g := range reading {
		if !g.Plan.Needs().Shards { // nobody continues a pipe
			continue
		}
		for st := range g.Sources(origin) {
			if !st.IsClock() {
				partitions[st.Source.Topic] = max(partitions[st.Source.Topic], st.Source.Partition+1)
			}
		}
	}
	return lists.Map(lists.SortedKeys(partitions), func(topic string) standby.Check {
		name := string(origin) + "/" + topic
		try := func(ctx context.Context) error {
			found, err := s.o.Logs.TryCopy(ctx, origin, topic, partitions[topic])
			if err == nil && !found {
				return standby.Absent(fmt.Sprintf("has no mirrored copy of %s, so records that %s has not yet replicated would wait for its return", name, origin))
			}
			return err
		}
		return standby.Check{Kind: standby.Mirror, Subject: name, Action: "continue " + name + " from its copy", Try: try}
	})
}

func (s *Server) tryCheckpoints(ctx context.Context) error {
	if s.o.Checkpoints == nil {
		return standby.Absent("has no backup: checkpoints.url is not set in its nodes' configuration")
	}
	return s.o.Checkpoints.Keeper.Try(ctx)
}

// sharedTargetWarnings names the sinks that some shard has left to the owner, since the regions may share their target by mistake.
func sharedTargetWarnings(g *shard.Generation, states []*shard.State) (warnings []string) {
	for _, outlet := range lists.Filter(g.Plan.Emit.Outlets(), g.Plan.FallsBackToOwner) {
		if ownerWritesInAny(states, g.ID, outlet) {
			warnings = append(warnings, fmt.Sprintf("regions share the target of the sink %s, so only the owner writes it. If that is meant, set the sink's `from` to owner. "+
				"Otherwise correct the nodes' `targets`, replay the job, and switch to the replay", outlet))
		}
	}
	return warnings
}
