package region

import (
	"errors"
	"sync"
	"testing"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard"
)

// Commands that travel to a leader in one message get their own results and errors.
func TestBatchedProposalsGetTheirOwnResultsAndErrors(t *testing.T) {
	const shards = 2
	c := newCluster(t, 3, shards)
	for i, n := range c.nodes {
		ctx := clock.WithBurst(t.Context(), clock.NewBurst(2*shards))
		var all sync.WaitGroup
		for id := range keyspace.ShardID(shards) {
			all.Go(func() {
				if res, err := n.node.env.Router.Propose(ctx, id, &shard.Idle{Idle: true}); err != nil || res.Code != shard.Unknown {
					t.Errorf("node %d, shard %d: a command for no generation: %+v, %v", i, id, res, err)
				}
			})
			all.Go(func() {
				if _, err := n.node.env.Router.ProposeEncoded(ctx, id, []byte("no command")); !errors.Is(err, shard.ErrInvalid) && !errors.Is(err, shard.ErrCommand) {
					t.Errorf("node %d, shard %d: bytes that are no command: %v", i, id, err)
				}
			})
		}
		all.Wait()
	}
}
