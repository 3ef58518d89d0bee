package reassignment

import (
	"maps"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
)

// A node is isolated if it can't reach the region's Kafka while another node can. It would read none of its partitions, and write no rows
// of the shards that it leads. So it gets neither, and only keeps its replicas. If Kafka is down for all nodes, nothing moves.

// OwnView returns what this node tells the reassigner of the region.
func (c *Reassigner) OwnView() *regionv1.ObserveResponse {
	v := &regionv1.ObserveResponse{Groups: View(c.o.Router.Local())}
	if c.o.Log != nil {
		v.ReachesLog, v.LacksLog = c.o.Log()
	}
	return v
}

// Isolated reports whether a node was isolated when this one last observed the region. Only the leader of shard 0 does that.
func (c *Reassigner) Isolated(node string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Contains(c.mu.isolated, node)
}

// noteIsolated finds the isolated nodes by the views of all nodes, and logs what has changed.
func (c *Reassigner) noteIsolated(views map[string]*regionv1.ObserveResponse) {
	var isolated []string
	if slices.ContainsFunc(slices.Collect(maps.Values(views)), (*regionv1.ObserveResponse).GetReachesLog) {
		isolated = lists.Filter(lists.SortedKeys(views), func(node string) bool { return views[node].GetLacksLog() })
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case slices.Equal(isolated, c.mu.isolated):
	case len(isolated) > 0:
		c.o.Logger.Warn("some nodes can't reach Kafka while others can, so their leaderships and partitions move; check their network, DNS and credentials",
			"nodes", isolated)
	default:
		c.o.Logger.Info("no node is isolated from Kafka any more", "nodes", c.mu.isolated)
	}
	c.mu.isolated = isolated
}
