package service

import (
	"cmp"
	"context"
	"errors"
	"io"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/emptypb"

	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/wan/peer"
)

// leaderOf returns a connection to the leader of the shard that another region's stream is for. It returns nil if this node
// answers: as the leader, or to say who leads.
func (s *Server) leaderOf(ctx context.Context, method string) *grpc.ClientConn {
	if !strings.HasPrefix(method, "/"+peerv1.PeerService_ServiceDesc.ServiceName+"/") {
		return nil
	}
	id, ok := peer.ForwardedTo(ctx)
	if !ok || int(id) >= s.o.Router.Shards() {
		return nil
	}
	leader, known := s.o.Router.Leader(id)
	if !known || leader.ID == s.o.Node || leader.GRPC == "" {
		return nil
	}
	conn, err := s.o.Conns.To(leader.ID, leader.GRPC)
	if err != nil {
		return nil
	}
	return conn
}

// forwardStream makes another node answer a stream. It passes messages on unchanged: an Empty knows no fields, and so keeps all of
// them. Nothing gathers here, since each message is read after the last one was passed on.
func forwardStream(from grpc.ServerStream, there grpc.ClientConnInterface, method string) error {
	ctx, cancel := context.WithCancelCause(from.Context())
	defer cancel(nil)
	to, err := there.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
	if err != nil {
		return err
	}
	go func() { // ends with the stream, when forwardStream returns
		for {
			m := new(emptypb.Empty)
			if err := from.RecvMsg(m); errors.Is(err, io.EOF) {
				_ = to.CloseSend() // the receiving loop below gets the result
				return
			} else if err != nil {
				cancel(err)
				return
			}
			if to.SendMsg(m) != nil {
				return
			}
		}
	}()
	for {
		m := new(emptypb.Empty)
		if err := to.RecvMsg(m); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return cmp.Or(context.Cause(ctx), err)
		}
		if err := from.SendMsg(m); err != nil {
			return err
		}
	}
}
