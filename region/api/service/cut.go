package service

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/apivalue"
	"github.com/watershed-db/watershed/processor/flush"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/flow/consistency"
	"github.com/watershed-db/watershed/region/jobs/workflow"
)

// cutWithin bounds how long Show waits for the shards of a consistent job.
const cutWithin = time.Second

// cutOf says how far a generation's cut is, or returns nil if it is not consistent.
func (s *Server) cutOf(ctx context.Context, id crdt.GenerationID) *watershedv1.Cut {
	g := s.o.Router.State(0).Generation(id)
	if g == nil || !g.Plan.Consistent || g.Dormant() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, cutWithin)
	defer cancel()
	survey, err := consistency.Poll(ctx, s.o.Router, id, g.Shards)
	if err != nil {
		return &watershedv1.Cut{TimeMs: crdt.MinTime, Unknown: status.Convert(err).Message()}
	}
	out := &watershedv1.Cut{TimeMs: survey[0].Step.Times.Latest(), WaitMs: survey.Wait(), Stepping: !survey.Shown()}
	out.Transaction = consistency.OpenTransactions(survey)
	if out.Transaction != "" {
		out.Remedy = consistency.Remedy(survey)
	}
	if holder := survey.Holder().Holder; holder.Region != "" {
		out.Holder = apivalue.Point(holder, crdt.Point{})
	}
	return out
}

// DemandFlush implements consistency.Config.Demand.
func (s *Server) DemandFlush(ctx context.Context, d flush.Demand) { s.o.Router.Demand(ctx, d) }

// EndsIn implements consistency.Config.Ends.
func (s *Server) EndsIn(ctx context.Context, region crdt.RegionID, topics []string) (map[crdt.Source]int64, error) {
	if region == s.o.RegionID() {
		return s.o.Coordinator.Ends(ctx, topics)
	}
	in := &watershedv1.SourcesRequest{Region: string(region), EndsOf: topics}
	told, err := workflow.AtRegion(ctx, s.Workflows, in.Region, in, watershedv1.ClusterServiceClient.Sources, s.reads.OwnEnds)
	if err != nil {
		return nil, errors.New(status.Convert(err).Message())
	}
	ends := map[crdt.Source]int64{}
	for _, r := range told.GetRegions() {
		if r.GetEnds() == nil {
			return nil, errors.New(r.GetNote())
		}
		for _, p := range r.GetEnds().GetLogs() {
			ends[apivalue.SourceOf(p)] = p.GetOffset()
		}
	}
	return ends, nil
}
