package emission

import (
	"context"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// Held serves another region's sink diff: it calls see with what this region's target holds of the shard.
// It fails until this region has yielded to the caller's epoch and has no batch in flight. Any replica can answer.
func (e *Emission) Held(ctx context.Context, q shard.SinkRead, see func(*repair.Entry) error) error {
	st := e.c.Replica.State()
	g := st.Generation(q.Generation).For(q.Outlet)
	if g == nil || int(q.Place) >= len(g.Plan.Emit.SinksOf(q.Outlet)) {
		return fmt.Errorf("another region asked which rows this region has written to sink %.100q, but the job has no such sink here: check whether the job was just changed or deleted", q.Outlet)
	}
	if g.Regional() {
		return shard.ErrRegional
	}
	if q.Tail != nil && q.Tail.Frozen {
		return e.heldFrozen(ctx, g, q.Tail, see)
	}
	if q.Tail != nil {
		return e.heldTail(ctx, g, q, see)
	}
	writes := func(g *shard.OutletView) bool { return g.Outbox.Open != nil }
	if uint64(ownerEpoch(st, g)) < q.Epoch || st.Owns() || writes(g) || slices.ContainsFunc(st.SinkSiblings(g), writes) {
		return fmt.Errorf("another region asked which rows this region has written to sink %.100q, but this region may still be writing to that sink; the other region asks again", q.Outlet)
	}
	return e.c.Scans.Read(ctx, e.readSpec(g, q.Place), q.After, see, nil)
}

// readSpec describes one of an outlet's sinks for reading.
func (e *Emission) readSpec(g *shard.OutletView, place uint32) emit.Spec {
	spec := e.spec(g, g.Outbox.Outlet, 0)
	spec.Sinks = spec.Sinks[place : place+1]
	spec.Rescaled = e.c.Replica.State().EpochLift(g.Generation) > 0
	return spec
}

// heldTail serves another region's diffTails with each key once. It returns only when that region has caught up with what was read,
// so that it restates no key that it was about to write anyway, and no row that is older than the consumer's.
func (e *Emission) heldTail(ctx context.Context, g *shard.OutletView, q shard.SinkRead, see func(*repair.Entry) error) error {
	tail := q.Tail
	if e.c.AwaitRegion == nil || !slices.Contains(RestatedTopics(g), tail.Topic) {
		return fmt.Errorf("job %s has no upsert sink for topic %.100q in the other region: check whether the job was just changed", g.Name, tail.Topic)
	}
	unwritten := func(x outbox.Restatement) bool { return x.Topic == tail.Topic && x.Moved() && !x.Confirming }
	if tail.Restated && slices.ContainsFunc(g.Outbox.Restatements, unwritten) {
		return fmt.Errorf("the other region is still restating keys in its own topic %s; no action is needed", tail.Topic)
	}
	keys := repair.NewSorter(e.c.Scans.Dir, repair.ByWindow, e.c.SinkMemory)
	defer keys.Close()
	err := e.c.Scans.ReadTail(ctx, e.readSpec(g, uint32(placeOf(g, tail.Topic))), q.After, tail.From, func(held *repair.Entry) error {
		if tail.Tombstones && held.Kind != repair.Retraction {
			return nil
		}
		return keys.Add(&repair.Entry{Name: held.Name, Kind: repair.Version})
	})
	if err == nil {
		err = e.awaitReader(ctx, tail)
	}
	if err != nil {
		return err
	}
	return keys.Drain(see)
}

// awaitReader returns when the region that asks has caught up with this one. It is patient, since a failure costs another read.
func (e *Emission) awaitReader(ctx context.Context, tail *shard.SinkTail) error {
	backoff := clock.Backoff{First: firstPause, Last: maxPause}
	for try := 1; ; try++ {
		if err := e.c.AwaitRegion(ctx, tail.Topic, tail.Reader); err == nil || try == maxTries || !backoff.Sleep(ctx) {
			return err
		}
	}
}
