package service

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/jobs/progress"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/peer"
)

// shardService serves workers and nodes of this region, on the leader of the requested shard.
type shardService struct {
	regionv1.UnsafeShardServiceServer
	*Server
}

// replica returns this node's replica of a shard, for a caller of the same deployment.
func (s *Server) replica(deployment string, id uint32) (*replica.Replica, error) {
	if deployment != s.o.Deployment {
		s.refusals.note(deployment, "a call for another deployment")
		return nil, fmt.Errorf("%w: this is %s", router.ErrDeployment, s.o.Deployment)
	}
	if int64(id) >= int64(s.o.Router.Shards()) {
		return nil, status.Errorf(codes.InvalidArgument, "there is no shard %d: the deployment has %d, numbered from 0", id, s.o.Router.Shards())
	}
	r := s.o.Router.Replica(keyspace.ShardID(id))
	if r == nil {
		return nil, s.o.Router.Elsewhere(keyspace.ShardID(id))
	}
	return r, nil
}

func generationID(b []byte) (id crdt.GenerationID, err error) {
	if len(b) != len(id) {
		return id, status.Errorf(codes.InvalidArgument, "malformed request: the id of the job version has %d bytes, expected %d", len(b), len(id))
	}
	return crdt.GenerationID(b), nil
}

// Points implements the service.
func (s shardService) Points(ctx context.Context, in *regionv1.PointsRequest) (*regionv1.PointsResponse, error) {
	r, err := s.replica(in.GetDeployment(), in.GetShard())
	if err != nil {
		return nil, err
	}
	id, err := generationID(in.GetGeneration())
	if err != nil {
		return nil, err
	}
	at, err := s.o.Router.LeaderProgress(ctx, r, id, router.TermProof(ctx))
	if err != nil {
		return nil, err
	}
	out := &regionv1.PointsResponse{Frontier: crdt.AppendFrontier(nil, at.Points), Known: at.Known, AppliedIndex: at.Index, Format: at.Format}
	out.Ahead = lists.Map(at.Ahead, func(source crdt.Source) []byte { return crdt.AppendSource(nil, source) })
	out.Idle = lists.Map(at.Idle, func(source crdt.Source) []byte { return crdt.AppendSource(nil, source) })
	if at.Known {
		out.HorizonMs = &at.Horizon
	}
	if at.Standing != nil {
		out.Standing = at.Standing.AppendTo(nil)
	}
	return out, nil
}

// Chain implements the service.
func (s shardService) Chain(ctx context.Context, in *regionv1.ChainRequest) (*regionv1.ChainResponse, error) {
	r, err := s.replica(in.GetDeployment(), in.GetShard())
	if err != nil {
		return nil, err
	}
	chain, known, err := r.ChainAt(ctx, in.GetIndex())
	if err != nil {
		return nil, err
	}
	return &regionv1.ChainResponse{Known: known, Chain: chain[:]}, nil
}

// Advance implements the service.
func (s shardService) Advance(ctx context.Context, in *regionv1.AdvanceRequest) (*regionv1.AdvanceResponse, error) {
	r, err := s.replica(in.GetDeployment(), in.GetShard())
	if err != nil {
		return nil, err
	}
	result, err := r.ProposeEncoded(ctx, shard.AdvanceCommand(in.GetAdvance()))
	if err != nil {
		return nil, err
	}
	out := &regionv1.AdvanceResponse{Outcome: advanceOutcomes[result.Code]}
	if out.Outcome == regionv1.Outcome_OUTCOME_UNSPECIFIED {
		return nil, status.Errorf(codes.InvalidArgument, "%v: %s", result.Code, result.Reason)
	}
	present := crdt.Frontier{}
	for _, sp := range result.Points {
		present[sp.Source] = sp.Point
	}
	out.Frontier = crdt.AppendFrontier(nil, present)
	for _, x := range result.Sources {
		out.Mismatched = append(out.Mismatched, x.String())
		out.MismatchedSources = append(out.MismatchedSources, crdt.AppendSource(nil, x))
	}
	return out, nil
}

// foreign lists commands that only tasks on a shard's leader propose. Other nodes may not send them.
var foreign = []shard.Kind{
	shard.KindCheck, shard.KindHorizon, shard.KindReach, shard.KindStagingBegin, shard.KindStagingChunk, shard.KindStagingAbandon,
	shard.KindInstall, shard.KindPlan, shard.KindDone, shard.KindInherit, shard.KindUnsent, shard.KindPinEras,
}

// Propose implements the service.
func (s shardService) Propose(ctx context.Context, in *regionv1.ProposeRequest) (*regionv1.ProposeResponse, error) {
	r, err := s.replica(in.GetDeployment(), in.GetShard())
	if err != nil {
		return nil, err
	}
	if k := shard.KindOf(in.GetCommand()); slices.Contains(foreign, k) {
		s.refusals.note(k.String(), "a command that is not taken from outside")
		return nil, status.Errorf(codes.InvalidArgument, "the shard command %s is internal, and can't be proposed through this RPC", k)
	}
	result, err := r.ProposeEncoded(ctx, in.GetCommand())
	if err != nil {
		return nil, err
	}
	return &regionv1.ProposeResponse{Result: router.EncodeResult(result)}, nil
}

// Read answers another node of the region that merges a scan. This node leads the shard.
func (s shardService) Read(in *regionv1.ReadRequest, stream regionv1.ShardService_ReadServer) error {
	r, err := s.replica(in.GetDeployment(), in.GetShard())
	if err != nil {
		return err
	}
	return s.reads.Shard(r, in, stream)
}

// coordinatorService serves workers' sessions.
type coordinatorService struct {
	regionv1.UnsafeCoordinatorServiceServer
	*Server
}

// Work implements the service.
func (s coordinatorService) Work(stream regionv1.CoordinatorService_WorkServer) error {
	return s.o.Coordinator.Work(stream)
}

// leastPoints returns, for every source of a generation, its lowest point in any shard.
func leastPoints(states []*shard.State, id crdt.GenerationID) []shard.SourceState {
	least := map[crdt.Source]shard.SourceState{}
	for at := range progress.AllPoints(states, id) {
		if x, ok := least[at.Source]; !ok || at.Point.Offset < x.Point.Offset {
			least[at.Source] = *at
		}
	}
	return slices.SortedFunc(maps.Values(least), func(a, b shard.SourceState) int { return crdt.CompareSources(a.Source, b.Source) })
}

// advanceOutcomes has the protocol's name for each code that a well-formed Advance can get.
var advanceOutcomes = map[shard.Code]regionv1.Outcome{
	shard.Applied:   regionv1.Outcome_OUTCOME_APPLIED,
	shard.Duplicate: regionv1.Outcome_OUTCOME_DUPLICATE,
	shard.Refused:   regionv1.Outcome_OUTCOME_REFUSED,
	shard.Mismatch:  regionv1.Outcome_OUTCOME_MISMATCH,
	shard.Unknown:   regionv1.Outcome_OUTCOME_UNKNOWN_GENERATION,
}

// Copy implements the service.
func (s shardService) Copy(in *regionv1.CopyRequest, stream regionv1.ShardService_CopyServer) error {
	r, err := s.replica(in.GetDeployment(), in.GetShard())
	if err != nil {
		return err
	}
	return peer.SendToChild(r, in, stream.Send)
}
