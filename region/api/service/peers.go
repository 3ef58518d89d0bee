package service

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
)

// peerService serves other regions. Like the other services here it embeds the Unsafe interface, so that a missing method does
// not compile.
type peerService struct {
	peerv1.UnsafePeerServiceServer
	Peers    // serves Pull, Fetch, State, Tables, Transfer, Recall and Account
	Exchange // serves Own
	*Server
}

// Summary implements the service.
func (s peerService) Summary(ctx context.Context, in *peerv1.SummaryRequest) (*peerv1.SummaryResponse, error) {
	if err := s.o.Peers.Check(in.GetHello()); err != nil {
		return nil, err
	}
	region, err := proto.Marshal(s.border().Pass(s.OwnRegion(ctx)))
	if err != nil {
		return nil, err
	}
	out := &peerv1.SummaryResponse{Region: region}
	catalog, states := s.o.Router.Replica(0).State().Catalog(), s.o.Router.States()
	out.Registry = s.settledRemote(ctx, coordinator.Settled(catalog, states))
	out.RegistryEpoch = catalog.Fingerprint(out.Registry)
	if !catalog.Copied() {
		last := catalog.LastID()
		out.LastEntry = last[:]
	}
	for _, e := range catalog.Jobs() {
		everywhere := lists.All(states, func(st *shard.State) bool { return st == nil || st.Generation(e.Generation) != nil })
		if everywhere && out.Registry >= e.Position {
			out.Jobs = append(out.Jobs, e.Generation[:])
		}
	}
	return out, nil
}

// Nodes implements the service.
func (s peerService) Nodes(ctx context.Context, in *peerv1.NodesRequest) (*peerv1.NodesResponse, error) {
	if err := s.o.Peers.Check(in.GetHello()); err != nil {
		return nil, err
	}
	out := &peerv1.NodesResponse{Region: s.o.Region, Kafka: s.o.Peers.Cluster()}
	out.Met = s.o.Reassigner.Met(in.GetHello().GetRegion(), in.GetHello().GetMember())
	if table, revision, err := s.o.Reassigner.Table(); err == nil && table != nil {
		out.Revision = revision
	}
	nodes, _ := s.nodes()
	out.Grpc = lists.Map(nodes, (*watershedv1.Node).GetGrpc)
	return out, nil
}

// Submit implements the service.
func (s peerService) Submit(ctx context.Context, in *peerv1.SubmitRequest) (*peerv1.SubmitResponse, error) {
	if err := s.o.Peers.Check(in.GetHello()); err != nil {
		return nil, err
	}
	command, err := shard.Decode(in.GetCommand())
	if err != nil {
		return nil, err
	}
	result, err := s.Workflows.Enter(ctx, command)
	if err != nil {
		return nil, err
	}
	b, err := proto.Marshal(router.EncodeResult(result))
	return &peerv1.SubmitResponse{Result: b}, err
}

// HoldLog implements the service.
func (s peerService) HoldLog(ctx context.Context, in *peerv1.HoldLogRequest) (*peerv1.HoldLogResponse, error) {
	if err := s.o.Peers.Check(in.GetHello()); err != nil {
		return nil, err
	}
	log, err := crdt.DecodeSource(in.GetLog())
	if err != nil || log.Input != 0 {
		return nil, status.Error(codes.InvalidArgument, "malformed request from another node: its partition id can't be decoded")
	}
	return s.Workflows.HoldLog(ctx, log, in)
}
