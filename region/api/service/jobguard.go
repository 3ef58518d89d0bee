package service

import (
	"context"
	"fmt"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/api/redact"
)

// jobGuard implements lifecycle.Guard with the caller's grants and the node's limits.
type jobGuard struct{ s *Server }

func (g jobGuard) CheckFile(ctx context.Context, j *plan.Plan) error { return g.s.checkFile(ctx, j) }

func (g jobGuard) NeedJob(ctx context.Context, name string) error {
	return g.s.grantsOf(ctx).needJob(name)
}

func (jobGuard) ByDeployment(ctx context.Context) bool {
	rights := access.RightsOf(ctx)
	return rights != nil && rights.ByDeployment()
}

func (jobGuard) Checked(ctx context.Context) context.Context { return access.Checked(ctx) }

func (g jobGuard) ReadsResults(ctx context.Context, job string) bool {
	return g.s.grantsOf(ctx).clearance(job).Level >= redact.Results
}

func (g jobGuard) ReadsRecords(ctx context.Context, job string) bool {
	return g.s.grantsOf(ctx).clearance(job).Level == redact.Records
}

// VisibleJobs names those of some jobs that the caller may see, and counts the others.
func (g jobGuard) VisibleJobs(ctx context.Context, jobs []string) string {
	names := jobs
	if grants := g.s.grantsOf(ctx); grants != nil {
		names = lists.Filter(jobs, grants.seesJob)
	}
	if hidden := len(jobs) - len(names); hidden > 0 {
		names = append(names, fmt.Sprintf("%d that you may not see", hidden))
	}
	return strings.Join(names, ", ")
}

func (jobGuard) Withhold(text string) string { return redact.Text(text, redact.Results) }

func (jobGuard) Quote(sentence string, err error) string { return redact.Quote(sentence, err) }

// RoomForJob is RoomForAnother for a job with a new name.
func (g jobGuard) RoomForJob(name string) error {
	if _, there := g.s.o.Router.State(0).Catalog().Serving(name); there {
		return nil
	}
	return g.RoomForAnother()
}

// RoomForAnother refuses a generation if there are as many as allowed. Those that begin at the same moment may exceed the limit a
// little. The refusal names no time to wait, since only people can make room.
func (g jobGuard) RoomForAnother() error {
	r := g.s.o.Router.State(0).Catalog()
	if int64(r.Live()) < g.s.bounds.jobs {
		return nil
	}
	g.s.bounds.refusedJobs.Add(1)
	return status.Errorf(codes.ResourceExhausted, "jobs: the deployment has %d, and the limit is %d; delete one, or raise limits.jobs", r.Live(), g.s.bounds.jobs)
}

// RoomForAll refuses some generations unless there is room for all.
func (g jobGuard) RoomForAll(n int) error {
	live := g.s.o.Router.State(0).Catalog().Live()
	if n == 0 || int64(live+n) <= g.s.bounds.jobs {
		return nil
	}
	g.s.bounds.refusedJobs.Add(1)
	return status.Errorf(codes.ResourceExhausted, "jobs: the deployment has %d, the limit is %d, and the file needs %d more; delete some, or raise limits.jobs", live, g.s.bounds.jobs, n)
}

// Audit records what a batch has done to one job, since the batch's own call may yet fail.
func (g jobGuard) Audit(ctx context.Context, pipe bool, method string, in, out any) {
	service := watershedv1.JobService_ServiceDesc.ServiceName
	if pipe {
		service = watershedv1.PipeService_ServiceDesc.ServiceName
	}
	method = "/" + service + "/" + method
	if _, audit := g.s.o.Guard.Audit(ctx, method, in); audit != nil {
		audit(out, nil)
		g.s.Reporter.recordCall(ctx, method, in, out, nil)
	}
}
