package router

import (
	"context"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/clock"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
)

// laneless is a node whose streams of proposals end at once.
type laneless struct {
	regionv1.UnimplementedShardServiceServer
	streams atomic.Int32
}

func (n *laneless) ProposeMany(regionv1.ShardService_ProposeManyServer) error {
	n.streams.Add(1)
	return status.Error(codes.InvalidArgument, "no stream")
}

func (n *laneless) Propose(_ context.Context, in *regionv1.ProposeRequest) (*regionv1.ProposeResponse, error) {
	return &regionv1.ProposeResponse{Result: &regionv1.Result{Index: uint64(in.GetShard())}}, nil
}

func TestAProposalFallsBackToAUnaryCallIfItsStreamIsRefused(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	node, server, conns := new(laneless), grpc.NewServer(), NewConns()
	regionv1.RegisterShardServiceServer(server, node)
	go server.Serve(l)
	t.Cleanup(func() { conns.Close(); server.Stop() })
	conn, err := conns.To("", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	r := new(Router)
	for shard := range uint32(3) {
		result, err := r.proposeAt(clock.WithBurst(t.Context(), clock.NewBurst(1)), conn, shard, nil, new(Ambiguity))
		if err != nil || result.GetIndex() != uint64(shard) {
			t.Errorf("shard %d answers %v, %v", shard, result, err)
		}
	}
	if got := node.streams.Load(); got != 3 {
		t.Errorf("%d streams were opened, want one for each proposal", got)
	}
}

// mute is a node that keeps its streams of proposals open, and never answers there.
type mute struct{ laneless }

func (*mute) ProposeMany(stream regionv1.ShardService_ProposeManyServer) error {
	<-stream.Context().Done()
	return nil
}

// unsendable is a stream that stays open although its Send fails.
type unsendable struct{ grpc.ClientStream }

func (unsendable) SendMsg(any) error { return io.EOF }

func TestAStreamOfProposalsEndsWhenItCannotSend(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	regionv1.RegisterShardServiceServer(server, new(mute))
	go server.Serve(l)
	defer server.Stop()
	failSends := func(ctx context.Context, d *grpc.StreamDesc, cc *grpc.ClientConn, method string, next grpc.Streamer, o ...grpc.CallOption) (grpc.ClientStream, error) {
		stream, err := next(ctx, d, cc, method, o...)
		return unsendable{stream}, err
	}
	conn, err := grpc.NewClient("passthrough:///"+l.Addr().String(), append(DialOptions(), grpc.WithChainStreamInterceptor(failSends))...)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(clock.WithBurst(t.Context(), clock.NewBurst(1)), time.Minute)
	defer cancel()
	if result, err := new(Router).proposeAt(ctx, conn, 7, nil, new(Ambiguity)); err != nil || result.GetIndex() != 7 {
		t.Errorf("the proposal gets %v, %v, and not the answer to a call of its own", result, err)
	}
}
