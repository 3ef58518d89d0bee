package reassignment

import (
	"context"
	"strconv"

	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
)

// StartsNote is the name of shard 0's note that holds the number of a node's data folder.
func StartsNote(node string) string { return "starts/" + node }

// StartCountOf returns the number in a note. It returns 0 for a note written at or before the index that the region was
// restored at: that number belongs to the region's former folders.
func StartCountOf(kept shard.KeptNote, restored uint64) uint64 {
	if kept.Index <= restored {
		return 0
	}
	number, _ := strconv.ParseUint(string(kept.Value), 10, 64) // 0 where it is nothing of ours
	return number
}

// AskStartCount asks a node for the region's number for self's data folder. It returns 0 if that node doesn't lead
// shard 0.
func AskStartCount(ctx context.Context, conns *router.Conns, deployment, self string, at router.Node) (uint64, error) {
	answer, err := askPlacement(ctx, conns, at, &regionv1.PlacementRequest{Deployment: deployment, Starts: self})
	return answer.GetStarts(), err
}

// LeaderStartCount is this node's answer to AskStartCount: it returns a number only while its leadership is confirmed.
func (c *Reassigner) LeaderStartCount(ctx context.Context, node string) uint64 {
	here := c.o.Router.Replica(0)
	if node == "" || !here.IsLeader() || here.Linearizable(ctx) != nil {
		return 0
	}
	return StartCountOf(c.o.Router.State(0).Note(StartsNote(node)), c.o.Restored)
}
