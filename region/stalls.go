package region

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/pace"
	"github.com/watershed-db/watershed/region/base/stall"
	"github.com/watershed-db/watershed/region/jobs/capturing"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/withheld"
)

// openStalls makes the node's board of stalls, and has the leader of shard 0 watch the region's sources.
func (n *Node) openStalls(first *replica.Replica, leads *coordinator.Coordinator) *stall.Board {
	n.stalls = &stall.Board{Region: n.o.Config.Region, After: n.o.StallAfter, Logger: n.o.Logger.Named("stall"), Jobs: func() map[crdt.GenerationID]string {
		names := map[crdt.GenerationID]string{}
		reg := n.env.Router.State(0).Catalog()
		for _, e := range reg.Jobs() {
			names[e.Generation] = reg.LineageOf(e).NameOf(e.Generation)
		}
		return names
	}}
	if !n.o.Config.Witness() {
		n.metrics.Node.MustRegister(n.stalls, capturing.Metrics{Of: n.captures})
		first.Lead(func(ctx context.Context) {
			n.stalls.WatchRegion(ctx, func() []stall.Observation { return append(leads.Due(ctx), n.captures.Due()...) })
		})
	}
	return n.stalls
}

// watchStalls makes a replica watch its shard's work while it leads.
func (n *Node) watchStalls(r *replica.Replica, tasks ...func() []stall.Observation) {
	if n.o.Config.Witness() {
		return
	}
	r.Lead(func(ctx context.Context) {
		n.stalls.WatchShard(ctx, uint32(r.Shard()), func() []stall.Observation {
			var due []stall.Observation
			for _, task := range tasks {
				due = append(due, task()...)
			}
			behind := coordinator.Behind(n.env.Router.State(0), r.State(), n.o.Config.RegionID())
			return slices.Concat(due, behind, holds(r.State(), n.env.Router.State(0)))
		})
	})
	r.Lead(func(ctx context.Context) { // its looks read rows, and must not delay the others
		watch := withheld.NewWatch(r)
		n.stalls.WatchShard(ctx, uint32(r.Shard()), func() []stall.Observation {
			due, err := watch.Look(pace.With(ctx, n.slowCores))
			if err != nil && ctx.Err() == nil {
				n.stalls.Logger.Warn("withheld rows can't be checked", "shard", r.Shard(), "error", err)
			}
			return due
		})
	})
}

// holds lists the generations in which a shard closes no window until it hears the outcome of a switch. first is shard 0's state.
func holds(st, first *shard.State) (list []stall.Observation) {
	for _, g := range st.Generations() {
		if !st.Held(g) || g.Dormant() {
			continue
		}
		l := st.Lineage(g)
		to := l.Generations[len(l.Generations)-1] // that of a rescale
		if l.Hold != nil {
			to, _ = l.Generation(l.Hold.To)
		}
		s := stall.Observation{Part: stall.Part{Work: stall.Work{Generation: g.ID, Kind: stall.Hold, Subject: to.Label()}, Number: binary.BigEndian.Uint64(l.At[8:])},
			Due: 1, What: "no window closes until the switch is decided or given up"}
		if owner, _ := first.Owner(); slices.Contains(first.Unreachable, owner) {
			s.Cause = fmt.Sprintf("region %s, which owns the registry and decides, can't be reached", owner)
		}
		list = append(list, s)
	}
	return list
}
