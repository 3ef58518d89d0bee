package catalogsync

import (
	"context"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Offer sends the owner those entries of the catalog that the owned log lacks, until ctx ends: entries that the log has lost in a
// fork, or that have bypassed it. It is a task of shard 0's leader, in a region with data.
func (r *Syncer) Offer(ctx context.Context) {
	backoff := clock.Backoff{First: offerSoon, Last: offerSeldom}
	for ctx.Err() == nil {
		lacking, read := r.lacking(ctx)
		if len(lacking) == 0 {
			backoff = clock.Backoff{First: offerSoon, Last: offerSeldom}
			_ = clock.Await(ctx, read) // the loop ends with the context
			continue
		}
		for _, change := range catalog.Merges(lacking) {
			result, err := r.o.Submit(ctx, &catalog.Offer{Merge: change})
			if err != nil || result.Code != shard.Applied {
				r.o.Logger.Debug("the owner has not taken entries of the catalog; retrying", "entries", len(lacking), "error", err)
				break
			}
		}
		backoff.Sleep(ctx)
	}
}

// lacking returns the entries that the log lacks, and a channel that is closed when there may be others.
func (r *Syncer) lacking(ctx context.Context) (entries []catalog.Entry, read <-chan struct{}) {
	if r.turn.Acquire(ctx, 1) != nil {
		return nil, nil
	}
	defer r.turn.Release(1)
	st := r.o.Replica.State()
	if r.hasRead && !st.Removed() && r.lacksAny() {
		entries = r.unlogged(st.Catalog().All())
	}
	return entries, r.incomplete.Next()
}

// lacksAny reports whether the catalog has more entries than the log.
func (r *Syncer) lacksAny() bool {
	return uint64(len(r.logged)) < r.o.Replica.State().Catalog().Position()
}
