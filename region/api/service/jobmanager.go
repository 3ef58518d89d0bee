package service

import (
	"context"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/lifecycle"
	"github.com/watershed-db/watershed/region/jobs/progress"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// newJobManager connects the decisions about jobs with this node's guards, and with its calls to other nodes.
func (s *Server) newJobManager() *lifecycle.Manager {
	o := s.o
	return lifecycle.New(lifecycle.Options{
		Config: o.Config, Checks: o.Checks, Router: o.Router, Coordinator: o.Coordinator, Workflows: s.Workflows, Progress: s.progress,
		Guard: jobGuard{s}, Catalog: s.reads, Nodes: otherNodes{s}, Stopped: s.stopped, Logger: o.Logger, InPhases: o.InPhases,
	})
}

func (s *Server) newTracker() *progress.Tracker {
	return &progress.Tracker{
		Region: s.o.Region, Router: s.o.Router, Sources: s.sourcesOf,
		AtLeaders: func(ctx context.Context, id crdt.GenerationID, shards []keyspace.ShardID) progress.Stands {
			stands, _ := s.atLeaders(ctx, id, shards, true)
			return stands
		},
		Elsewhere: func(ctx context.Context, id crdt.GenerationID) progress.Stands {
			stands, _ := s.remoteStates(ctx, id)
			return stands
		},
	}
}

// CheckDisks implements workflow.Calls.
func (s *Server) CheckDisks(ctx context.Context) error { return s.Jobs.CheckDisks(ctx) }

// CheckFit implements workflow.Calls.
func (s *Server) CheckFit(ctx context.Context, l catalog.Lineage, to crdt.GenerationID, correction bool) (warnings []string, err error) {
	return s.Jobs.CheckFit(ctx, l, to, correction)
}

// otherNodes implements lifecycle.Nodes.
type otherNodes struct{ s *Server }

func (n otherNodes) AtCoordinator(ctx context.Context, call func(ctx context.Context, there grpc.ClientConnInterface) error) error {
	return n.s.atCoordinatingNode(ctx, call)
}

func (n otherNodes) OldRows(ctx context.Context, id crdt.GenerationID, input int, before catalog.Offsets) (shard.OldRows, error) {
	return n.s.oldRows(ctx, id, input, before)
}

func (n otherNodes) StateBytes(ctx context.Context, job string) (size uint64) {
	in := &reportv1.ReportRequest{Deployment: n.s.o.Deployment, Costs: &watershedv1.CostsRequest{Job: job}, FiguresEndMs: lastStep()}
	for _, node := range n.s.collectOwnRegion(ctx, in).GetNodes() {
		for _, j := range node.GetCosts().GetJobs() {
			for _, stage := range j.GetStages() {
				size += stage.GetCost().GetStateBytes()
			}
		}
	}
	return size
}

func (n otherNodes) DiskReports(ctx context.Context) []*reportv1.RegionReport {
	reports := n.s.collectUntil(ctx, &reportv1.ReportRequest{Status: true})
	return lists.Filter(reports, func(r *reportv1.RegionReport) bool { return !r.GetRegion().GetWitness() })
}

func (n otherNodes) LoadReports(ctx context.Context) []*reportv1.RegionReport {
	return n.s.collectUntil(ctx, &reportv1.ReportRequest{Load: true})
}
