package workflow

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// editedWithin bounds the wait for another's edit of a job to reach this region.
const editedWithin = 5 * time.Second

// EditLineage changes a job's Lineage, and returns it with the id of its entry. name is the job's, or that of one generation, which
// edit then gets as only. edit may change l, and runs again if somebody else has changed the job meanwhile.
func (w *Runner) EditLineage(ctx context.Context, name string, edit func(l *catalog.Lineage, only *catalog.Generation) error) (catalog.Lineage, error) {
	return w.SwapLineage(ctx, name, func(l *catalog.Lineage, only *catalog.Generation) (catalog.Command, error) {
		err := edit(l, only)
		return &catalog.SetLineage{Lineage: *l}, err
	})
}

// SwapLineage is EditLineage for any command that replaces a Lineage.
func (w *Runner) SwapLineage(ctx context.Context, name string,
	edit func(l *catalog.Lineage, only *catalog.Generation) (catalog.Command, error),
) (catalog.Lineage, error) {
	if err := w.Calls.CatchUp(ctx); err != nil {
		return catalog.Lineage{}, err
	}
	for {
		before, only, ok := w.catalog().Resolve(name)
		if !ok {
			return catalog.Lineage{}, status.Errorf(codes.NotFound, "there is no job %s", name)
		}
		next := before.Clone()
		command, err := edit(&next, only)
		if err != nil {
			return before, err
		}
		result, err := w.Submit(ctx, command)
		switch {
		case err != nil:
			return before, err
		case result.Code == shard.Applied:
			next.At = result.Generation
			return next, nil
		case result.Reason != catalog.ErrEdited.Error():
			return before, status.Errorf(codes.FailedPrecondition, "job %s: %s", before.Job, result.Reason)
		case !w.awaitEdit(ctx, before):
			return before, status.Errorf(codes.Aborted, "job %s has changed in the region that owns the catalog, and this region has not received the change yet: try again", before.Job)
		}
	}
}

// awaitEdit waits until this node has another Lineage of a job.
func (w *Runner) awaitEdit(ctx context.Context, before catalog.Lineage) bool {
	ctx, cancel := context.WithTimeout(ctx, editedWithin)
	defer cancel()
	return w.awaitCatalog(ctx, func(r *catalog.Catalog) bool {
		now, _ := r.Lineage(before.Job)
		return now.At != before.At
	})
}

// AwaitLineage waits until the shards of every region that answers know of an edit, and names the other regions.
func (w *Runner) AwaitLineage(ctx context.Context, l catalog.Lineage) (missing []string) {
	_, missing = w.AwaitEntry(ctx, func(r *catalog.Catalog) uint64 { return r.PositionOf(l.At) })
	return missing
}
