package region

import (
	"context"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/coordinator"
	"github.com/watershed-db/watershed/region/emission"
	"github.com/watershed-db/watershed/region/folding"
	"github.com/watershed-db/watershed/region/internal/stall"
	"github.com/watershed-db/watershed/region/peer"
	"github.com/watershed-db/watershed/region/replica"
)

// openStalls makes the node's board of stalls, and has the leader of shard 0 watch the region's sources.
func (n *Node) openStalls(first *replica.Replica, leads *coordinator.Coordinator) *stall.Board {
	n.stalls = &stall.Board{Region: n.o.Config.Region, After: n.o.StallAfter, Logger: n.o.Logger.Named("stall"), Jobs: func() map[crdt.GenerationID]string {
		names := map[crdt.GenerationID]string{}
		reg := n.env.Router.State(0).Registry()
		for _, e := range reg.Jobs() {
			names[e.Generation] = reg.LineageOf(e).NameOf(e.Generation)
		}
		return names
	}}
	if !n.o.Config.Witness() {
		n.metrics.Now.MustRegister(n.stalls)
		first.Lead(func(ctx context.Context) {
			n.stalls.WatchRegion(ctx, func() []stall.Sight { return leads.Due(ctx) })
		})
	}
	return n.stalls
}

// watchStalls makes a replica watch its shard's work while it leads.
func (n *Node) watchStalls(r *replica.Replica, rows *emission.Emission, folds *folding.Folding, peers *peer.Shard) {
	if n.o.Config.Witness() {
		return
	}
	r.Lead(func(ctx context.Context) {
		n.stalls.WatchShard(ctx, uint32(r.Shard()), func() []stall.Sight {
			behind := coordinator.Behind(n.env.Router.State(0), r.State(), n.o.Config.RegionID())
			return slices.Concat(rows.Due(), folds.Due(), peers.Due(), behind)
		})
	})
}
