package service

import (
	"context"
	"strings"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/apivalue"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/api/read"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
	"github.com/watershed-db/watershed/region/jobs/progress"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/shard"
)

// The functions in this file answer for shards that this node has no replica of.

// Stand implements the service.
func (s shardService) Stand(_ context.Context, in *regionv1.StandRequest) (*regionv1.StandResponse, error) {
	r, err := s.replica(in.GetDeployment(), in.GetShard())
	if err != nil {
		return nil, err
	}
	if !r.IsLeader() {
		return nil, &group.NotLeaderError{Leader: r.Leader()}
	}
	id, err := generationID(in.GetGeneration())
	if err != nil {
		return nil, err
	}
	return s.shardStatus(r, id, in.GetOmitPoints(), in.GetOrder()), nil
}

func (s *Server) shardStatus(r *replica.Replica, id crdt.GenerationID, omitPoints bool, order *peerv1.RepairOrder) *regionv1.StandResponse {
	if order != nil {
		return &regionv1.StandResponse{Repairs: s.repairsOf(r, id, order)}
	}
	st := r.State()
	out := &regionv1.StandResponse{
		Registry:    coordinator.Settled(s.o.Router.State(0).Catalog(), []*shard.State{st}),
		Waits:       strings.ToValidUTF8(r.Blocked()[id], "?"),
		Stalls:      s.o.Stalls.Of(uint32(r.Shard()), id),
		Repairs:     s.repairsOf(r, id, nil),
		UnfitTotals: r.UnfitTotals(id),
		Caveats:     r.Caveats(id),
		LeftOut:     lists.Map(r.LeftOut(id), toLeftOutRows),
	}
	if g := st.Generation(id); g != nil {
		out.Overdue = g.Overdue()
		out.Rejected = s.rejectedOf(r, g)
		out.State = answer.ShownState(r, s.o.Region, st, g, omitPoints)
		for _, p := range out.State.GetPoints() {
			at, _ := g.SourceState(apivalue.SourceOf(p))
			out.Expired = append(out.Expired, at.Expired)
		}
		if l := st.Lineage(g); l != nil {
			out.Lineage, out.Extent = l.At[:], progress.ExtentOf(r, st, g)
			out.Copy = progress.CopyStatus(st, g, s.o.RegionID())
		}
	}
	return out
}

// expiredOf adds up each source's expired records over the replicas here and the shards elsewhere.
func expiredOf(id crdt.GenerationID, states []*shard.State, stands map[keyspace.ShardID]*regionv1.StandResponse) map[crdt.Source]uint64 {
	sums := map[crdt.Source]uint64{}
	for i, st := range states {
		if there := stands[keyspace.ShardID(i)]; there != nil {
			points := there.GetState().GetPoints()
			for k := range min(len(points), len(there.GetExpired())) {
				sums[apivalue.SourceOf(points[k])] += there.GetExpired()[k]
			}
		} else if st != nil && st.Generation(id) != nil {
			for _, region := range st.Generation(id).Origins() {
				for at := range st.Generation(id).Sources(region) {
					sums[at.Source] += at.Expired
				}
			}
		}
	}
	return sums
}

// leastElsewhere returns each source's lowest point in the shards elsewhere.
func leastElsewhere(stands map[keyspace.ShardID]*regionv1.StandResponse) map[crdt.Source]*watershedv1.SourcePoint {
	least := map[crdt.Source]*watershedv1.SourcePoint{}
	for _, x := range stands {
		for _, p := range x.GetState().GetPoints() {
			if known := least[apivalue.SourceOf(p)]; known == nil || p.GetOffset() < known.GetOffset() {
				least[apivalue.SourceOf(p)] = p
			}
		}
	}
	return least
}

// remoteStates asks the leaders of a generation's shards without a replica here for their state. Shards whose leaders do not answer
// are missing from out. all reports whether all answered.
func (s *Server) remoteStates(ctx context.Context, id crdt.GenerationID) (out map[keyspace.ShardID]*regionv1.StandResponse, all bool) {
	missing := lists.Filter(s.o.Router.ShardsOf(id).IDs(), func(id keyspace.ShardID) bool { return s.o.Router.Replica(id) == nil })
	return s.atLeaders(ctx, id, missing, false)
}

// atLeaders asks the leaders of shards for their state.
func (s *Server) atLeaders(ctx context.Context, id crdt.GenerationID, shards []keyspace.ShardID, omitPoints bool,
) (map[keyspace.ShardID]*regionv1.StandResponse, bool) {
	return s.askLeaders(ctx, id, shards, omitPoints, nil)
}

// askLeaders is atLeaders with an order for a repair, which may be nil.
func (s *Server) askLeaders(ctx context.Context, id crdt.GenerationID, shards []keyspace.ShardID, omitPoints bool, order *peerv1.RepairOrder,
) (map[keyspace.ShardID]*regionv1.StandResponse, bool) {
	ctx, cancel := context.WithTimeout(ctx, read.LeaderWithin)
	defer cancel()
	answers := workflow.Each(shards, read.AskAtOnce, func(shardID keyspace.ShardID) (stand *regionv1.StandResponse, err error) {
		err = s.o.Router.AtLeader(ctx, shardID, func(ctx context.Context, here *replica.Replica, there *grpc.ClientConn) (err error) {
			if here != nil {
				stand = s.shardStatus(here, id, omitPoints, order)
				return nil
			}
			stand, err = regionv1.NewShardServiceClient(there).Stand(ctx, &regionv1.StandRequest{
				Deployment: s.o.Deployment, Shard: uint32(shardID), Generation: id[:], OmitPoints: omitPoints, Order: order,
			}, answer.TakesAny)
			return err
		})
		return stand, err
	})
	out, all := map[keyspace.ShardID]*regionv1.StandResponse{}, true
	for i, a := range answers {
		if a.Err != nil {
			all = false
			continue
		}
		out[shards[i]] = a.Value
	}
	return out, all
}

// settledRemote returns the lowest catalog position that the shards without a replica here have reached, but at most
// position.
func (s *Server) settledRemote(ctx context.Context, position uint64) uint64 {
	stands, all := s.remoteStates(ctx, crdt.GenerationID{})
	if !all {
		return 0
	}
	for _, x := range stands {
		position = min(position, x.GetRegistry())
	}
	return position
}
