package service

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/coordinator"
	"github.com/watershed-db/watershed/region/group"
	"github.com/watershed-db/watershed/region/replica"
	"github.com/watershed-db/watershed/region/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/workflow"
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
		Registry:   coordinator.Settled(s.o.Router.State(0).Registry(), []*shard.State{st}),
		Waits:      strings.ToValidUTF8(r.Blocked()[id], "?"),
		Stalls:     s.o.Stalls.Of(uint32(r.Shard()), id),
		Repairs:    s.repairsOf(r, id, nil),
		Overflowed: r.Overflowed(id),
		Caveats:    r.Caveats(id),
		LeftOut:    lists.Map(r.LeftOut(id), toLeftOutRows),
	}
	if g := st.Generation(id); g != nil {
		out.State = toShownState(r, s.o.Region, st, g, omitPoints)
		for _, p := range out.State.GetPoints() {
			at, _ := g.SourceState(fromSource(p))
			out.Expired = append(out.Expired, at.Expired)
		}
		if l := st.Lineage(g); l != nil {
			out.Lineage, out.Extent = l.At[:], extentOf(r, st, g)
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
				sums[fromSource(points[k])] += there.GetExpired()[k]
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
			if known := least[fromSource(p)]; known == nil || p.GetOffset() < known.GetOffset() {
				least[fromSource(p)] = p
			}
		}
	}
	return least
}

// askAtOnce is how many shards one call asks at the same time, since each may have to wait for a leader.
const askAtOnce = 16

// remoteStates asks the leaders of shards without a replica here for their state. Shards whose leaders do not answer are missing
// from out. all reports whether all answered.
func (s *Server) remoteStates(ctx context.Context, id crdt.GenerationID) (out map[keyspace.ShardID]*regionv1.StandResponse, all bool) {
	missing := lists.Filter(keyspace.Shards(s.o.Router.Shards()), func(id keyspace.ShardID) bool { return s.o.Router.Replica(id) == nil })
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
	ctx, cancel := context.WithTimeout(ctx, readWithin)
	defer cancel()
	answers := workflow.Each(shards, askAtOnce, func(shardID keyspace.ShardID) (answer *regionv1.StandResponse, err error) {
		err = s.o.Router.AtLeader(ctx, shardID, func(ctx context.Context, here *replica.Replica, there *grpc.ClientConn) (err error) {
			if here != nil {
				answer = s.shardStatus(here, id, omitPoints, order)
				return nil
			}
			answer, err = regionv1.NewShardServiceClient(there).Stand(ctx, &regionv1.StandRequest{
				Deployment: s.o.Deployment, Shard: uint32(shardID), Generation: id[:], OmitPoints: omitPoints, Order: order,
			}, takesAnswers)
			return err
		})
		return answer, err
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

// settledRemote returns the lowest registry position that the shards without a replica here have reached, but at most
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

// readRemote passes on the answer of any node that holds the shard.
func (s *Server) readRemote(ctx context.Context, id keyspace.ShardID, q *query, out func(part) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var stream grpc.ServerStreamingClient[regionv1.ReadResponse]
	var first *regionv1.ReadResponse
	err := s.atHolder(id, func(_ router.Node, there *grpc.ClientConn) (err error) {
		stream, err = regionv1.NewShardServiceClient(there).Read(ctx, &regionv1.ReadRequest{Deployment: s.o.Deployment, Shard: uint32(id), Scan: q.forwarded()}, takesAnswers)
		if err == nil {
			first, err = stream.Recv()
		}
		return err
	})
	if err != nil {
		return s.o.Router.Status(err)
	}
	return relay(stream, first, out)
}

// onlyShards is the header of a watch that another node of this region relays. It lists the shards to watch.
const onlyShards = "watershed-shards"

// relayed returns the shards of a relayed watch, or nil for a client's watch.
func relayed(ctx context.Context) ([]keyspace.ShardID, error) {
	incoming, _ := metadata.FromIncomingContext(ctx)
	var out []keyspace.ShardID
	for _, v := range incoming.Get(onlyShards) {
		n, err := strconv.ParseUint(v, 10, 16)
		if err != nil {
			return nil, status.Errorf(codes.InvalidArgument, "%s: %q is not a shard's number", onlyShards, v)
		}
		out = append(out, keyspace.ShardID(n))
	}
	return out, nil
}

// beginWithin is how long a holder of a shard may take to begin a watch before the next one is asked, so that a hanging node
// does not hold up clients.
const beginWithin = time.Second

// watchRemote relays the watch of one shard from a node that holds it. It relays every change after it has sent to begun,
// which has room for that.
func (s *Server) watchRemote(ctx context.Context, id keyspace.ShardID, in *watershedv1.WatchRequest, begun chan<- struct{},
	send func(context.Context, any) error,
) error {
	stream, err := s.beginRemote(ctx, id, in)
	if err != nil {
		return s.o.Router.Status(err)
	}
	begun <- struct{}{}
	for {
		m, err := stream.Recv()
		switch {
		case errors.Is(err, io.EOF):
			err = fmt.Errorf("%w: the watch of shard %d ended", group.ErrUnavailable, id)
			fallthrough
		case err != nil: // nobody knows which changes were missed, so the client begins again
			return s.o.Router.Status(err)
		}
		if err := send(ctx, m); err != nil {
			return err
		}
	}
}

// beginRemote makes a node that holds a shard watch it until ctx ends.
func (s *Server) beginRemote(ctx context.Context, id keyspace.ShardID, in *watershedv1.WatchRequest,
) (stream grpc.ServerStreamingClient[watershedv1.WatchResponse], err error) {
	ctx = metadata.AppendToOutgoingContext(ctx, onlyShards, strconv.Itoa(int(id)))
	err = s.atHolder(id, func(n router.Node, there *grpc.ClientConn) (err error) {
		watching, cancel := context.WithCancel(ctx)
		slow := time.AfterFunc(beginWithin, cancel)
		stream, err = watershedv1.NewStateServiceClient(there).Watch(watching, in, takesAnswers)
		if err == nil {
			_, err = stream.Recv() // the columns: the watch has begun
		}
		if !slow.Stop() {
			err = status.Errorf(codes.Unavailable, "node %s does not begin to watch shard %d", n.ID, id)
		}
		if err != nil {
			cancel()
		}
		return err
	})
	return stream, err
}

// contains reports whether a watch includes a shard. A client's watch includes all.
func contains(only []keyspace.ShardID, id keyspace.ShardID) bool {
	return only == nil || slices.Contains(only, id)
}
