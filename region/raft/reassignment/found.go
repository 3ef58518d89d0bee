package reassignment

import (
	"context"
	"strconv"

	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/raft/placement"
	"github.com/watershed-db/watershed/region/raft/router"
)

// AskHolding asks a node what it holds, for an operator who founds the region. With permit the node may found it from
// then on. A node that waits for that permission counts as blank here, and only here.
func AskHolding(ctx context.Context, conns *router.Conns, deployment string, at router.Node, permit bool) (placement.Heard, error) {
	answer, err := askPlacement(ctx, conns, at, &regionv1.PlacementRequest{Deployment: deployment, Permit: permit})
	table := len(answer.GetTable()) > 0
	return placement.Heard{Table: table, Blank: !table && (!answer.GetHolds() || answer.GetAwaits())}, err
}

// MetNote is the name of shard 0's note that holds the member number under which another region was last seen founded.
func MetNote(region string) string { return "met/" + region }

// Met reports whether this region has seen another one founded under a member number, or a later one.
func (c *Reassigner) Met(region string, member uint32) bool {
	seen, _ := strconv.ParseUint(string(c.o.Router.State(0).Note(MetNote(region)).Value), 10, 32) // 0 without the note
	return seen >= uint64(member)
}
