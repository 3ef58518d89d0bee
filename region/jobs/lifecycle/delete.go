package lifecycle

import (
	"context"
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Delete deletes a job, a pipe, or a generation that does not serve.
func (c Call) Delete(ctx context.Context, in *watershedv1.DeleteJobRequest) (*watershedv1.DeleteJobResponse, error) {
	if err := c.mayDelete(ctx, in.GetName()); err != nil {
		return nil, err
	}
	if ref, _ := RefTo(c.o.Router.State(0).Catalog(), in.GetName()); ref.Only && !ref.Plain() {
		return c.deleteGeneration(ctx, in.GetName(), in.GetForce())
	}
	if err := c.o.Guard.NeedJob(ctx, in.GetName()); err != nil { // an operator of the deployment deletes only generations
		return nil, err
	}
	c.awaitReaders(ctx, in.GetName())
	existed, missing, err := c.o.Workflows.Delete(ctx, &catalog.JobDelete{Name: in.GetName()}, catalog.JobDeleted)
	return &watershedv1.DeleteJobResponse{Existed: existed, Missing: missing}, err
}

// mayDelete refuses to delete a job that was taken for a pipe, and the other way round. This node can't tell the kind of an
// unknown name, so a pipe must be known.
func (c Call) mayDelete(ctx context.Context, name string) error {
	if c.Pipes {
		if err := c.o.Catalog.SyncCatalog(ctx, fmt.Sprintf("whether there is a pipe %q", name)); err != nil {
			return err
		}
	}
	switch ref, known := RefTo(c.o.Router.State(0).Catalog(), name); {
	case known && !c.Serves(ref.Entry):
		return status.Error(codes.FailedPrecondition, OtherKind(ref, "delete"))
	case !known && c.Pipes:
		return status.Errorf(codes.NotFound, "there is no pipe %q", name)
	}
	return nil
}

// deleteGeneration deletes a generation that does not serve the next windows.
func (c Call) deleteGeneration(ctx context.Context, name string, force bool) (*watershedv1.DeleteJobResponse, error) {
	l, err := c.o.Workflows.EditLineage(ctx, name, func(l *catalog.Lineage, only *catalog.Generation) error {
		switch {
		case only == nil:
			return status.Errorf(codes.Aborted, "nothing was deleted: the job changed during the deletion, and %s now names the whole job instead of one version of it. Check with `watershed job list`", name)
		case only.ID == l.Serving().ID:
			return status.Errorf(codes.FailedPrecondition, "can't delete version %s, which is currently serving job %s: first switch to another version with `watershed job switch`, or delete the whole job by its name", name, l.Job)
		case l.Rescale.Pending(): // the deletion cancels it
		case l.Rescaling() && !force:
			return status.Errorf(codes.FailedPrecondition, "job %s: %v", l.Job, l.ErrRescaling())
		case !force:
			if err := c.o.Workflows.CheckSent(ctx, *l, *only); err != nil {
				return err
			}
		}
		*l = l.Without(only.ID)
		return nil
	})
	switch {
	case status.Code(err) == codes.NotFound:
		return &watershedv1.DeleteJobResponse{}, nil
	case err != nil:
		return nil, err
	}
	return &watershedv1.DeleteJobResponse{Existed: true, Missing: c.o.Workflows.AwaitLineage(ctx, l)}, nil
}

// awaitReaders waits a while for the jobs that are copying a job. If they still are, the catalog refuses its deletion, and says why.
func (m *Manager) awaitReaders(ctx context.Context, name string) {
	_ = m.o.Router.Replica(0).Await(ctx, copiedWithin, func(st *shard.State) bool {
		l, _ := st.Catalog().Lineage(name)
		return st.Catalog().CheckUnread(name, l.Generations) == nil
	})
}
