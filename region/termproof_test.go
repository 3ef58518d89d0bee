package region

import (
	"context"
	"strconv"
	"testing"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/watershed-db/watershed/crdt"
)

// A call that was sent on here, with its sender's word on who leads, may read in turn. That word is older
// than what it reads, and may be of another shard: without a majority there is no answer.
func TestAForwardedReadDoesNotTrustItsSenderOnWhoLeads(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 1)
	leader, _ := c.leader()
	other := (leader + 1) % 3
	w := c.nodes[other].node.local.Get(0).TermProof()
	ctx := metadata.NewIncomingContext(t.Context(), metadata.Pairs("watershed-witness", w.Node, "watershed-witness", strconv.FormatUint(w.Term, 10)))
	points := func(ctx context.Context) error {
		_, err := c.nodes[leader].node.env.Router.Points(ctx, 0, crdt.GenerationID{})
		return err
	}
	until(t, "a first read", points)
	c.stop(other)
	c.stop((leader + 2) % 3)
	ctx, cancel := context.WithTimeout(ctx, time.Second/2)
	defer cancel()
	if points(ctx) == nil {
		t.Error("it answers alone")
	}
}
