package owner

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/clock"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
)

// distantNode answers each message after a round trip, until it is silent.
type distantNode struct {
	peerv1.UnimplementedPeerServiceServer
	roundTrip time.Duration
	silent    atomic.Bool
}

func (n *distantNode) Own(stream grpc.BidiStreamingServer[peerv1.OwnRequest, peerv1.OwnResponse]) error {
	for {
		if _, err := stream.Recv(); err != nil {
			return err
		}
		if !n.silent.Load() {
			clock.Sleep(stream.Context(), n.roundTrip)
			_ = stream.Send(&peerv1.OwnResponse{}) // Recv fails too
		}
	}
}

// connect returns a connection whose handshake takes three round trips, as with TLS.
func (n *distantNode) connect(t *testing.T) *grpc.ClientConn {
	l, server := bufconn.Listen(1<<16), grpc.NewServer()
	peerv1.RegisterPeerServiceServer(server, n)
	go func() { _ = server.Serve(l) }()
	t.Cleanup(server.Stop)
	conn, err := grpc.NewClient("passthrough:///node", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
			clock.Sleep(ctx, 3*n.roundTrip)
			return l.DialContext(ctx)
		}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

func TestASenderWaitsAsLongAsItsRoundTripNeeds(t *testing.T) {
	for roundTrip, want := range map[time.Duration]time.Duration{80 * time.Millisecond: unheard, time.Second: 1500 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			node, forgotten := &distantNode{roundTrip: roundTrip}, make(chan struct{}, 1)
			conn, l := node.connect(t), newSender(&peerv1.OwnRequest{}, new(atomic.Uint64))
			l.addresses, l.forget = func() []string { return []string{"node"} }, func(string) { clock.Wake(forgotten) }
			l.conn = func(string) (*grpc.ClientConn, error) { return conn, nil }
			go l.run(t.Context())
			for range 5 {
				l.put(0, election.Message{Kind: election.Claim}, nil)
				clock.Sleep(t.Context(), 10*time.Second)
			}
			if len(forgotten) > 0 || !l.up.Load() {
				t.Fatalf("a node that responds in %v is given up", roundTrip)
			}
			node.silent.Store(true)
			l.put(0, election.Message{Kind: election.Claim}, nil)
			began := time.Now()
			if <-forgotten; time.Since(began) != want {
				t.Errorf("with a round trip of %v a silent node is given up after %v, want %v", roundTrip, time.Since(began), want)
			}
		})
	}
}

func TestLeasesWaitForMoreUnlessTheyAreFlushed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newSender(nil, new(atomic.Uint64))
		for _, want := range []time.Duration{linger, 0, linger} {
			began := time.Now()
			l.put(0, election.Message{Kind: election.Ask}, nil)
			if want == 0 {
				l.flush()
			}
			if l.gather(t.Context()); time.Since(began) != want || l.take() == nil {
				t.Errorf("a lease is due after %v, want %v", time.Since(began), want)
			}
		}
	})
}
