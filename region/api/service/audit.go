package service

import (
	"google.golang.org/grpc"

	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// auditService checks what jobs have stored.
type auditService struct {
	watershedv1.UnsafeAuditServiceServer
	*Server
}

// Compare implements the service.
func (s auditService) Compare(in *watershedv1.AuditRequest, stream grpc.ServerStreamingServer[watershedv1.AuditResponse]) error {
	return s.Auditor.Compare(stream.Context(), in, stream.Send)
}

// Recount implements the service. It is an editor's call, and only unary ones get their line in the log by themselves.
func (s auditService) Recount(in *watershedv1.AuditRequest, stream grpc.ServerStreamingServer[watershedv1.AuditResponse]) error {
	ctx, done := s.o.Guard.Audit(stream.Context(), watershedv1.AuditService_Recount_FullMethodName, in)
	err := s.Auditor.Recount(ctx, in, s.abroad(ctx), stream.Send)
	done(nil, s.o.Router.Status(err))
	return err
}

// Digest implements the service.
func (s peerService) Digest(stream grpc.BidiStreamingServer[peerv1.DigestRequest, peerv1.DigestResponse]) error {
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	hello := first.GetHello()
	if hello.GetRegion() != s.o.Region {
		if err := s.o.Peers.Check(hello); err != nil {
			return err
		}
	}
	r, err := s.replica(hello.GetDeployment(), hello.GetShard())
	if err != nil {
		return err
	}
	return s.Auditor.Serve(r, first, stream)
}
