package jobcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/processor/guarantee"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/jobview"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/proto/client"
)

// asInstalled stands for a deployment that can't be asked.
var asInstalled = guarantee.Deployment{Partial: true}

// deploymentAt asks a node what the guarantee depends on. It knows only the jobs whose files the caller may read.
func deploymentAt(ctx context.Context, c *client.Client) (d guarantee.Deployment, _ error) {
	switch defaults, err := c.JobDefaults(ctx); status.Code(err) {
	case codes.OK:
		after, err := time.ParseDuration(strings.TrimPrefix(defaults.GetUnreachable(), "partial="))
		d.Partial, d.PartialAfter = err == nil, after.Milliseconds()
	case codes.PermissionDenied:
		d = asInstalled
	default:
		return d, fmt.Errorf("read the defaults of jobs: %w", err)
	}
	running, err := c.ListJobs(ctx)
	if err != nil && status.Code(err) != codes.PermissionDenied {
		return d, fmt.Errorf("list the jobs: %w", err)
	}
	for _, j := range running {
		if p, err := job.LoadEither(j.GetName(), j.GetFile()); err == nil {
			d.Jobs = append(d.Jobs, p)
		}
	}
	return d, nil
}

func (v validation) hasSinks() bool {
	return v.plan != nil && v.plan.Forwards() == "" && len(v.plan.Emit.Sinks) > 0
}

// describeSinks adds what the sinks of some jobs get once all of them are applied.
func describeSinks(found []validation, d guarantee.Deployment) {
	for _, v := range found {
		if v.plan != nil {
			d.Jobs = append(slices.DeleteFunc(d.Jobs, func(p *plan.Plan) bool { return p.Name == v.plan.Name }), v.plan)
		}
	}
	for i, v := range found {
		if v.hasSinks() {
			found[i].Sinks = jobview.NewPlannedSinks(v.plan, d)
		}
	}
}
