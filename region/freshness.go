package region

import (
	"context"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/timing"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/wan/freshness"
	"github.com/watershed-db/watershed/region/wan/logwatch"
)

// watchFreshness finds out whether the node is stale, until ctx ends.
func (n *Node) watchFreshness(ctx context.Context) {
	n.freshness.Run(ctx, n.observeFreshness, n.o.Logger.Named("freshness"))
}

func (n *Node) observeFreshness(ctx context.Context) freshness.Observation {
	first := n.local.Get(0)
	st, own := first.State(), n.logs.Of(n.o.Config.RegionID())
	runs := func(g *shard.Generation) bool { return !st.Paused(g) && !g.Dormant() }
	observable := n.o.Parts.Ends != nil // otherwise brokers or peers are never asked
	o := freshness.Observation{
		Ready:      n.server.NotReady() == "",
		Progress:   progressOf(st),
		NeedsInput: observable && slices.ContainsFunc(st.Generations(), runs),
		Brokers:    own.UpUntil,
		Peers:      map[crdt.RegionID]freshness.Report{},
	}
	hasInput := own.Up
	for _, id := range n.otherMembers(first) {
		r := n.logs.Of(id)
		o.Peers[id] = freshness.Report{At: r.Heard, Progress: r.Progress}
		hasInput = hasInput || !r.Heard.IsZero()
	}
	if o.NeedsInput && !hasInput && len(o.Peers) > 0 {
		o.Majority = n.hasMajorityWithWitnesses(ctx)
	}
	return o
}

// progressOf measures a state of shard 0. It leaves out what regions need not agree on: regional jobs, sealed partitions,
// and replays and copies that serve no reader yet.
func progressOf(st *shard.State) logwatch.Progress {
	p := logwatch.Progress{Catalog: st.Catalog().Position()}
	for _, g := range st.Generations() {
		if l := st.Lineage(g); g.Regional() || (l != nil && l.Serving().ID != g.ID) {
			continue
		}
		for _, origin := range g.Origins() {
			for s := range g.Sources(origin) {
				if st.Catalog().Seal(catalog.LogOf(s.Source)) == nil {
					p.Offsets += uint64(s.Point.Offset)
				}
			}
		}
	}
	return p
}

// hasMajorityWithWitnesses reports whether this region and the witnesses that respond now are a majority of the regions.
func (n *Node) hasMajorityWithWitnesses(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, timing.RoundTrip)
	defer cancel()
	all := n.server.Workflows.Present()
	witnesses := lists.Filter(all, func(r config.Region) bool { return r.Witness })
	errs := lists.Concurrently(witnesses, func(r config.Region) error {
		_, err := n.requestLogs(ctx, crdt.RegionID(r.Name), false)
		return err
	})
	return 1+lists.Count(errs, func(err error) bool { return err == nil }) > len(all)/2
}
