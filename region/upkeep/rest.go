package upkeep

import (
	"context"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
)

const (
	// restAfter is how long a shard and its peers' reports stay unchanged before the shard is at rest. It covers the waits that a change
	// begins: stageAfter, and the next look at the pins.
	restAfter = stageAfter + time.Second
	// restRounds is how many rounds apart a shard at rest is looked at. It still vouches for its idle flags, and follows the registry.
	restRounds = 5
)

// rest paces the rounds of one leadership.
type rest struct {
	o                Options
	changed, stirred <-chan struct{} // as of the last look
	since            time.Time       // when the last change was seen
	rests            bool
}

func newRest(o Options) *rest { return &rest{o: o, since: time.Now()} }

// look reports whether the shard is at rest. Call it before a round reads the shard, so that no change is missed.
func (r *rest) look(now time.Time) bool {
	changed := r.o.Replica.Changed()
	stirred, calm := r.o.Peers.Calm()
	if !calm || changed != r.changed || stirred != r.stirred {
		r.since = now
	}
	r.changed, r.stirred, r.rests = changed, stirred, now.Sub(r.since) >= restAfter
	return r.rests
}

// pause waits for the next round. A change ends a rest at once.
func (r *rest) pause(ctx context.Context, failed bool) {
	if failed {
		r.since, r.rests = time.Now(), false
	}
	if !r.rests {
		clock.Sleep(ctx, clock.Next(r.o.Every))
		return
	}
	select {
	case <-clock.At(max(min(restRounds*r.o.Every, r.o.UnreachableAfter/3), r.o.Every)):
	case <-r.changed:
	case <-r.stirred:
	case <-ctx.Done():
	}
}
