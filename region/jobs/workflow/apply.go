package workflow

import (
	"context"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/jobs/autoscale"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Apply enters a job's file into the catalog. The start of a new job is resolved here, once, and entered with it. A region that hears
// of the job later so has the same windows.
func (w *Runner) Apply(ctx context.Context, j *plan.Plan) (shard.Result, error) {
	count := w.parallelism(ctx, j)
	for {
		result, err := w.Submit(ctx, new(w.applying(j, count)))
		if err != nil || result.Reason != catalog.ErrNeedsStart.Error() {
			return result, err
		}
		result, err = w.Submit(ctx, w.beginning(j, count, catalog.Unlimited))
		if err != nil || result.Reason != catalog.ErrEdited.Error() { // else somebody has just applied it too
			return result, err
		}
	}
}

// NewBatch returns the command that applies some jobs together.
func (w *Runner) NewBatch(ctx context.Context, jobs []*plan.Plan) *catalog.JobBatch {
	// One job may write what another reads, so their topics can be empty now and have a backlog in a moment.
	automatic := w.automaticParallelism(ctx, jobs...)
	return &catalog.JobBatch{Jobs: lists.Map(jobs, func(j *plan.Plan) catalog.JobBegin {
		if j.Autoscales {
			return *w.beginning(j, automatic, catalog.Unlimited)
		}
		return *w.beginning(j, fixedParallelism(j), catalog.Unlimited)
	})}
}

// ApplyBatch submits a catalog.JobBatch or JobSwap, and waits until this node has the entries that explain the result.
func (w *Runner) ApplyBatch(ctx context.Context, batch catalog.Command) (shard.Result, error) {
	result, err := w.Submit(ctx, batch)
	if err != nil || result.Generation == (crdt.GenerationID{}) {
		return result, err
	}
	return result, w.hear(ctx, func(r *catalog.Catalog) bool { return r.PositionOf(result.Generation) != 0 })
}

// parallelism returns the number of shards that a job asks for, or 0 for all. The command carries it, so all builds choose the same range.
func (w *Runner) parallelism(ctx context.Context, j *plan.Plan) int {
	if j.Autoscales {
		return w.automaticParallelism(ctx, j)
	}
	return fixedParallelism(j)
}

// fixedParallelism is parallelism for a job that does not widen by itself.
func fixedParallelism(j *plan.Plan) int {
	if j.StartsOnOneShard() {
		return 1
	}
	return j.Parallelism
}

// automaticParallelism returns on how many shards those of some jobs start whose parallelism is auto.
func (w *Runner) automaticParallelism(ctx context.Context, jobs ...*plan.Plan) int {
	fresh := lists.Filter(jobs, func(j *plan.Plan) bool {
		_, runs := w.catalog().Serving(j.Name)
		return !runs
	})
	isSmall := func(j *plan.Plan) bool {
		records, known := w.Coordinator.Retained(ctx, j)
		return known && records < autoscale.LargeBacklog
	}
	if slices.ContainsFunc(fresh, func(j *plan.Plan) bool { return j.Autoscales }) && lists.All(fresh, isSmall) {
		return 1
	}
	return autoscale.Few(w.Shards)
}

func (w *Runner) applying(j *plan.Plan, count int) catalog.JobApply {
	pins := job.WithShards(job.PinsOf(j), keyspace.ShardRange{Count: count})
	return catalog.JobApply{Name: j.Name, File: j.File, Meaning: w.catalog().MeaningOf(j), Pinned: pins}
}

// beginning returns the command that enters a new job with a rate.
func (w *Runner) beginning(j *plan.Plan, count int, rate int64) *catalog.JobBegin {
	apply := w.applying(j, count)
	first := catalog.Generation{Number: 1, Name: j.Name, Rate: rate, Start: crdt.MinTime}
	if apply.HasStart() {
		first.Applied = time.Now().UnixMilli()
		first.Start = j.FirstWindow(j.Start.Resolve(first.Applied))
	}
	return &catalog.JobBegin{
		JobApplyTagged: catalog.JobApplyTagged{JobApply: apply}, Lineage: catalog.Lineage{Job: j.Name, Generations: []catalog.Generation{first}},
	}
}
