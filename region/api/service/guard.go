package service

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/watershed-db/watershed/crdt"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// relation tells what another region is to this one.
func (s *Server) relation(region string) access.Relation {
	r, member := s.o.Member(region)
	switch stage, _ := s.o.Router.State(0).Catalog().Region(crdt.RegionID(region)); {
	case stage == catalog.Removed:
		return access.Removed
	case !member:
		return access.Stranger
	case r.Witness:
		return access.Witness
	}
	return access.Holder
}

// checkSender refuses a message that names another sender than the certificate of its connection does, and a health
// check that is too long.
func (s *Server) checkSender(ctx context.Context, message any) error {
	switch m := message.(type) {
	case interface{ GetHello() *peerv1.Hello }:
		return s.o.Guard.Claims(ctx, m.GetHello().GetRegion(), "")
	case *regionv1.PlacementRequest:
		return s.o.Guard.Claims(ctx, "", m.GetBlank())
	case *regionv1.WorkerReport:
		return s.o.Guard.Claims(ctx, "", m.GetWorker())
	case *healthv1.HealthCheckRequest: // a watch keeps it
		if proto.Size(m) > maxHealthMessage {
			return status.Error(codes.InvalidArgument, "the health check request exceeds the size limit")
		}
	case *emptypb.Empty: // another region's request that forwardStream forwards; each has its Hello in the same field
		var head peerv1.NodesRequest
		if err := (proto.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(m.ProtoReflect().GetUnknown(), &head); err != nil {
			return err
		}
		return s.checkSender(ctx, &head)
	}
	return nil
}

// checked returns a stream on which checkSender sees each message.
func (s *Server) checked(stream grpc.ServerStream) grpc.ServerStream {
	if !s.o.Guard.Mode().TakesTLS() {
		return stream
	}
	return checkedStream{stream, s}
}

type checkedStream struct {
	grpc.ServerStream
	server *Server
}

func (c checkedStream) RecvMsg(m any) error {
	if err := c.ServerStream.RecvMsg(m); err != nil {
		return err
	}
	releaseSlot(c.Context())
	return c.server.checkSender(c.Context(), m)
}

// probeService tells the region's other nodes the key of this node's probes.
type probeService struct {
	regionv1.UnsafeProbeServiceServer
	*Server
}

// Key implements the service.
func (s probeService) Key(context.Context, *regionv1.KeyRequest) (*regionv1.KeyResponse, error) {
	return &regionv1.KeyResponse{Node: s.o.Node, Key: s.o.ProbeKey}, nil
}
