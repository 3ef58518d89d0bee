package emission

import (
	"bytes"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// staged writes a batch of a stage that reads other stages. Its record counts can fall and its rows can vanish, so counts can't rank
// versions. All rows of a batch instead get the Raft index of its plan as their revision. Retries share that index, so a webhook can
// skip what it has. Where every region writes, the cursor's Base turns it into a reading of the hybrid logical clock.
func (w *writer) staged(snap *shard.Snapshot, full int64) error {
	o := &w.g.Outbox
	w.cursor.Shown = max(w.cursor.Shown, o.MayHaveShown())
	if w.exposed && w.g.Spec.Computed == nil { // an earlier try may have had other values: what changed since stays dirty
		w.cursor.Index = o.Open.Index
	}
	from := begin(w.g, o.Open.Partial)
	if w.g.Spec.Virtual != nil {
		w.useHeldBack(from < o.Open.To)
	}
	marksFirst := w.g.Delivery.ByRow // so that the rows of a key come in the order of their times
	if marksFirst {
		if err := w.correctAll(snap, from, full); err != nil {
			return err
		}
	}
	if from < o.Open.To {
		end := from
		span := outbox.SpanOf(from, o.Open.To)
		span.AnyOrder = true
		err := snap.Rows(w.g.StageView, span, func(row *rows.Row) error {
			w.lastWindow++
			if row.End != end {
				end, w.lastWindow = row.End, 1
			}
			return w.putStaged(*row)
		})
		if err != nil {
			return fmt.Errorf("write the windows up to %d to the sink: %w", o.Open.To, err)
		}
	}
	if !marksFirst {
		if err := w.correctAll(snap, from, full); err != nil {
			return err
		}
	}
	return w.sweep(snap)
}

// correctStaged is correctAll for the marks of a later stage.
func (w *writer) correctStaged(snap *shard.Snapshot, from, full int64) error {
	o := &w.g.Outbox
	return snap.ChangeMarks(snap.Generation(w.g.ID).For(o.Outlet), o.Planned(), func(marks []rows.ChangeMark) error {
		end, keys := marks[0].End, lists.Map(marks, func(m rows.ChangeMark) []byte { return m.Key })
		scanned := end > from && end <= o.Open.To
		if scanned && end > o.Partial {
			return nil // the scan has just sent the window, and nobody has seen it before
		}
		if err := w.correct(snap, end, keys, scanned, full); err != nil {
			return fmt.Errorf("write changed rows of the window that ends at %d to the sink: %w", end, err)
		}
		return nil
	})
}

// correct sends the rows of some keys of a window as they are now, and retracts those that are gone. keys are sorted. If a scan has just sent
// the window, or will once it is planned as complete, only retractions are left to do.
func (w *writer) correct(snap *shard.Snapshot, end int64, keys [][]byte, scanned bool, full int64) error {
	gone := rows.Row{Start: w.g.Spec.Window.Start(end), End: end, Hidden: true}
	if w.g.Spec.Window.Kind == keyspace.Global {
		gone.End = crdt.MaxTime
	}
	keys, err := snap.Answered(w.g.StageView, keys)
	if err != nil {
		return err
	}
	left := keys
	retractBefore := func(row *rows.Row) (err error) {
		for ; len(left) > 0 && (row == nil || bytes.Compare(left[0], row.Key) < 0) && err == nil; left = left[1:] {
			gone.Key = left[0]
			gone.KeyValues, err = w.g.Spec.DecodeKey(gone.Key)
			if err == nil {
				err = w.putStaged(gone)
			}
		}
		return err
	}
	err = snap.RowsOfKeys(w.g.StageView, keys, outbox.SpanOf(end-1, end), func(row *rows.Row) error {
		if err := retractBefore(row); err != nil {
			return err
		}
		if left = left[1:]; scanned || row.Complete && row.End > full {
			return nil
		}
		return w.putStaged(*row)
	})
	if err != nil {
		return err
	}
	return retractBefore(nil)
}

// revision returns that of every version in the batch of a later stage.
func (w *writer) revision() uint64 {
	return w.cursor.Base + w.g.Outbox.Open.Index + w.g.Outbox.Count*outbox.RevisionStep
}

// putStaged is put for a later stage. A Hidden row is a retraction.
func (w *writer) putStaged(row rows.Row) error {
	if !w.g.Outbox.Share.ServesRow(row.End, row.Key) && !w.fills {
		return nil
	}
	row.Revision = w.revision()
	return w.gather(row)
}

// putAny is put or putStaged, as the stage needs.
func (w *writer) putAny(row rows.Row) error {
	if w.cursor.Staged {
		return w.putStaged(row)
	}
	return w.put(row, row.Hidden)
}

// sweep ends a batch with the sweeps that are due.
func (w *writer) sweep(snap *shard.Snapshot) error {
	for after, upTo := range w.g.Outbox.Swept(w.g.ID, w.g.Horizon) {
		span := outbox.SpanOf(after, upTo)
		if err := w.writeAll(snap); err != nil {
			return err
		}
		if err := w.gather(emit.NewSweep(w.g.Spec, span.From, span.To, w.revision())); err != nil {
			return err
		}
	}
	return nil
}
