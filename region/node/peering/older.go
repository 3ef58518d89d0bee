package peering

import (
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/format"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// olderEvery is the interval at which a node asks the other regions which formats they know.
const olderEvery = 10 * time.Second

// FindOlder notes which regions run a release that lacks format.Previous, since their calls look like those of the previous release. It
// returns when ctx ends, or when format.Newest is in force, in which both are refused.
func (p *Peers) FindOlder(ctx context.Context) {
	for range clock.Rounds(ctx, olderEvery) {
		if p.id.Format() >= format.Newest {
			return
		}
		for _, name := range p.Directory.Regions() {
			if region, ok := p.summary(ctx, name); ok {
				p.older.Store(name, lacksPrevious(region))
			}
		}
	}
}

// isOlder reports whether FindOlder has last found a region on such a release.
func (p *Peers) isOlder(region crdt.RegionID) bool {
	older, _ := p.older.Load(region)
	return older == true
}

// lacksPrevious reports whether a node of a region says that its newest format is below format.Previous.
func lacksPrevious(region *watershedv1.Region) bool {
	return slices.ContainsFunc(region.GetNodes(), func(n *watershedv1.Node) bool { return n.GetFormat() > 0 && n.GetFormat() < format.Previous })
}

// summary returns a region's view of itself, if any of its nodes answers.
func (p *Peers) summary(ctx context.Context, name crdt.RegionID) (*watershedv1.Region, bool) {
	for _, address := range p.presentAddresses(name) {
		conn, err := p.o.Conns.ToRegion(string(name), address)
		if err != nil {
			continue
		}
		within, cancel := context.WithTimeout(ctx, nodesWithin)
		answer, err := peerv1.NewPeerServiceClient(conn).Summary(within, &peerv1.SummaryRequest{Hello: p.id.Hello(0)})
		cancel()
		if region := new(watershedv1.Region); err == nil && proto.Unmarshal(answer.GetRegion(), region) == nil {
			return region, true
		}
	}
	return nil, false
}
