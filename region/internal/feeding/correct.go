package feeding

import (
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/region/internal/state/outbox"
	"github.com/watershed-db/watershed/region/shard"
)

// errTooMany says that dirty rows can't be corrected one by one, as when they don't fit in memory.
var errTooMany = errors.New("too many rows to compare")

// correct deals with the dirty rows of the windows that a cursor has. With that cursor's view it gathers their differences. Without, it
// replaces their own slots, or else marks the parts that they feed as stale.
func (r *round) correct(held shard.FeedCursor) error {
	if !r.snap.Accounts(r.g, held) {
		return r.compareChanged(held)
	}
	r.feed.Narrow = r.link.prefix != nil
	if r.g.Outbox.Pending == 0 {
		return nil
	}
	dirty, err := r.snap.DirtyRows(r.g, r.g.Outbox.Pending)
	if err != nil {
		return fmt.Errorf("read the dirty rows: %w", err)
	}
	compares := r.last.snap != nil && r.last.cursor == held
	for len(dirty) > 0 && dirty[0].End <= held.To {
		end := dirty[0].End
		n := slices.IndexFunc(dirty, func(m outbox.DirtyRow) bool { return m.End != end })
		if n < 0 {
			n = len(dirty)
		}
		switch {
		case compares:
			err = r.compareWindow(dirty[:n])
		case r.link.prefix != nil:
			err = r.replaceOwn(dirty[:n])
		default:
			err = errTooMany
		}
		if errors.Is(err, errTooMany) {
			r.markStale(r.link.fedBy(end))
		} else if err != nil {
			return err
		}
		dirty = dirty[n:]
	}
	return nil
}

// compareChanged is correct for an outbox that has had too many dirty rows, if the stage grewFrom the cursor.
func (r *round) compareChanged(held shard.FeedCursor) error {
	err := r.snap.ChangedKeys(r.g.StageView, held.Index, r.limits.keys, func(keys [][]byte) error {
		return r.compareWindow(lists.Map(keys, func(key []byte) outbox.DirtyRow { return outbox.DirtyRow{End: outbox.GlobalEnd, Key: key} }))
	})
	if errors.Is(err, errTooMany) {
		r.markStale(r.link.fedBy(outbox.GlobalEnd))
		return nil
	}
	return err
}

// compareWindow gathers the differences of dirty rows of one window end. A row's old and new version go into the same chunk.
func (r *round) compareWindow(dirty []outbox.DirtyRow) error {
	old := r.in(r.last.snap.State)
	for some := range slices.Chunk(dirty, r.limits.keys) {
		err := rowsOf(r.last.snap, old, some, func(row *job.Row) error {
			r.relay.Withdraw(row)
			return r.room()
		})
		if err == nil {
			err = rowsOf(r.snap, r.g, some, r.addIfRoom)
		}
		if r.relay.Settle(); err == nil {
			err = r.flush()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// replaceOwn replaces the slots of each dirty row, if the link has a prefix. It reads no other rows.
func (r *round) replaceOwn(dirty []outbox.DirtyRow) error {
	var spans []span
	for some := range slices.Chunk(dirty, r.limits.keys) {
		if err := rowsOf(r.snap, r.g, some, r.addIfRoom); err != nil {
			return err
		}
		for _, m := range some {
			// A row with a longer key is left out, and a Feed could not name the end of its span.
			if prefix := r.link.prefix(m.Key); len(prefix) <= record.MaxUserKey {
				spans = append(spans, spanOfKey(crdt.Slot{Time: r.link.slotTime(m.End - 1), Key: prefix}))
			}
		}
		if dirty = dirty[len(some):]; len(dirty) > 0 && r.relay.Size() < r.limits.flush {
			continue
		}
		changes, replaced := r.drain(), union(spans)
		for _, id := range r.group {
			if r.feeds(id) {
				changes[id].replace = replaced
			}
		}
		if err := r.send(changes); err != nil {
			return err
		}
		spans = nil
	}
	return nil
}

func (r *round) addIfRoom(row *job.Row) error {
	if err := r.add(row); err != nil {
		return err
	}
	return r.room()
}

func (r *round) room() error {
	if r.relay.Size() > r.limits.held {
		return errTooMany
	}
	return nil
}

// rowsOf calls each with the rows that dirty rows of one window end name in a view.
func rowsOf(snap *shard.Snapshot, g *shard.OutletView, dirty []outbox.DirtyRow, each func(*job.Row) error) error {
	end := dirty[0].End
	if g.Spec.Window.Kind != keyspace.Session {
		return snap.RowsOfKeys(g.StageView, lists.Map(dirty, func(m outbox.DirtyRow) []byte { return m.Key }), spanOf(end-1, end), each)
	}
	for _, m := range dirty {
		key, start, ok := m.Session()
		if !ok {
			return fmt.Errorf("%w: the dirty row %x names no session", shard.ErrInvalid, m.Key)
		}
		err := snap.SessionOver(g.StageView, key, end, job.Span{}, func(row *job.Row) error {
			if row.Start != start || row.End != end { // its present bounds have a dirty row of their own
				return nil
			}
			return each(row)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
