package upkeep

import (
	"context"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

const (
	// pollRounds is how many rounds apart the node's poller vouches for a shard at rest, and looks at the catalog for it.
	pollRounds = 5
	// restRounds is the most rounds that a rest lasts. No decision depends on it.
	restRounds = 300
)

// rest paces the rounds of one leadership. A round depends on four things, and each of them ends a rest:
//
//   - the shard's state: Replica.Changed;
//   - what the peers have reported, and that they are heard: peer.Shard.Calm;
//   - the catalog, and that neither the process nor the shard has stood still: undisturbed;
//   - time, and whatever else has no signal: Decider.Due.
type rest struct {
	o Options

	// As of the last look:
	changed, stirred <-chan struct{}
	calm             bool
	catalog          *catalog.Catalog

	vouched time.Time // by the wall clock: the runtime's own one stands still while the machine sleeps
	away    bool      // the region's idle flags may be stale
}

// look reports whether the shard or its peers' reports have changed. Call it before a round reads them, so that no change is missed.
func (r *rest) look() (news bool) {
	changed := r.o.Replica.Changed()
	stirred, calm := r.o.Peers.Calm()
	news = changed != r.changed || stirred != r.stirred
	r.changed, r.stirred, r.calm, r.catalog = changed, stirred, calm, r.o.Catalog()
	return news
}

// pause waits for the next round: for Options.Every, and then until something changes or is due. due is zero for nothing.
func (r *rest) pause(ctx context.Context, due time.Time) {
	if !clock.Sleep(ctx, clock.Next(r.o.Every)) || !r.calm || clock.Closed(r.changed) || clock.Closed(r.stirred) {
		return
	}
	wait := restRounds*r.o.Every + clock.Next(r.o.Every)
	if !due.IsZero() {
		wait = min(wait, due.Sub(r.o.Now()))
	}
	if wait <= 0 || !r.undisturbed(time.Now()) {
		return
	}
	disturbed, stop := r.o.Poller.While(max(min(pollRounds*r.o.Every, r.o.UnreachableAfter/3), r.o.Every), r.undisturbed)
	defer stop()
	select {
	case <-time.After(wait):
	case <-r.changed:
	case <-r.stirred:
	case <-disturbed:
	case <-ctx.Done():
	}
}

// undisturbed reports whether the shard may go on resting, and if so vouches for its idle flags. A shard that is in the middle of a command
// has to vouch for itself, which it can't if it is stuck.
func (r *rest) undisturbed(now time.Time) bool {
	if r.o.Catalog() != r.catalog || r.o.Replica.Busy() || !r.o.Peers.KeepVouching(now, r.o.UnreachableAfter) {
		return false
	}
	r.vouched = now.Round(0)
	return true
}
