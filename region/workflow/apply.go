package workflow

import (
	"context"
	"time"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/internal/state/registry"
	"github.com/watershed-db/watershed/region/shard"
)

// Apply enters a job's file into the registry. The start of a new job is resolved here, once, and entered with it. A region that hears
// of the job later so has the same windows.
func (w *Runner) Apply(ctx context.Context, j *plan.Plan) (shard.Result, error) {
	apply := registry.JobApply{Name: j.Name, File: j.File, Meaning: j.Meaning(), Pinned: job.BuiltinsOf(j)}
	for {
		result, err := w.Submit(ctx, new(apply))
		if err != nil || result.Reason != registry.ErrNeedsStart.Error() {
			return result, err
		}
		now := time.Now().UnixMilli()
		first := registry.Generation{Number: 1, Name: j.Name, Rate: registry.Unlimited, Start: j.FirstWindow(j.Start.Resolve(now)), Applied: now}
		result, err = w.Submit(ctx, &registry.JobBegin{
			JobApplyTagged: registry.JobApplyTagged{JobApply: apply}, Lineage: registry.Lineage{Job: j.Name, Generations: []registry.Generation{first}},
		})
		if err != nil || result.Reason != registry.ErrEdited.Error() { // else somebody has just applied it too
			return result, err
		}
	}
}
