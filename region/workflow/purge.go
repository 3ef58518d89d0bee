package workflow

import (
	"context"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// The pause before regions are asked again begins at purgeSoon, and grows to purgeSeldom: one may be away for weeks.
const purgeSoon, purgeSeldom = 100 * time.Millisecond, 10 * time.Second

// KeepPurging lets the shards drop what was deleted, once every region with data has the same registry. It is a task of shard 0's
// leader, and acts while this region owns the registry. changed returns a channel that is closed when either may have changed.
func (w *Runner) KeepPurging(ctx context.Context, changed func() <-chan struct{}) {
	var clean *registry.Registry // the last one with nothing to purge
	backoff := clock.Backoff{First: purgeSoon, Last: purgeSeldom}
	for ctx.Err() == nil {
		next, state := changed(), w.Router.State(0)
		reg := state.Registry()
		if reg != clean && len(reg.Purgeable()) == 0 {
			clean = reg
		}
		if reg == clean || !state.Owns() {
			backoff = clock.Backoff{First: purgeSoon, Last: purgeSeldom}
			_ = clock.Await(ctx, next) // the loop ends with the context
			continue
		}
		if !w.purge(ctx, reg, state.Regions().List(w.RegionIDs(), w.Witnesses())) {
			backoff.Sleep(ctx)
		}
	}
}

// purge enters a Purge of what a registry has shelved, if the members have all its entries and no others. One of theirs could be
// from the other side of a fork, and still use that state.
func (w *Runner) purge(ctx context.Context, reg *registry.Registry, members []crdt.RegionID) bool {
	asking, cancel := context.WithTimeout(ctx, enteredWithin)
	defer cancel()
	agrees := func(region crdt.RegionID) bool {
		return string(region) == w.Region || w.awaitOther(asking, string(region), reg.Position())
	}
	if !lists.All(members, agrees) || !w.registry().Holds(reg.Fingerprint(reg.Position()), reg.Position()) {
		return false
	}
	result, err := w.Enter(ctx, &registry.Purge{IDs: reg.Purgeable()})
	return err == nil && result.Code.Accepted()
}
