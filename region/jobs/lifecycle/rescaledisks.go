package lifecycle

import (
	"context"
	"fmt"

	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	"github.com/watershed-db/watershed/region/shard"
)

// CheckDisks fails if a node of any region is about to refuse writes for lack of space. It says nothing of nodes that don't answer.
func (m *Manager) CheckDisks(ctx context.Context) error {
	return checkDisks(m.o.Nodes.DiskReports(ctx), 0, 1)
}

// checkDisks fails if state of a size, spread evenly over some shards, would bring a node close to refusing the writes of all jobs.
func checkDisks(regions []*reportv1.RegionReport, size uint64, shards int) error {
	for _, r := range regions {
		nodes, replicas := max(len(r.GetNodes()), 1), shards*max(int(r.GetRegion().GetReplication()), 1)
		share := size / uint64(shards) * uint64(min((replicas+nodes-1)/nodes, shards))
		for _, report := range r.GetNodes() {
			n := report.GetNode()
			needs := 2*share + n.GetDiskReservedBytes()*5/4 // the copy passes through the Raft log
			if n.GetDiskReservedBytes() > 0 && n.GetDiskFreeBytes() < needs {
				return fmt.Errorf("node %s in %s has %d MiB free on its disk, and needs about %d MiB with a second copy of the state. Free some space, or add nodes",
					n.GetId(), r.GetRegion().GetName(), n.GetDiskFreeBytes()>>20, needs>>20)
			}
		}
	}
	return nil
}

// checkRoomForCopy returns the size of a generation's state in this region, and fails if a node has no room for its part of a copy on so many shards.
func (m *Manager) checkRoomForCopy(ctx context.Context, g *shard.Generation, shards int) (size uint64, err error) {
	size = m.o.Nodes.StateBytes(ctx, g.Plan.Name)
	return size, checkDisks(m.o.Nodes.DiskReports(ctx), size, shards)
}
