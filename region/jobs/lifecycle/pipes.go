package lifecycle

import (
	"context"
	"fmt"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Jobs and pipes share one catalog. This file has the differences between their calls.

// Kind returns what the call is about: "job" or "pipe".
func (c Call) Kind() string {
	if c.Pipes {
		return "pipe"
	}
	return "job"
}

// anew says how a job or a pipe that runs gets a new generation.
func (c Call) anew() string {
	if c.Pipes {
		return "another name"
	}
	return "job apply --replace"
}

// Serves reports whether an entry is of the call's kind.
func (c Call) Serves(e catalog.Entry) bool { return job.PinsAPipe(e.Pinned) == c.Pipes }

// Client returns a client of another node's service for the call's kind.
func (c Call) Client(conn grpc.ClientConnInterface) watershedv1.JobServiceClient {
	if c.Pipes {
		return watershedv1.NewPipeServiceClient(conn)
	}
	return watershedv1.NewJobServiceClient(conn)
}

// OtherKind tells somebody who took a job for a pipe, or a pipe for a job, which command to use.
func OtherKind(ref Ref, verb string) string {
	kind := Call{Pipes: job.PinsAPipe(ref.Entry.Pinned)}.Kind()
	return fmt.Sprintf("%s is a %s: watershed %[2]s %[3]s %[1]s", ref.Name(), kind, verb)
}

// parse reads a file of the call's kind, whose name must not be taken by one of the other kind.
func (c Call) parse(ctx context.Context, name string, file []byte) (*plan.Plan, error) {
	parse := job.LoadJob
	if c.Pipes {
		parse = job.LoadPipe
	}
	j, err := parse(name, file)
	if err != nil {
		return nil, tooNew{err} // or else wrong, which no node can tell apart
	}
	if err := c.o.Guard.CheckFile(ctx, j); err != nil {
		return nil, err
	}
	switch ref, taken := RefTo(c.o.Router.State(0).Catalog(), j.Name); {
	case ref.Only && !ref.Plain():
		return nil, fmt.Errorf("%s: the name %s refers to a version of job %s: choose another name", name, j.Name, ref.Lineage.Job)
	case taken && !ref.Only && !c.Serves(ref.Entry):
		return nil, fmt.Errorf("%s: jobs and pipes can't share a name, and %s", name, OtherKind(ref, "show"))
	}
	return j, nil
}
