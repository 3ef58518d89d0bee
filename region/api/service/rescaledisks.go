package service

import (
	"context"
	"fmt"

	"github.com/watershed-db/watershed/internal/lists"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard"
)

// CheckDisks implements workflow.Calls. It says nothing of nodes that don't answer.
func (s *Server) CheckDisks(ctx context.Context) error {
	return checkDisks(s.diskReports(ctx), 0, 1)
}

func (s *Server) diskReports(ctx context.Context) []*reportv1.RegionReport {
	return lists.Filter(s.collectUntil(ctx, &reportv1.ReportRequest{Status: true}), func(r *reportv1.RegionReport) bool { return !r.GetRegion().GetWitness() })
}

// checkRoomForCopy returns the size of a generation's state in this region, and fails if a node has no room for its part of a copy on so many shards.
func (s *Server) checkRoomForCopy(ctx context.Context, g *shard.Generation, shards int) (size uint64, err error) {
	for _, n := range s.collectOwnRegion(ctx, &reportv1.ReportRequest{Deployment: s.o.Deployment, Costs: &watershedv1.CostsRequest{Job: g.Plan.Name}, FiguresEndMs: lastStep()}).GetNodes() {
		for _, j := range n.GetCosts().GetJobs() {
			for _, stage := range j.GetStages() {
				size += stage.GetCost().GetStateBytes()
			}
		}
	}
	return size, checkDisks(s.diskReports(ctx), size, shards)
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
