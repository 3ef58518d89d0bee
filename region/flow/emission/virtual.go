package emission

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// comparesMarks reports whether the batch computes both versions of each marked row together. It does for a virtual stage, as long as it
// has the view of the last batch. Without that view the stage is read as a stored one is.
func (w *writer) comparesMarks() bool {
	return w.g.Spec.Virtual != nil && w.past != nil && w.past.Exact && w.g.Outbox.Partial == outbox.GlobalEnd
}

// correctVirtual is correctAll for such a batch. If that also sends all rows, only retractions are left to do.
func (w *writer) correctVirtual(snap *shard.Snapshot, from int64) error {
	o := &w.g.Outbox
	corrections := rows.Corrections(func(row *rows.Row) error {
		if !row.Hidden && from < o.Open.To {
			return nil
		}
		return w.putStaged(*row)
	})
	corrections.Upserts = w.onlyUpserts()
	return snap.ChangeMarks(snap.Generation(w.g.ID).For(o.Outlet), o.Planned(), func(marks []rows.ChangeMark) error {
		return snap.Changes(*w.past, w.g.StageView, marks, corrections)
	})
}

// heldBack is a shard.HeldBack, with the last batch that has kept it.
type heldBack struct {
	*shard.HeldBack
	batch, view uint64
}

// useHeldBack lets a batch of a virtual stage keep what is known of the rows that it holds back. That is true only as long as the sink
// gets nothing but the differences between the views of this runner's batches. scans says that the batch sends all rows.
func (w *writer) useHeldBack(scans bool) {
	h, o := w.heldBack, &w.g.Outbox
	repairs := w.pass != nil || o.PendingRepair.Owed() || o.Rescan > 0 || len(o.Restatements) > 0
	usable := !repairs && w.past != nil && w.past.Exact && (o.Shown == crdt.MinTime || (!scans && w.comparesMarks()))
	follows := h.batch+1 == o.Last && h.view == o.LastView()
	retries := h.batch == o.Last && h.view == w.index
	if !usable || scans || !(follows || retries) {
		h.Clear()
	}
	h.batch, h.view = o.Last, w.index
	if usable {
		w.g.HeldBack = h.HeldBack
	}
}
