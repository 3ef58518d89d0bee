package lifecycle

import (
	"context"

	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/shard"
)

// Until the newest format is in force in every region, nodes of the previous release may have to run what the catalog holds, and they
// would read this release's job files in another sense. So no file is written until then.

// checkUnchanged returns workflow.ErrNotRaised unless a job runs with a plan's file.
func (m *Manager) checkUnchanged(j *plan.Plan) error {
	if live, runs := m.o.Router.State(0).Catalog().Serving(j.Name); !runs || !sourcemap.Same(live.File, j.File) {
		return workflow.ErrNotRaised
	}
	return nil
}

// applyUnchanged answers the apply of a file before the raise. It only starts a job that an earlier call has left prepared.
func (c Call) applyUnchanged(ctx context.Context, j *plan.Plan, warnings []string) (*watershedv1.ApplyJobResponse, error) {
	live, runs := c.o.Router.State(0).Catalog().Serving(j.Name)
	if !runs {
		return nil, workflow.ErrNotRaised
	}
	out, err := c.entered(j, live, shard.Result{Code: shard.Duplicate, Generation: live.Generation}, warnings)
	if err != nil {
		return nil, err
	}
	return out, c.startPrepared(ctx, out)
}
