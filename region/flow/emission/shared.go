package emission

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// mustFence reports whether the outlet must be opened under the current epoch even without rows to write. A sink fences each
// generation separately, so a zombie writer of this one could otherwise commit rows after a sibling generation has corrected them.
// A shard on old disks may not know that the generation has sent anything, and its open transaction would block the sibling's repair.
func (r *runner) mustFence(st *shard.State, g *shard.OutletView) bool {
	if g.Outbox.Share == nil || r.fencedUnder.Load() == uint64(r.epoch(st, g)) {
		return false
	}
	return slices.ContainsFunc(st.SinkSiblings(g), func(sibling *shard.OutletView) bool {
		return g.Outbox.Shown > crdt.MinTime || sibling.Outbox.PendingRepair.Lacks()
	})
}

// fenceOnly ends the outlet's earlier writers, and leaves it closed.
func (r *runner) fenceOnly(ctx context.Context, st *shard.State, g *shard.OutletView) error {
	defer r.outlet.Close()
	if err := r.fence(ctx, g, r.epoch(st, g)); !fences(err) {
		return err
	}
	return nil
}

// fences reports whether no earlier writer can commit once an outlet was opened with this result. A replay that does not fit the sink
// must not stop the running generation.
func fences(err error) bool {
	newer := new(emit.EpochError)
	return err == nil || errors.Is(err, emit.ErrShape) || errors.As(err, &newer)
}

// awaitsSibling reports whether the outlet must not send yet, because of another generation that writes to its sink.
func (r *runner) awaitsSibling(st *shard.State, g *shard.OutletView) bool {
	if r.awaitsSwitch(st, g) || st.AwaitsSibling(g) || r.siblingDoubt(st, g).awaited {
		return true
	}
	return slices.ContainsFunc(st.SinkSiblings(g), func(sibling *shard.OutletView) bool {
		other, runs := r.e.runners.Runner(outletID{sibling.ID, r.sink})
		return st.Emits(sibling) && (!runs || other.mustFence(st, sibling))
	})
}

// lostOwners is what the other regions said when they had all heard of a takeover.
type lostOwners struct {
	epoch uint64
	at    map[crdt.GenerationID]crdt.Frontier // of the doubted generations
}

// doubted lists the generations of which a lost owner may have left rows that this region can't name.
func doubted(st *shard.State, g *shard.OutletView) []*shard.OutletView {
	if outbox.Sweeps(g.Spec) {
		return append(st.SinkSiblings(g), g)
	}
	return st.SinkSiblings(g)
}

// returned reports whether the shard has every key of which a lost owner may have sent a sibling's row. Other regions' points keep
// moving, so it holds on to the first ones. It tries the latest too, since a seal can take points back.
func (r *runner) returned(st *shard.State, g *shard.OutletView) bool {
	doubt := g.Outbox.Doubt
	if doubt == 0 || g.Outbox.Rescan > 0 || g.Outbox.Away || g.Outbox.PassDue() { // a repair that reads every target ends the doubt
		return false
	}
	now := lostOwners{doubt, map[crdt.GenerationID]crdt.Frontier{}}
	for _, sibling := range doubted(st, g) {
		at, ok := r.peers().Yielded(sibling.ID, doubt)
		if !ok {
			return false
		}
		now.at[sibling.ID] = at
	}
	if r.lost.epoch != doubt {
		r.lost = now
	}
	return r.lost.reached(st) || now.reached(st)
}

func (l lostOwners) reached(st *shard.State) bool {
	for id, at := range l.at {
		if g := st.Generation(id); g != nil && !g.Reached(at) {
			return false
		}
	}
	return true
}

// askRescan has the siblings' rows searched again, as far as any region may have sent them. For a later stage it says where sweeps can end.
func (r *runner) askRescan(ctx context.Context, st *shard.State, g *shard.OutletView) error {
	c := &outbox.Inherit{Generation: r.id, Epoch: st.Epoch(), Step: outbox.InheritReturned, Shown: crdt.MinTime}
	c.Corrections.Doubt = g.Outbox.Doubt
	for _, sibling := range doubted(st, g) {
		c.Shown = max(c.Shown, sibling.Outbox.Shown, r.peers().Shown(sibling.Generation))
	}
	if err := r.propose(ctx, c); err != nil {
		return fmt.Errorf("start checking which rows a failed owner region wrote to the sink: %w", err)
	}
	return nil
}
