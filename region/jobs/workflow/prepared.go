package workflow

import (
	"bytes"
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Where a file is no catalog.JobBatch, each new job is prepared, and then either started or taken back. Both swap the Lineage with which it
// began, so of two callers only one succeeds: a job that has read a record is never taken back.

var errOvertaken = status.Error(codes.Aborted, "another client changed the job while it was being applied: try again")

// Prepare is Apply, except that a new job reads nothing until Start.
func (w *Runner) Prepare(ctx context.Context, j *plan.Plan) (shard.Result, error) {
	result, err := w.Submit(ctx, w.beginning(j, w.parallelism(ctx, j), 0))
	if err != nil || result.Reason != catalog.ErrEdited.Error() { // else the job is not new
		return result, err
	}
	return w.Apply(ctx, j)
}

// Start lets a generation read if it is prepared, and reports whether it was.
func (w *Runner) Start(ctx context.Context, name string, id crdt.GenerationID) (bool, error) {
	if err := w.hear(ctx, func(r *catalog.Catalog) bool { return r.PositionOf(id) != 0 }); err != nil {
		return false, err
	}
	l, _ := w.catalog().Lineage(name)
	if _, live := l.Generation(id); !live {
		return false, errOvertaken
	}
	if !l.Prepared() {
		return false, nil
	}
	l = l.Clone()
	l.SetRate(nil, catalog.Unlimited)
	if _, err := w.Submit(ctx, &catalog.SetLineage{Lineage: l}); err != nil {
		return false, err
	}
	var now catalog.Lineage
	err := w.hear(ctx, func(r *catalog.Catalog) bool {
		now, _ = r.Lineage(name)
		return now.At != l.At
	})
	if g, live := now.Generation(id); err == nil && (!live || g.Rate == 0) { // it does not matter who has started it
		err = errOvertaken
	}
	return err == nil, err
}

// TakeBack undoes the entry after a position that gave a generation its file. It returns the file that the job has again, or nil if it
// was new and is gone.
func (w *Runner) TakeBack(ctx context.Context, j *plan.Plan, id crdt.GenerationID, after uint64) (earlier []byte, _ error) {
	var own, replaced catalog.Entry
	err := w.hear(ctx, func(r *catalog.Catalog) (found bool) {
		own, found = lists.Find(r.After(after), func(e catalog.Entry) bool { return e.Generation == id && bytes.Equal(e.File, j.File) })
		if found {
			replaced, _ = r.Replaced(own)
		}
		return found
	})
	if err != nil {
		return nil, err
	}
	result, err := w.Submit(ctx, &catalog.JobUndo{Name: j.Name, At: own.ID()})
	if err != nil {
		return nil, err
	}
	if result.Code != shard.Applied {
		return nil, status.Error(codes.Aborted, result.Reason)
	}
	w.AwaitEntry(ctx, func(r *catalog.Catalog) uint64 { // so that the caller sees it
		if live, _ := r.Serving(j.Name); live.Position == own.Position {
			return 0
		}
		return r.Position()
	})
	return replaced.File, nil
}

// hear waits until this node has something that the catalog's owner has entered.
func (w *Runner) hear(ctx context.Context, entered func(*catalog.Catalog) bool) error {
	ctx, cancel := context.WithTimeout(ctx, editedWithin)
	defer cancel()
	if !w.awaitCatalog(ctx, entered) {
		return status.Errorf(codes.Unavailable, "region %s has lost contact with the region that owns the catalog: check the connection between them, and try again", w.Region)
	}
	return nil
}
