package service

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/placement"
	"github.com/watershed-db/watershed/region/raft/reassignment"
	"github.com/watershed-db/watershed/region/raft/replica"
)

// Observe implements the service.
func (s shardService) Observe(_ context.Context, in *regionv1.ObserveRequest) (*regionv1.ObserveResponse, error) {
	if err := s.checkDeployment(in.GetDeployment()); err != nil {
		return nil, err
	}
	return s.o.Reassigner.OwnView(), nil
}

// Alter implements the service.
func (s shardService) Alter(ctx context.Context, in *regionv1.AlterRequest) (*regionv1.AlterResponse, error) {
	if _, err := s.replica(in.GetDeployment(), in.GetShard()); err != nil {
		return nil, err
	}
	step := placement.Step{
		Shard: int(in.GetShard()), Op: placement.Op(min(in.GetOp(), 255)), Node: in.GetNode(), Index: in.GetIndex(),
	}
	err := reassignment.Alter(ctx, s.o.Router.Local(), step, in.GetAddress())
	if errors.Is(err, group.ErrConfiguration) {
		return nil, status.Error(codes.FailedPrecondition, err.Error())
	}
	return &regionv1.AlterResponse{}, err
}

// Placement implements the service.
func (s shardService) Placement(ctx context.Context, in *regionv1.PlacementRequest) (*regionv1.PlacementResponse, error) {
	if err := s.checkDeployment(in.GetDeployment()); err != nil {
		return nil, err
	}
	if err := s.o.Admission.RecordEmpty(in.GetBlank()); err != nil {
		return nil, err
	}
	out := &regionv1.PlacementResponse{Holds: s.o.Admission.HasData(), Starts: s.o.Reassigner.LeaderStartCount(ctx, in.GetStarts())}
	if out.Holds {
		out.Founded = s.o.Admission.Genesis()
	}
	if s.o.Admission.AwaitsOperator(in.GetPermit()) {
		out.Holds, out.Awaits = true, true
	}
	if table, _, err := s.o.Reassigner.Table(); err != nil || table != nil { // the first table of a restored region is its predecessor's
		out.Table = s.o.Router.State(0).Note(reassignment.Note).Value
	}
	return out, nil
}

// AddNode implements the service.
func (s clusterService) AddNode(ctx context.Context, in *watershedv1.AddNodeRequest) (*watershedv1.NodeResponse, error) {
	n := placement.Node{
		ID: in.GetId(), Raft: in.GetRaft(), GRPC: in.GetGrpc(), HTTP: in.GetHttp(), Zone: in.GetZone(),
		Weight: int(min(in.GetWeight(), placement.MaxWeight+1)),
	}
	for _, a := range [...]string{n.Raft, n.GRPC, n.HTTP} {
		if host, port, err := net.SplitHostPort(a); a != "" && (err != nil || host == "" || port == "") {
			return nil, s.nodeError(fmt.Errorf("%w: the address %q is invalid; expected HOST:PORT", placement.ErrNode, a))
		}
	}
	return changeNodes(ctx, s, in, watershedv1.ClusterServiceClient.AddNode,
		func(t *placement.Table, o placement.Observed) (*placement.Table, error) {
			if in.GetBySelf() {
				return t.Announce(n)
			}
			return t.Add(n, o)
		})
}

// FoundRegion implements the service.
func (s clusterService) FoundRegion(ctx context.Context, in *watershedv1.FoundRegionRequest) (*watershedv1.FoundRegionResponse, error) {
	already, err := s.o.Admission.Found(ctx, in.GetWithout())
	return &watershedv1.FoundRegionResponse{Region: s.o.Region, Already: already}, err
}

// DrainNode implements the service.
func (s clusterService) DrainNode(ctx context.Context, in *watershedv1.DrainNodeRequest) (*watershedv1.NodeResponse, error) {
	return changeNodes(ctx, s, in, watershedv1.ClusterServiceClient.DrainNode,
		func(t *placement.Table, _ placement.Observed) (*placement.Table, error) { return t.Drain(in.GetId()) })
}

// RemoveNode implements the service.
func (s clusterService) RemoveNode(ctx context.Context, in *watershedv1.RemoveNodeRequest) (*watershedv1.NodeResponse, error) {
	return changeNodes(ctx, s, in, watershedv1.ClusterServiceClient.RemoveNode,
		func(t *placement.Table, o placement.Observed) (*placement.Table, error) {
			return t.Remove(in.GetId(), o)
		})
}

// Replicate implements the service.
func (s clusterService) Replicate(ctx context.Context, in *watershedv1.ReplicateRequest) (out *watershedv1.ReplicateResponse, err error) {
	if region := in.GetRegion(); region != "" && region != s.o.Region { // a client may have the endpoints of several
		return nil, status.Errorf(codes.FailedPrecondition, "this node belongs to region %s: connect to a node of %.64q", s.o.Region, region)
	}
	err = s.o.Router.AtLeader(ctx, 0, func(ctx context.Context, here *replica.Replica, conn *grpc.ClientConn) error {
		if here == nil {
			out, err = watershedv1.NewClusterServiceClient(conn).Replicate(ctx, in)
			return err
		}
		table, err := s.o.Reassigner.Change(ctx, func(t *placement.Table, _ placement.Observed) (*placement.Table, error) {
			return t.Replicate(int(in.GetReplication()))
		})
		if err != nil {
			return s.nodeError(err)
		}
		out = &watershedv1.ReplicateResponse{Placement: toPlacement(table)}
		return nil
	})
	return out, err
}

// changeNodes changes the placement table on the leader of shard 0.
func changeNodes[In interface{ GetId() string }](ctx context.Context, s clusterService, in In,
	there func(watershedv1.ClusterServiceClient, context.Context, In, ...grpc.CallOption) (*watershedv1.NodeResponse, error),
	change func(*placement.Table, placement.Observed) (*placement.Table, error),
) (out *watershedv1.NodeResponse, err error) {
	err = s.o.Router.AtLeader(ctx, 0, func(ctx context.Context, here *replica.Replica, conn *grpc.ClientConn) error {
		if here == nil {
			out, err = there(watershedv1.NewClusterServiceClient(conn), ctx, in)
			return err
		}
		table, err := s.o.Reassigner.Change(ctx, change)
		if err != nil {
			return s.nodeError(err)
		}
		n, _ := table.Node(in.GetId())
		out = &watershedv1.NodeResponse{Node: toNode(n), Placement: toPlacement(table)}
		return nil
	})
	return out, err
}

// nodeError converts the placement table's refusal into a status that names the region.
func (s clusterService) nodeError(err error) error {
	for _, x := range [...]struct {
		is   error
		code codes.Code
	}{
		{placement.ErrNode, codes.InvalidArgument}, {placement.ErrUnknown, codes.NotFound}, {placement.ErrTaken, codes.AlreadyExists},
		{placement.ErrGone, codes.FailedPrecondition}, {placement.ErrLeaving, codes.FailedPrecondition},
		{placement.ErrTooFew, codes.FailedPrecondition}, {placement.ErrMajority, codes.FailedPrecondition},
		{placement.ErrReplication, codes.InvalidArgument}, {placement.ErrFewer, codes.FailedPrecondition},
	} {
		if errors.Is(err, x.is) {
			return status.Errorf(x.code, "region %s: %v", s.o.Region, err)
		}
	}
	return err
}

func toNode(n placement.Node) *watershedv1.Node {
	return &watershedv1.Node{
		Id: n.ID, Raft: n.Raft, Grpc: n.GRPC, Http: n.HTTP, Zone: n.Zone, Weight: uint32(n.Weight), State: string(n.State),
	}
}

func toPlacement(t *placement.Table) *watershedv1.Placement {
	return &watershedv1.Placement{Plan: t.Plan, Done: t.Done, Reason: t.Reason, Replication: uint32(t.Replication)}
}

// nodes lists the region's nodes, without removed ones. They come from the placement table, or from the configuration as long
// as there is no table.
func (s *Server) nodes() ([]*watershedv1.Node, *watershedv1.Placement) {
	table, _, err := s.o.Reassigner.Table()
	var out []*watershedv1.Node
	if err != nil || table == nil {
		for _, n := range s.o.Nodes {
			out = append(out, &watershedv1.Node{Id: n.ID, Raft: n.Raft, Grpc: n.GRPC, Http: n.HTTP, Zone: n.Zone})
		}
		return out, nil
	}
	return lists.Map(table.Present(), toNode), toPlacement(table)
}

// damaged lists this node's damaged replicas.
func (s *Server) damaged() (list []*watershedv1.Damage) {
	for _, here := range s.o.Router.Local().All() {
		if d := here.Damage(); d != nil {
			list = append(list, &watershedv1.Damage{Shard: uint32(here.Shard()), File: d.File, What: d.What, TimeMs: d.Time.UnixMilli()})
		}
	}
	return list
}

// Rebuild implements the service. One call at a time is enough, since replicas are rebuilt one after the other.
func (s clusterService) Rebuild(ctx context.Context, in *watershedv1.RebuildRequest) (*watershedv1.RebuildResponse, error) {
	if node := in.GetNode(); node != "" && node != s.o.Node {
		return s.rebuildElsewhere(ctx, in)
	}
	shards := in.GetShards()
	if len(shards) > s.o.Router.Shards() {
		return nil, status.Errorf(codes.InvalidArgument, "%d shards of %d", len(shards), s.o.Router.Shards())
	}
	if len(shards) == 0 {
		shards = lists.Map(s.damaged(), (*watershedv1.Damage).GetShard)
	}
	for _, id := range shards {
		r := s.o.Router.Replica(keyspace.ShardID(id))
		if r == nil {
			return nil, status.Errorf(codes.InvalidArgument, "there is no shard %d: the deployment has %d, numbered from 0", id, s.o.Router.Shards())
		}
		if err := s.Workflows.Rebuild(ctx, r, in.GetWhole()); err != nil {
			return nil, err
		}
	}
	return &watershedv1.RebuildResponse{Shards: shards}, nil
}

func (s clusterService) rebuildElsewhere(ctx context.Context, in *watershedv1.RebuildRequest) (*watershedv1.RebuildResponse, error) {
	address := s.o.Router.Address(in.GetNode())
	if address == "" {
		return nil, status.Errorf(codes.NotFound, "there is no node %q in region %s", in.GetNode(), s.o.Region)
	}
	conn, err := s.o.Conns.To(in.GetNode(), address)
	if err != nil {
		return nil, err
	}
	return watershedv1.NewClusterServiceClient(conn).Rebuild(ctx, in)
}

// LedElsewhere reports whether another node of the region says that it leads a shard.
func (s *Server) LedElsewhere(ctx context.Context, id keyspace.ShardID) bool {
	nodes, _ := s.nodes()
	return slices.ContainsFunc(nodes, func(n *watershedv1.Node) bool {
		if n.GetId() == s.o.Node {
			return false
		}
		view := s.askNode(ctx, n)
		if view == nil {
			return false
		}
		shards := view.GetRegions()[0].GetShards()
		return int(id) < len(shards) && shards[id].GetLeader() == n.GetId()
	})
}
