package peer_test

import (
	"net"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/internal/clock"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

// slowHandshakes is a listener whose connections pause after their first byte, as over a long round trip with TLS.
type slowHandshakes struct{ net.Listener }

func (l slowHandshakes) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return &slowHandshake{Conn: conn}, err
}

type slowHandshake struct {
	net.Conn
	done bool
}

func (c *slowHandshake) Write(b []byte) (int, error) {
	if c.done {
		return c.Conn.Write(b)
	}
	c.done = true
	if n, err := c.Conn.Write(b[:1]); err != nil {
		return n, err
	}
	<-time.After(2 * time.Second)
	n, err := c.Conn.Write(b[1:])
	return n + 1, err
}

// pullRecorder is a peer that tells of a stream's first request.
type pullRecorder struct {
	peerv1.UnimplementedPeerServiceServer
	pulled chan struct{}
}

func (r pullRecorder) Pull(stream grpc.BidiStreamingServer[peerv1.PullRequest, peerv1.PullResponse]) error {
	_, err := stream.Recv()
	if err == nil {
		clock.Wake(r.pulled)
	}
	return err
}

func TestAHandshakeMayTakeLongerThanAStreamMayBeSilent(t *testing.T) {
	t.Parallel()
	w := peertest.New(t, peertest.Options{}, "a", "b")
	w.Between("a", "b", (*peertest.Proxy).Cut)
	a := pullRecorder{pulled: make(chan struct{}, 1)}
	pullThrough(t, w.Region("b"), a, func(l net.Listener) net.Listener { return slowHandshakes{l} })
	w.Await("a request arrives", func() bool { return len(a.pulled) > 0 })
}
