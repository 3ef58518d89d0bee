package emission

import (
	"fmt"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// hasMarks reports whether a batch reads all that has changed, page by page, and not a list of dirty rows.
func hasMarks(g *shard.OutletView) bool { return outbox.HasMarks(g.Spec, g.Outbox.Outlet, g.Delivery) }

// correctAll sends what the marks name, and the rows that the plan releases. The batch sends the windows after from whole.
func (w *writer) correctAll(snap *shard.Snapshot, from, full int64) error {
	err := w.enter(fromMarks)
	switch {
	case err != nil:
	case w.g.Spec.Computed != nil:
		err = w.correctComputed(snap, from)
	case w.comparesMarks():
		err = w.correctVirtual(snap, from)
	case w.cursor.Staged:
		err = w.correctStaged(snap, from, full)
	default:
		err = w.correctFirst(snap, from, full)
	}
	if err == nil {
		err = w.release(snap)
	}
	if err != nil {
		return err
	}
	return w.enter(fromScan)
}

// correctFirst is correctAll for the marks of a job without stages.
func (w *writer) correctFirst(snap *shard.Snapshot, from, full int64) error {
	o := &w.g.Outbox
	err := snap.ChangeMarks(snap.Generation(w.g.ID).For(o.Outlet), o.Planned(), func(marks []rows.ChangeMark) error {
		dirty := lists.Map(marks, func(m rows.ChangeMark) outbox.DirtyRow { return outbox.DirtyRow{End: m.End, Key: m.Key} })
		switch {
		case w.g.Spec.Trigger.Set() && from < outbox.GlobalEnd:
			return nil
		case w.g.Spec.Trigger.Set():
			return w.global(snap, dirty, from)
		case w.g.Spec.Window.Kind == keyspace.Session:
			return w.correctSessions(snap, dirty, from, full)
		}
		return w.correctWindows(snap, dirty, from, full)
	})
	if err != nil {
		return fmt.Errorf("write changed rows of the windows up to %d to the sink: %w", o.Planned(), err)
	}
	return nil
}
