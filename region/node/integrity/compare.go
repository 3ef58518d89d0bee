package integrity

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/upkeep"
)

// compareWithin bounds the request for another replica's hash chain.
const compareWithin = time.Second

// Comparer compares a node's replicas with those of the region's other nodes.
type Comparer struct {
	Deployment, Node string
	Router           *router.Router
	Conns            *router.Conns
	Logger           hclog.Logger
}

// Compare asks the other replicas of a shard for their chains. A leader that differs from a majority takes itself out.
func (c Comparer) Compare(ctx context.Context, r *replica.Replica, index uint64, chain crdt.Hash) upkeep.Comparison {
	var mu sync.Mutex
	var told []crdt.Hash
	var asking sync.WaitGroup
	now, err := r.Membership()
	if err != nil {
		return upkeep.Undecided
	}
	for _, seat := range now.Seats {
		address := c.Router.Address(seat.ID)
		if seat.ID == c.Node || address == "" {
			continue
		}
		asking.Go(func() {
			if other, ok := c.askChain(ctx, r, seat.ID, address, index); ok {
				mu.Lock()
				defer mu.Unlock()
				told = append(told, other)
			}
		})
	}
	asking.Wait()
	found := upkeep.CompareChains(chain, told, len(now.Seats))
	for _, other := range told {
		if other != chain && found != upkeep.Wrong {
			c.Logger.Error("replicas differ", "shard", r.Shard(), "index", index, "here", fmt.Sprintf("%x", chain),
				"elsewhere", fmt.Sprintf("%x", other), "known which is right", found == upkeep.Right)
		}
	}
	if found == upkeep.Wrong {
		r.Quarantine(fmt.Errorf("%w: this replica's state hash %x at Raft index %d differs from that of a majority of the replicas. This replica is taken out of service: rebuild it with `watershed shard rebuild`", shard.ErrDiverged, chain, index))
	}
	return found
}

func (c Comparer) askChain(ctx context.Context, r *replica.Replica, node, address string, index uint64) (chain crdt.Hash, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, compareWithin)
	defer cancel()
	conn, err := c.Conns.To(node, address)
	if err != nil {
		return chain, false
	}
	answer, err := regionv1.NewShardServiceClient(conn).Chain(ctx, &regionv1.ChainRequest{
		Deployment: c.Deployment, Shard: uint32(r.Shard()), Index: index,
	})
	if err != nil || !answer.GetKnown() || len(answer.GetChain()) != len(chain) {
		return chain, false
	}
	return crdt.Hash(answer.GetChain()), true
}
