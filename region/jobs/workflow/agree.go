package workflow

import (
	"context"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

const (
	// agreeAfter lets the entries of one workflow share an agreement. A purge does not wait.
	agreeAfter = time.Second
	// The pause before regions are asked again begins at agreeSoon, and grows to agreeSeldom: one may be away for weeks.
	agreeSoon, agreeSeldom = 100 * time.Millisecond, 10 * time.Second
)

// KeepAgreeing enters a catalog.Agreement whenever every region with data has caught up with the catalog. That lets shards drop what
// was deleted. It is a task of shard 0's leader, and acts while this region owns the catalog. changed returns a channel that is closed
// when either may have changed.
func (w *Runner) KeepAgreeing(ctx context.Context, changed func() <-chan struct{}) {
	var agreed *catalog.Catalog // the last one with nothing to agree on
	backoff := clock.Backoff{First: agreeSoon, Last: agreeSeldom}
	for ctx.Err() == nil {
		next, state := changed(), w.Router.State(0)
		acts := state.Owns()
		if reg := state.Catalog(); acts && reg != agreed && w.unagreed(state).Empty() {
			agreed = reg
		}
		if !acts || state.Catalog() == agreed {
			backoff = clock.Backoff{First: agreeSoon, Last: agreeSeldom}
			_ = clock.Await(ctx, next) // the loop ends with the context
			continue
		}
		if len(w.unagreed(state).Purged) == 0 {
			clock.Sleep(ctx, agreeAfter)
		}
		if !w.agree(ctx, w.Router.State(0)) {
			backoff.Sleep(ctx)
		}
	}
}

func (w *Runner) membersOf(state *shard.State) []crdt.RegionID {
	return state.Regions().List(w.RegionIDs(), w.Witnesses())
}

// unagreed leaves out the versions of a single region, which has no other side of a fork.
func (w *Runner) unagreed(state *shard.State) catalog.Agreement {
	a := state.Catalog().Unagreed()
	if len(w.membersOf(state)) == 1 {
		a.Versions = nil
	}
	return a
}

// agree enters what follows from a state's catalog, if the members have all its entries and no others. One of theirs could be from the
// other side of a fork, and still use what was deleted.
func (w *Runner) agree(ctx context.Context, state *shard.State) bool {
	reg := state.Catalog()
	asking, cancel := context.WithTimeout(ctx, enteredWithin)
	defer cancel()
	agrees := func(region crdt.RegionID) bool {
		return string(region) == w.Region || w.awaitOther(asking, string(region), reg.Position())
	}
	if !lists.All(w.membersOf(state), agrees) || !w.catalog().Holds(reg.Fingerprint(reg.Position()), reg.Position()) {
		return false
	}
	result, err := w.Enter(ctx, &catalog.Agree{Agreement: w.unagreed(state)})
	return err == nil && result.Code.Accepted()
}
