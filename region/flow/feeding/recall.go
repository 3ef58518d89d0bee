package feeding

import (
	"bytes"
	"errors"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// mirror lets the cached parts follow the relay from a cursor, if the fed stage has a use for them and the relay sees the rows of all shards.
func (r *round) mirror(held shard.FeedCursor) {
	if r.relay.Subtracts() || r.link.records || r.link.to.Kind == keyspace.Global {
		return
	}
	if len(r.group) < len(r.targets) {
		r.parts.clear()
		return
	}
	r.parts.begin(held)
	r.relay.Mirror = r.parts
}

// recall replaces the stale slots of cached parts, and returns the last changes, which it has not sent. Each stale span is one row's, since
// a wider one clears the cache.
func (r *round) recall() ([]change, error) {
	if err := r.fill(r.admitStale()); err != nil {
		return nil, err
	}
	made, size := make([]change, len(r.targets)), 0
	for _, id := range r.group {
		stale := r.stale[id]
		r.stale[id] = nil
		for _, x := range stale {
			if !r.parts.Follows(x.from.Time) {
				r.stale[id] = append(r.stale[id], x)
				continue
			}
			deltas, err := r.parts.slotsAt(x.from)
			if err != nil {
				return nil, err
			}
			made[id].replace = append(made[id].replace, x)
			made[id].deltas = append(made[id].deltas, deltas...)
			if size += sizeOf(deltas); size >= r.limits.flush {
				if err := r.send(made); err != nil {
					return nil, err
				}
				made, size = make([]change, len(r.targets)), 0
			}
		}
	}
	return made, nil
}

// admitStale adds to the cache what has become worth it, and returns the spans that have to be filled.
func (r *round) admitStale() (added []span) {
	for _, spans := range r.stale {
		for _, x := range spans {
			if time := x.from.Time; r.parts.need(time, r.link.byKey) && !r.link.byKey {
				added = append(added, spanOfTimes(time, time))
			} else if r.parts.admit(x.from) {
				added = append(added, x)
			}
		}
	}
	return union(added)
}

// fill gives the cache all rows that feed some spans, in one walk.
func (r *round) fill(spans []span) (err error) {
	if len(spans) == 0 {
		return nil
	}
	defer r.discard()
	r.relay.Wants = func(_ keyspace.ShardID, slot crdt.Slot) bool { return covers(spans, slot) }
	windows, last := outbox.SpanOf(r.link.before(spans[0].from.Time), r.feed.Cursor.To), spans[len(spans)-1].to.Time
	add := func(row *rows.Row) error {
		if (!r.link.byKey && r.link.firstFed(row.End) > last) || len(r.parts.held) == 0 {
			return errPast
		}
		if r.relay.Size() >= r.limits.flush {
			r.discard()
		}
		return r.add(row)
	}
	if r.link.byKey {
		windows.To = min(windows.To, last)
		keys := lists.Map(spans, func(x span) []byte { return x.from.Key })
		slices.SortFunc(keys, bytes.Compare)
		err = r.snap.RowsOfKeys(r.g.StageView, slices.CompactFunc(keys, bytes.Equal), windows, add)
	} else {
		err = r.snap.Rows(r.g.StageView, windows, add)
	}
	if errors.Is(err, errPast) {
		return nil
	}
	return err
}

// discard empties the relay.
func (r *round) discard() {
	for _, id := range r.group {
		r.relay.Drain(id)
	}
}
