package fold

import (
	"context"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
)

// Functions is a Caller for programs that run a job.Job with processor/bounded.
type Functions interface {
	// Fold is Caller.CallFold.
	Fold(ctx context.Context, j *job.Job, parts []Part) ([]Reply, error)
}

// Bind returns the Caller that asks functions about one job.
func Bind(functions Functions, j *job.Job) Caller {
	if c, ok := functions.(Caller); ok {
		return c
	}
	return bound{functions, j}
}

type bound struct {
	functions Functions
	job       *job.Job
}

// CallFold implements Caller.
func (b bound) CallFold(ctx context.Context, _ *plan.Plan, parts []Part) ([]Reply, error) {
	return b.functions.Fold(ctx, b.job, parts)
}

// ForJobs makes Functions of a Caller.
type ForJobs struct{ Caller }

// Fold implements Functions.
func (f ForJobs) Fold(ctx context.Context, j *job.Job, parts []Part) ([]Reply, error) {
	return f.CallFold(ctx, j.Plan(), parts)
}

// Open returns the row as a job prints and sends it.
func (r *Row) Open(j *job.Job) (job.Row, error) { return r.decode(j.Fold, j.DecodeKey) }
