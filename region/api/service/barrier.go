package service

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/keyspace"
	mirrorv1 "github.com/watershed-db/watershed/proto/watershed/mirror/v1"
	"github.com/watershed-db/watershed/region/flow/barrier"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

const (
	// passWithin is how long a call waits at a barrier. The caller continues with another, so no node keeps any state for it.
	passWithin = 400 * time.Millisecond
	passPoll   = 25 * time.Millisecond
)

// barrierService takes the barriers of package barrier to the shards' leaders.
type barrierService struct {
	mirrorv1.UnimplementedBarrierServiceServer
	*Server
}

// atAllLeaders calls one method of the service at the leader of each shard of a range. The results are by index.
func atAllLeaders[In, Out any](ctx context.Context, s *Server, shards keyspace.ShardRange, request func(keyspace.ShardID) *In,
	local func(barrierService, context.Context, *In) (*Out, error),
	remote func(mirrorv1.BarrierServiceClient, context.Context, *In, ...grpc.CallOption) (*Out, error),
) (all []*Out, err error) {
	answers := workflow.Each(shards.IDs(), workflow.All, func(id keyspace.ShardID) (out *Out, err error) {
		err = s.o.Router.AtLeader(ctx, id, func(ctx context.Context, here *replica.Replica, there *grpc.ClientConn) (err error) {
			if here != nil {
				out, err = local(barrierService{Server: s}, ctx, request(id))
			} else {
				out, err = remote(mirrorv1.NewBarrierServiceClient(there), ctx, request(id))
			}
			return err
		})
		return out, err
	})
	for _, a := range answers {
		if a.Err != nil {
			return nil, a.Err
		}
		all = append(all, a.Value)
	}
	return all, nil
}

// shardRequest is a request about one generation on one shard.
type shardRequest interface {
	GetDeployment() string
	GetShard() uint32
	GetGeneration() []byte
}

// leading returns the replica that a request is for, once that has applied all that was acknowledged before.
func (s barrierService) leading(ctx context.Context, in shardRequest) (r *replica.Replica, id crdt.GenerationID, err error) {
	if id, err = generationID(in.GetGeneration()); err != nil {
		return nil, id, err
	}
	if r, err = s.replica(in.GetDeployment(), in.GetShard()); err != nil {
		return nil, id, err
	}
	return r, id, r.Linearizable(ctx)
}

// sinkProgress is emission.Emission.Progress.
func (s barrierService) sinkProgress(ctx context.Context, r *replica.Replica, id crdt.GenerationID, outlet string, verify bool) (outbox.Release, error) {
	rows := s.o.Emission(r.Shard())
	if rows == nil {
		return outbox.Release{}, s.o.Router.Elsewhere(r.Shard())
	}
	return rows.Progress(ctx, id, outlet, verify)
}

// Note implements the service.
func (s barrierService) Note(ctx context.Context, in *mirrorv1.NoteRequest) (*mirrorv1.NoteResponse, error) {
	r, id, err := s.leading(ctx, in)
	if err != nil {
		return nil, err
	}
	if _, err := s.sinkProgress(ctx, r, id, in.GetOutlet(), false); err != nil {
		return nil, status.Errorf(codes.FailedPrecondition, "shard %d of %s: %v", r.Shard(), s.o.Region, err)
	}
	st := r.State()
	sink := st.Generation(id).For(in.GetOutlet())
	if sink == nil || barrier.Repairing(&sink.Outbox) { // after a restore, the topic may be ahead of the shard
		return nil, status.Errorf(codes.FailedPrecondition, "shard %d of %s is repairing the sink", r.Shard(), s.o.Region)
	}
	return barrier.Note(st, sink), nil
}

// Pass implements the service.
func (s barrierService) Pass(ctx context.Context, in *mirrorv1.PassRequest) (*mirrorv1.AwaitResponse, error) {
	if err := s.o.Peers.Check(in.GetHello()); err != nil {
		return nil, err
	}
	if err := s.refuseWitness(); err != nil {
		return nil, err
	}
	out := &mirrorv1.AwaitResponse{Resident: s.o.Rules().Keeps(in.GetTopic())}
	until := time.Now().Add(passWithin)
	for i, b := range in.GetBarriers() {
		waitsFor, err := s.passStages(ctx, b, in.GetVerify(), until)
		if err != nil {
			return nil, err
		}
		if waitsFor != "" {
			out.Pending, out.WaitsFor = in.Barriers[i:], waitsFor
			break
		}
	}
	return out, nil
}

// passStages takes a barrier through as many stages as it can, and records that in it.
func (s barrierService) passStages(ctx context.Context, b *mirrorv1.Barrier, verify bool, until time.Time) (waitsFor string, err error) {
	id, err := generationID(b.GetGeneration())
	if err != nil {
		return "", err
	}
	st := s.o.Router.State(0)
	g := st.Generation(id)
	if g == nil || g.Regional() || !barrier.Agrees(st, id, b) {
		return "", status.Errorf(codes.FailedPrecondition, "region %s has another version of the job", s.o.Region)
	}
	if len(b.GetShards()) != g.Shards.Count {
		return "", status.Errorf(codes.InvalidArgument, "the barrier has %d shards; expected %d", len(b.GetShards()), g.Shards.Count)
	}
	request := func(shard keyspace.ShardID) *mirrorv1.PassShardRequest {
		return &mirrorv1.PassShardRequest{
			Deployment: s.o.Deployment, Shard: uint32(shard), Generation: id[:], Sources: b.Sources, Progress: b.Shards[g.Shards.Index(shard)], Stage: b.Stage, Verify: verify,
		}
	}
	for ; int(b.Stage) < g.Plan.Turns(); b.Stage++ {
		if time.Now().After(until) {
			return "the job's next stage", nil
		}
		shards, err := atAllLeaders(ctx, s.Server, g.Shards, request, barrierService.PassShard, mirrorv1.BarrierServiceClient.PassShard)
		if err != nil {
			return "", err
		}
		for i, shard := range shards {
			b.Shards[i].Index, b.Shards[i].Passed = shard.GetIndex(), shard.GetWaitsFor() == ""
			if waitsFor == "" && shard.GetWaitsFor() != "" {
				waitsFor = fmt.Sprintf("%s (shard %d)", shard.GetWaitsFor(), g.Shards.At(keyspace.ShardID(i)))
			}
		}
		if waitsFor != "" {
			return waitsFor, nil
		}
		for _, shard := range b.Shards {
			shard.Index, shard.Passed = 0, false
		}
	}
	return "", nil
}

// PassShard implements the service.
func (s barrierService) PassShard(ctx context.Context, in *mirrorv1.PassShardRequest) (*mirrorv1.PassShardResponse, error) {
	if in.GetProgress().GetPassed() {
		return new(mirrorv1.PassShardResponse), nil
	}
	if offsets := len(in.GetProgress().GetOffsets()); offsets != len(in.GetSources()) {
		return nil, status.Errorf(codes.InvalidArgument, "the barrier has %d offsets for %d sources", offsets, len(in.GetSources()))
	}
	r, id, err := s.leading(ctx, in)
	if err != nil {
		return nil, err
	}
	out := &mirrorv1.PassShardResponse{Index: in.GetProgress().GetIndex()}
	for until := time.Now().Add(passWithin); ; {
		st := r.State()
		out.WaitsFor = barrier.MissingInput(st, st.Generation(id), in.GetSources(), in.GetProgress())
		if out.WaitsFor == "" {
			if out.Index == 0 {
				out.Index = st.Index
			}
			out.WaitsFor = s.missingOutput(ctx, r, id, in, out.Index, false)
		}
		if out.WaitsFor == "" || time.Now().After(until) || !clock.Sleep(ctx, passPoll) {
			break
		}
	}
	if out.WaitsFor == "" && in.GetVerify() { // it asks the brokers, so it comes last
		out.WaitsFor = s.missingOutput(ctx, r, id, in, out.Index, true)
	}
	return out, nil
}

// missingOutput is barrier.MissingOutput for all outboxes of the request's stage.
func (s barrierService) missingOutput(ctx context.Context, r *replica.Replica, id crdt.GenerationID, in *mirrorv1.PassShardRequest, index uint64, verify bool) string {
	for _, goal := range in.GetProgress().GetCursors() {
		if goal.GetStage() != in.GetStage() {
			continue
		}
		var released outbox.Release
		if g := r.State().Generation(id).For(goal.GetOutlet()); g != nil && g.Outbox.Feeds == 0 {
			var err error
			if released, err = s.sinkProgress(ctx, r, id, goal.GetOutlet(), verify); err != nil {
				return "the sink to be opened"
			}
		}
		g := r.State().Generation(id).For(goal.GetOutlet())
		if g == nil || !g.Fed() {
			return "the job's earlier stages"
		}
		if missing := barrier.MissingOutput(&g.Outbox, released, index, goal); missing != "" {
			return missing
		}
	}
	return ""
}
