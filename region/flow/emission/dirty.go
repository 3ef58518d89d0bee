package emission

import (
	"slices"

	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// doneCommand returns the command that closes a batch. It clears the dirty rows that the batch has written, unless they have changed
// since its snapshot. If there are more than fit into one command, the rest stay dirty and are written again.
func doneCommand(snap *shard.Snapshot, g *shard.OutletView, c cursor) (*outbox.Done, error) {
	open := g.Outbox.Open
	if open == nil || g.Outbox.Last != c.N {
		return nil, nil
	}
	done := &outbox.Done{Generation: g.ID, N: c.N, Index: c.Index, All: !c.Bounded}
	if done.All || g.Outbox.Pending == 0 {
		return done, nil
	}
	from, size, taken := begin(g, open.Partial), 0, true
	err := snap.EachDirtyRow(g, func(m outbox.DirtyRow) bool {
		taken = taken && m.End <= c.End
		covered := taken || m.End > from && m.End <= open.To && !c.Staged // a scan does not find the rows that have vanished
		taken = taken && !(m.End == c.End && hashKey(m.Key) == c.Key)
		if covered && m.Index <= c.Index && size+sizeOf(m) <= maxDone {
			done.Dirty, size = append(done.Dirty, m.Clone()), size+sizeOf(m)
		}
		return true
	})
	return done, err
}

// sizeOf returns about what a dirty row takes in a command.
func sizeOf(m outbox.DirtyRow) int { return len(m.Key) + 2*8 }

// firstDirty lists the first dirty rows of a view, at most as many as one command clears. all says that there are no others.
func firstDirty(snap *shard.Snapshot, g *shard.OutletView) (dirty []outbox.DirtyRow, all bool, err error) {
	if hasMarks(g) {
		return nil, true, nil
	}
	most := dirtyBatch
	if g.Spec.Trigger.Set() || g.Delivery.Ahead() { // rows change all the time: the first ones must not keep the others waiting
		most = outbox.MaxDirty + 1
	}
	dirty = slices.Grow(dirty, min(most, g.Outbox.Dirty()))
	size := 0
	err = snap.EachDirtyRow(g, func(m outbox.DirtyRow) bool {
		if size += sizeOf(m); size > maxDone {
			return false
		}
		dirty = append(dirty, m.Clone())
		return len(dirty) < most
	})
	return dirty, size <= maxDone && len(dirty) < most, err
}
