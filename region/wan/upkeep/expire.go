package upkeep

import (
	"context"
	"errors"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
)

// A round reads freeStretches of a generation's slots, and readsPerExpired more slots for each that it deletes. So a walk keeps up with
// any rate of events, and one that finds little costs little.
const (
	freeStretches   = 16
	readsPerExpired = 32
)

// maxCredit bounds the reads that an expiryWalk saves up.
const maxCredit = 1 << 20

// maxSpared bounds the expired deletes that a shard keeps of a job for partitions that lag behind them. A partition may stay empty for ever.
const maxSpared = 10_000

// expirer walks over the slots of a job whenever its horizon has risen, and has the expired ones deleted. It serves one leadership.
type expirer struct {
	replica Replica
	walks   map[crdt.GenerationID]expiryWalk
	steps   int // so far
}

// expiryWalk is how far the expirer has come in one generation.
type expiryWalk struct {
	next *crdt.Slot // where it goes on; nil between two walks
	// What the last walk began at. An installed copy may bring slots that its sender had yet to delete.
	horizon int64
	copies  []uint32
	sparing shard.Sparing
	// The horizon of tables may rise each second. So a walk that no new slice calls for is paid for by the versions that come.
	credit int64  // in slots to read
	paid   uint64 // the versions that have given credit
}

// beginIfDue begins a walk if none is under way, and one may find something.
func (w *expiryWalk) beginIfDue(g *shard.Generation) {
	var versions uint64
	for _, origin := range g.Origins() {
		versions += countedVersions(g, origin)
	}
	versions /= uint64(g.Shards.Count)
	w.credit = min(w.credit+readsPerVersion*int64(versions-min(w.paid, versions)), maxCredit)
	w.paid = versions

	copies := lists.Map(g.Origins(), g.Copy)
	risen := g.Horizon - w.horizon
	due := !slices.Equal(w.copies, copies) || risen >= plan.SliceOf(g.Plan.Life()) || (risen > 0 && (w.credit > 0 || g.Plan.TTL > 0))
	crowded := w.sparing.Spared > maxSpared
	if w.next == nil && (due || crowded) {
		w.sparing = shard.Sparing{From: g.TablesPassed()}
		if crowded {
			w.sparing.From = crdt.MaxTime
		}
		w.next = &crdt.Slot{Time: crdt.MinTime}
		w.horizon = g.Horizon
		w.copies = copies
		w.credit = max(w.credit, 0)
	}
}

func (e *expirer) round(ctx context.Context) (err error) {
	last := e.walks
	e.walks = map[crdt.GenerationID]expiryWalk{}
	for _, g := range e.replica.State().Generations() {
		if !g.Plan.Expires() || g.Horizon == crdt.MinTime {
			continue
		}
		w := last[g.ID]
		w.beginIfDue(g)
		err = errors.Join(err, e.advance(ctx, g.ID, &w))
		e.walks[g.ID] = w
	}
	return err
}

func (e *expirer) advance(ctx context.Context, id crdt.GenerationID, w *expiryWalk) error {
	for reads := freeStretches * shard.ExpireSlots; reads > 0 && w.next != nil; reads -= shard.ExpireSlots {
		next, expired, err := e.step(ctx, id, w)
		if err != nil {
			return err
		}
		w.next = next
		if next != nil {
			w.credit -= int64(shard.ExpireSlots - expired)
		}
		reads += expired * readsPerExpired
	}
	return nil
}

// step deletes what has expired in one stretch of slots, and returns where the next one begins.
func (e *expirer) step(ctx context.Context, id crdt.GenerationID, w *expiryWalk) (next *crdt.Slot, expired int, err error) {
	e.steps++
	snap, err := e.replica.Snapshot()
	if err != nil {
		return nil, 0, err
	}
	c := new(shard.Expire)
	if g := snap.Generation(id); g != nil {
		c, next, err = snap.NextExpire(g, *w.next, &w.sparing)
	}
	if err = errors.Join(err, snap.Close(), ctx.Err()); err != nil || len(c.Slots) == 0 {
		return next, 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, proposeWithin)
	defer cancel()
	_, err = e.replica.Propose(ctx, c)
	return next, len(c.Slots), err
}
