package peering

import (
	"context"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/liveness"
)

// openLiveness connects the watch over the other regions to the node. Its connections are its own, so no heartbeat waits behind data.
func (p *Peers) openLiveness() {
	c := p.o.Config
	p.pulses = router.NewConns().LogTo(p.logger).Secure(c.Deployment, c.Region, p.o.Guard.DialOptions)
	o := liveness.Options{Self: p.id.Self, Addresses: p.presentAddresses, Open: p.openPulse, Forget: p.pulses.Forget}
	for _, m := range p.id.Members {
		if m.Region != p.id.Self {
			o.Others = append(o.Others, liveness.Region{ID: m.Region, Witness: m.Witness})
		}
	}
	if !c.Witness() {
		o.Needed = p.needsVerdicts
	}
	p.Liveness = liveness.New(o)
	p.links.TellHeard(p.Liveness.Hear)
}

func (p *Peers) needsVerdicts() bool {
	first := p.o.Router.State(0)
	return first.Catalog().Defaults().Auto || slices.ContainsFunc(first.Generations(), func(g *shard.Generation) bool { return g.Plan.Emit.Auto })
}

func (p *Peers) presentAddresses(region crdt.RegionID) []string {
	if p.id.Removed(region) {
		return nil
	}
	return p.Directory.Addresses(region)
}

func (p *Peers) openPulse(ctx context.Context, region crdt.RegionID, address string, beats bool) (liveness.Stream, error) {
	conn, err := p.pulses.ToRegion(string(region), address)
	if err != nil {
		return nil, err
	}
	return peerv1.NewPeerServiceClient(conn).Pulse(ctx, &peerv1.PulseRequest{Hello: p.id.Hello(0), Beats: beats})
}
