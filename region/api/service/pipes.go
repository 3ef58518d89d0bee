package service

import (
	"context"
	"fmt"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Jobs and pipes share one catalog. This file has the differences between their services.

// kind returns what the service serves.
func (s jobService) kind() string {
	if s.pipes {
		return "pipe"
	}
	return "job"
}

// anew says how a job or a pipe that runs gets a new generation.
func (s jobService) anew() string {
	if s.pipes {
		return "another name"
	}
	return "job apply --replace"
}

// serves reports whether an entry is of the service's kind.
func (s jobService) serves(e catalog.Entry) bool { return job.PinsAPipe(e.Pinned) == s.pipes }

// client returns a client of the same service on another node.
func (s jobService) client(conn grpc.ClientConnInterface) watershedv1.JobServiceClient {
	if s.pipes {
		return watershedv1.NewPipeServiceClient(conn)
	}
	return watershedv1.NewJobServiceClient(conn)
}

// otherKind tells somebody who took a job for a pipe, or a pipe for a job, which command to use.
func otherKind(ref jobRef, verb string) string {
	kind := jobService{pipes: job.PinsAPipe(ref.entry.Pinned)}.kind()
	return fmt.Sprintf("%s is a %s: watershed %[2]s %[3]s %[1]s", ref.name(), kind, verb)
}

// parse reads a file of the service's kind, whose name must not be taken by one of the other kind.
func (s jobService) parse(ctx context.Context, name string, file []byte) (*plan.Plan, error) {
	parse := job.LoadJob
	if s.pipes {
		parse = job.LoadPipe
	}
	j, err := parse(name, file)
	if err != nil {
		return nil, tooNew{err} // or else wrong, which no node can tell apart
	}
	if err := s.checkFile(ctx, j); err != nil {
		return nil, err
	}
	switch ref, taken := refTo(s.o.Router.State(0).Catalog(), j.Name); {
	case ref.only && !ref.plain():
		return nil, fmt.Errorf("%s: the name %s refers to a version of job %s: choose another name", name, j.Name, ref.lineage.Job)
	case taken && !ref.only && !s.serves(ref.entry):
		return nil, fmt.Errorf("%s: jobs and pipes can't share a name, and %s", name, otherKind(ref, "show"))
	}
	return j, nil
}

// mayDelete refuses to delete a job that was taken for a pipe, and the other way round. This node can't tell the kind of an
// unknown name, so a pipe must be known.
func (s jobService) mayDelete(ctx context.Context, name string) error {
	if s.pipes {
		if err := s.reads.SyncCatalog(ctx, fmt.Sprintf("whether there is a pipe %q", name)); err != nil {
			return err
		}
	}
	switch ref, known := refTo(s.o.Router.State(0).Catalog(), name); {
	case known && !s.serves(ref.entry):
		return status.Error(codes.FailedPrecondition, otherKind(ref, "delete"))
	case !known && s.pipes:
		return status.Errorf(codes.NotFound, "there is no pipe %q", name)
	}
	return nil
}
