package replica

import (
	"context"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/shard"
)

// Await waits until the replica's state is as wanted, but at most for within.
func (r *Replica) Await(ctx context.Context, within time.Duration, wanted func(*shard.State) bool) error {
	if wanted(r.State()) { // the usual case, in which Changed would wait for the command being applied
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	for {
		changed := r.Changed()
		if wanted(r.State()) {
			return nil
		}
		if err := clock.Await(ctx, changed); err != nil {
			return err
		}
	}
}
