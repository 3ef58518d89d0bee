package router

import (
	"context"
	"time"

	"github.com/watershed-db/watershed/keyspace"
)

// longestTry bounds the last try of Patiently.
const longestTry = 16 * time.Second

// Patiently calls try, which reads a shard, with a context that ends after within. That is soon enough for a client to turn to another
// node. But a shard that has a leader and only applies other commands first is no better there. So while that is the case, each
// try that runs out of time is followed by one that has twice as long.
func (r *Router) Patiently(ctx context.Context, id keyspace.ShardID, within time.Duration, try func(context.Context) error) error {
	return patiently(ctx, within, func() bool { return r.led(id) }, try)
}

func patiently(ctx context.Context, within time.Duration, led func() bool, try func(context.Context) error) error {
	for ; ; within *= 2 {
		bounded, cancel := context.WithTimeout(ctx, within)
		began := time.Now()
		err := try(bounded)
		cancel()
		late := time.Since(began) >= min(within, bound)
		if err == nil || !late || ctx.Err() != nil || 2*within > longestTry || !led() {
			return err
		}
	}
}

// heardWithin is how lately a follower has heard from a leader that counts as alive.
const heardWithin = time.Second

// led reports whether a shard has a leader that this node is in touch with.
func (r *Router) led(id keyspace.ShardID) bool {
	if here := r.Replica(id); here != nil {
		s := here.Status()
		return s.Leader.ID != "" && s.Staleness < heardWithin && !s.CatchingUp
	}
	last := r.leaders[id].Load()
	return last != nil && r.led(0) && (r.o.Dead == nil || !r.o.Dead(last.ID))
}
