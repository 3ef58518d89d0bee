package workflow

import (
	"context"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// RecoverCopy asks all regions for the converted state of this one. If it is lost, this takes the next step
// towards converting it here.
func (w *Runner) RecoverCopy(ctx context.Context, l catalog.Lineage, id crdt.GenerationID) error {
	if l.Hold != nil {
		return nil
	}
	v, err := w.survey(ctx, l, nil)
	if err != nil {
		return err
	}
	before, after := l.InheritanceOf(id).CopierOf(w.RegionID()), v.Recover(id, w.RegionID())
	if after == before {
		return nil
	}
	next := l.Clone()
	next.SetCopier(id, after)
	if _, err := w.swap(ctx, next); err != nil {
		return err
	}
	if after.Lost {
		w.Logger.Warn("this region's converted state of a changed job is lost", "job", l.Job, "by", before.By, "converted_again", !after.Done)
	}
	return nil
}
