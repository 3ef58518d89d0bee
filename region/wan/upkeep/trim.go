package upkeep

import (
	"context"
	"errors"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard"
)

// readsPerVersion is how many slots the trimmer reads for each version that comes. Obsolete versions then stay below a third of the others.
const readsPerVersion = 4

// trimmer walks over the tables of lookups again and again, and has their obsolete versions deleted. It serves one leadership.
type trimmer struct {
	replica Replica
	walks   map[originOf]walk
	steps   int // so far
}

type originOf struct {
	generation crdt.GenerationID
	origin     crdt.RegionID
}

// walk is how far the trimmer has come in one origin's versions.
type walk struct {
	next  []byte // where it goes on; nil between two walks
	began extent // what the last walk began at
	paid  uint64 // the versions for which it has read
}

// extent is what decides which versions are obsolete.
type extent struct {
	horizon  int64
	versions uint64 // that the origin's sources have counted, for all shards
	shards   int    // of the generation
}

// round goes on with each walk: one step, and more where many versions have come.
func (t *trimmer) round(ctx context.Context) (err error) {
	last := t.walks
	t.walks = map[originOf]walk{}
	for _, g := range t.replica.State().Generations() {
		if !g.Plan.Needs().Versions {
			continue
		}
		for _, origin := range g.Origins() {
			of, now := originOf{g.ID, origin}, extent{g.Horizon, countedVersions(g, origin), g.Shards.Count}
			w, known := last[of]
			if !known {
				w.paid = now.versions
			}
			err = errors.Join(err, t.advance(ctx, of, &w, now))
			t.walks[of] = w
		}
	}
	return err
}

func countedVersions(g *shard.Generation, origin crdt.RegionID) (n uint64) {
	for st := range g.Sources(origin) {
		if g.Plan.Sources()[st.Source.Input].Table {
			n += st.Point.Counts[crdt.Counted]
		}
	}
	return n
}

func (t *trimmer) advance(ctx context.Context, of originOf, w *walk, now extent) error {
	came := (now.versions - min(w.paid, now.versions)) / uint64(now.shards)
	w.paid = now.versions
	for range 1 + came*readsPerVersion/shard.TrimSlots {
		if w.next == nil && w.began == now {
			break
		}
		next, err := t.step(ctx, of, w.next)
		if err != nil {
			return err
		}
		if w.next == nil {
			w.began = now
		}
		w.next = next
	}
	return nil
}

// step trims one stretch of slots, and returns where the next one begins.
func (t *trimmer) step(ctx context.Context, of originOf, from []byte) (next []byte, err error) {
	t.steps++
	snap, err := t.replica.Snapshot()
	if err != nil {
		return nil, err
	}
	var c *shard.Trim
	if g := snap.Generation(of.generation); g != nil {
		c, next, err = snap.NextTrim(g, of.origin, from)
	}
	if err = errors.Join(err, snap.Close(), ctx.Err()); err != nil || c == nil {
		return next, err
	}
	ctx, cancel := context.WithTimeout(ctx, proposeWithin)
	defer cancel()
	_, err = t.replica.Propose(ctx, c)
	return next, err
}
