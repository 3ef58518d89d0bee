package service

import (
	"context"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/absence"
	"github.com/watershed-db/watershed/region/wan/logwatch"
)

const (
	// missedWithin is how long RegionAway waits for an outage to be noticed, and takenWithin how long for a takeover.
	missedWithin, takenWithin = 2 * logwatch.Noticed, 3 * time.Second
	awayPause                 = 100 * time.Millisecond
)

func (s *Server) refuseWitness() error {
	if s.o.Witness() {
		return status.Errorf(codes.FailedPrecondition, "region %s is a witness, and runs no jobs: connect to another region", s.o.Region)
	}
	return nil
}

// Logs implements the service.
func (s peerService) Logs(_ context.Context, in *peerv1.LogsRequest) (*peerv1.LogsResponse, error) {
	if err := s.o.Peers.Check(in.GetHello()); err != nil {
		return nil, err
	}
	first := s.o.Router.State(0)
	report := s.o.LogWatch.Of(s.o.RegionID())
	report.Without = absence.Without(first)
	report.Away = absence.Declarations(first)
	report.Progress = s.o.Freshness.Progress()
	return report.Encode(time.Now(), in.GetEnds()), nil
}

// Pulse implements the service.
func (s peerService) Pulse(in *peerv1.PulseRequest, stream peerv1.PeerService_PulseServer) error {
	if err := s.o.Peers.Check(in.GetHello()); err != nil {
		return err
	}
	return s.o.Liveness.Serve(stream.Context(), in.GetBeats(), stream.Send)
}

// RegionAway implements the service.
func (s clusterService) RegionAway(ctx context.Context, in *watershedv1.RegionAwayRequest) (*watershedv1.RegionAwayResponse, error) {
	if err := s.refuseWitness(); err != nil {
		return nil, err
	}
	holders := lists.Map(s.Workflows.Holders(), func(r config.Region) string { return r.Name })
	if !slices.Contains(holders, in.GetRegion()) {
		return nil, status.Errorf(codes.InvalidArgument, "there is no region %.64q that stores data; expected one of %s",
			in.GetRegion(), strings.Join(holders, ", "))
	}
	first, region := s.o.Router.State(0), crdt.RegionID(in.GetRegion())
	if err := s.declareAway(ctx, region); err != nil {
		return nil, err
	}
	out := &watershedv1.RegionAwayResponse{From: s.o.Region, Shards: s.stranded(ctx, region)}
	out.Jobs, out.Folds = namesOfJobs(first, func(j *plan.Plan) bool {
		concerned := !j.Scope.Regional || region == s.o.RegionID()
		return concerned && absence.Stops(j) && (!absence.ChoiceOf(j, first.Catalog().Defaults()).Partial || absence.HasWaitingSinks(j))
	})
	return out, nil
}

// declareAway records a region as away, as soon as it is missed. One that is not missed in time is declared away whatever it answers.
func (s *Server) declareAway(ctx context.Context, region crdt.RegionID) error {
	for began := time.Now(); ; {
		first := s.o.Router.State(0)
		missed := absence.Missed(time.Now(), first, region, s.o.LogWatch.Of(region))
		if missed || time.Since(began) > missedWithin {
			result, err := s.o.Router.Propose(ctx, 0, absence.Declare(first, region, missed))
			if err != nil || result.Code.Accepted() {
				return err
			}
		}
		if !clock.Sleep(ctx, awayPause) {
			return status.FromContextError(ctx.Err()).Err()
		}
	}
}

// stranded returns the shards that a region owns although it does not answer, after the time that a takeover needs.
func (s *Server) stranded(ctx context.Context, region crdt.RegionID) []uint32 {
	if region == s.o.RegionID() {
		return nil
	}
	if _, err := s.Workflows.Summary(ctx, string(region)); err == nil {
		return nil
	}
	for began := time.Now(); ; {
		var shards []uint32
		for _, sh := range s.OwnRegion(ctx).GetShards() {
			if sh.GetOwner() == string(region) {
				shards = append(shards, sh.GetShard())
			}
		}
		noMajority := len(s.Workflows.Present()) < 3
		if len(shards) == 0 || noMajority || time.Since(began) > takenWithin || !clock.Sleep(ctx, awayPause) {
			return shards
		}
	}
}

// sinksWait reports whether a generation's rows wait for sources that are left out.
func sinksWait(g *shard.Generation) bool {
	return g.Sends() && ((!g.SendsPartial() && absence.Stops(g.Plan)) || (!g.Absence.Excused && absence.HasWaitingSinks(g.Plan)))
}

// outageOf returns what shard 0 leaves out of a generation, or nil.
func (s *Server) outageOf(first *shard.State, g *shard.Generation) *watershedv1.Outage {
	if g.Absence.Empty() {
		return nil
	}
	out := &watershedv1.Outage{Waits: sinksWait(g)}
	for _, region := range g.Absence.Origins() {
		out.Regions = append(out.Regions, string(region))
		out.Sources += uint32(g.AbsentSources(region))
		if slices.Contains(absence.Away(first), region) {
			out.Away = append(out.Away, string(region))
		}
		if g.Without(region) && absence.FollowsVerdicts(g.Plan, first.Catalog().Defaults()) {
			if v, _ := s.o.Liveness.Verdict(region); v.Reason != "" {
				out.Reasons = append(out.Reasons, absence.Explain(region, v))
			}
		}
	}
	return out
}

// awaited returns the regions that are down, or whose logs are, and for which a generation's sinks wait until somebody decides.
func (s *Server) awaited(first *shard.State, g *shard.Generation) []string {
	if !sinksWait(g) {
		return nil
	}
	return lists.Strings(lists.Filter(g.Absence.Origins(), func(region crdt.RegionID) bool {
		down := g.Without(region) || len(s.o.LogWatch.Of(region).Silent) > 0
		return down && !slices.Contains(absence.Away(first), region)
	}))
}
