package region

import (
	"context"

	"github.com/watershed-db/watershed/internal/clock"
)

// followPeers keeps what the exchange with other regions needs to know current, until ctx ends: their addresses and releases, and the id of
// this region's Kafka cluster.
func (n *Node) followPeers(ctx context.Context) {
	if logs := n.o.Parts.Logs; logs != nil { // a witness has none
		defer clock.Beside(ctx, func(ctx context.Context) { n.peers.FollowCluster(ctx, logs.Cluster) })()
	}
	defer clock.Beside(ctx, n.peers.FindOlder)()
	n.peers.Discover(ctx, n.o.LearnEvery)
	<-ctx.Done()
}
