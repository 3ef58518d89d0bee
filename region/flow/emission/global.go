package emission

import (
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// global writes a batch of a global window with a trigger. The first batch has all rows, and later ones the dirty rows. After a rewind
// all rows are written again, unless only an overflow of dirty rows caused it.
func (w *writer) global(snap *shard.Snapshot, dirty []outbox.DirtyRow, from int64) error {
	o, all := w.g.Outbox, rows.Everything()
	all.Hidden = true
	send := func(row *rows.Row) error {
		switch {
		case row.Revision < w.g.Spec.Trigger.Count:
			return nil
		case !row.Hidden:
			return w.add(row)
		case o.Shown == crdt.MinTime && !w.exposed: // nobody has sent anything
			return nil
		}
		return w.retract(row)
	}
	if from < outbox.GlobalEnd && w.has > 0 {
		err := snap.ChangedKeys(w.g.StageView, w.has, dirtyBatch, func(keys [][]byte) error { return snap.RowsOfKeys(w.g.StageView, keys, all, send) })
		if err != nil {
			return fmt.Errorf("find changed rows and write them to the sink: %w", err)
		}
		return nil
	}
	if from < outbox.GlobalEnd {
		if err := w.scan(snap, all, send); err != nil {
			return fmt.Errorf("write all rows to the sink: %w", err)
		}
		return nil
	}
	for _, keys := range byWindow(dirty) {
		if err := snap.RowsOfKeys(w.g.StageView, keys, all, send); err != nil {
			return fmt.Errorf("write changed rows to the sink: %w", err)
		}
	}
	return nil
}

// lastBatch is a batch after which the sink had every row of its view.
type lastBatch struct {
	g     *shard.OutletView // nil for none
	terms terms
	index uint64 // of the view
}

// sinkHas returns the index of a view of which the sink has every row, if no more than additions lie between that and g. Else it returns 0.
func (r *runner) sinkHas(st *shard.State, g *shard.OutletView) uint64 {
	last := &r.last
	if last.g == nil || last.index != r.cursor.Index || last.terms != termsOf(st, g) || !g.GrewFrom(last.g.StageView) ||
		g.Delivery.Compared || g.Outbox.Share != nil || r.exposed > r.cursor.N {
		return 0
	}
	return last.index
}
