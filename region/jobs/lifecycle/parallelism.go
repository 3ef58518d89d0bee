package lifecycle

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/jobs/autoscale"
	"github.com/watershed-db/watershed/region/shard"
)

// widenForChangeWithin is how long a change that needs all shards waits for its job to widen.
const widenForChangeWithin = 30 * time.Second

// checkParallelism compares what a file asks for with the shards that its job gets, in a deployment with that many.
func checkParallelism(st *shard.State, j *plan.Plan, shards int) (warnings []string, err error) {
	live, runs := st.Catalog().Serving(j.Name)
	has := job.ShardsOf(live.Pinned, shards)
	switch why := j.NeedsAllShards(); {
	case has.Narrow() && why != "" && !mayNeedAllShards(st.Generation(live.Generation), shards):
		return nil, fmt.Errorf("job %s runs on %d of the %d shards, and this file needs all of them, since %s: first run `watershed job rescale %[1]s --parallelism %[3]d`", j.Name, has.Count, shards, why)
	case runs && j.Parallelism > 0 && min(j.Parallelism, shards) != has.Count:
		return []string{fmt.Sprintf("parallelism is %d, but the job keeps its parallelism of %d: to move its state, run `watershed job rescale %s --parallelism %[1]d`",
			min(j.Parallelism, shards), has.Count, j.Name)}, nil
	case j.Parallelism > shards && j.Parallelism != plan.AllShards:
		return []string{fmt.Sprintf("parallelism is %d, but the deployment's number of shards is %d: the job runs on all of them", j.Parallelism, shards)}, nil
	}
	return nil, nil
}

// runningShards returns on how many of the deployment's shards a job runs, or 0 if it is new.
func runningShards(st *shard.State, name string, shards int) int {
	live, runs := st.Catalog().Serving(name)
	if !runs {
		return 0
	}
	return job.ShardsOf(live.Pinned, shards).Count
}

// overtakingWarnings says of a job whose rows can overtake each other on several shards that it gets only one, or else that they do.
// running is its runningShards.
func overtakingWarnings(j *plan.Plan, running, shards int) []string {
	const lost = "a key's rows can overtake each other in the topic, since the job runs on several shards: "
	var warning string
	switch {
	case !j.OrderNeedsOneShard(), shards == 1, running == 1, running == 0 && j.Parallelism == 1:
		return nil
	case j.NeedsAllShards() != "":
		warning = lost + "give that sink a job of its own"
	case running > 1:
		warning = lost + fmt.Sprintf("run `watershed job rescale %s --parallelism 1`", j.Name)
	case j.Parallelism > 1:
		warning = lost + "remove its parallelism"
	default:
		warning = "the job runs on one shard, since a key's rows could overtake each other in the topic on several, also after a rescale"
	}
	switch last := j.Last(); {
	case last.Selection() == nil && last.Keys().Placed == 0:
		warning += ". To keep their order on any number, put a GROUP BY column into the topic's key"
	case last.WaitsForRowTime:
		warning += ". To keep their order on any number, have them wait for the watermark with the sink's option early = false"
	}
	return []string{warning}
}

// mayNeedAllShards reports whether a generation takes changes that need all shards, however many it has. Released builds run it on all,
// and so accept them.
func mayNeedAllShards(g *shard.Generation, shards int) bool {
	return g != nil && (g.Plan.StartsOnOneShard() || autoscale.Few(shards) == shards && (g.Plan.Parallelism == 0 || g.Plan.Parallelism >= shards))
}

// widenForChange rescales a job to all shards before a change that needs them. If that fails, the change goes ahead with a warning:
// such a job is right on any number of shards, but can never get more.
func (m *Manager) widenForChange(ctx context.Context, changed *plan.Plan) (warnings []string) {
	serving := func(st *shard.State) *shard.Generation {
		e, _ := st.Catalog().Serving(changed.Name)
		return st.Generation(e.Generation)
	}
	g, why := serving(m.o.Router.State(0)), changed.NeedsAllShards()
	if why == "" || !mayNeedAllShards(g, m.o.Shards) || !g.Shards.Narrow() || g.Plan.NeedsAllShards() != "" {
		return nil
	}
	within := widenForChangeWithin
	if deadline, ok := ctx.Deadline(); ok {
		within = min(within, time.Until(deadline)/2)
	}
	failure := "its rescale has not finished"
	if err := m.beginRescale(ctx, changed.Name, m.o.Shards, "a change needs all shards, since "+why); err != nil {
		failure = status.Convert(err).Message()
	} else {
		_ = m.o.Router.Replica(0).Await(ctx, within, func(st *shard.State) bool { // the outcome is read below
			l, _ := st.Catalog().Lineage(changed.Name)
			return !l.Rescale.Pending()
		})
	}
	m.yieldRescale(ctx, changed.Name)
	if g = serving(m.o.Router.State(0)); g == nil || !g.Shards.Narrow() {
		return nil
	}
	return []string{fmt.Sprintf("the job stays on %d of the %d shards (%s), and can't widen now, since %s: to give it more, undo this change, and run `watershed job rescale %s --parallelism %[2]d`",
		g.Shards.Count, m.o.Shards, failure, why, changed.Name)}
}
