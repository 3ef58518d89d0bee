package secure

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/tap"
)

type known struct {
	net.Conn
	peer Peer
}

func (c known) Peer() Peer { return c.peer }

// knowing makes every connection one of who.
type knowing struct {
	net.Listener
	who Peer
}

func (l knowing) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return known{conn, l.who}, nil
}

// Who calls is known in the tap handle, before the message is read, and in the handler.
func TestACallsPeerIsKnownBeforeItsMessageIsRead(t *testing.T) {
	who := Peer{Name: Name{"t", "d", "r", Node, "n1"}}
	var seen []Peer
	see := func(ctx context.Context) {
		p, _ := PeerOf(ctx)
		seen = append(seen, p)
	}
	s := grpc.NewServer(grpc.Creds(ServerCredentials()), grpc.InTapHandle(func(ctx context.Context, _ *tap.Info) (context.Context, error) {
		see(ctx)
		return ctx, nil
	}), grpc.UnaryInterceptor(func(ctx context.Context, in any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
		see(ctx)
		return next(ctx, in)
	}))
	healthv1.RegisterHealthServer(s, health.NewServer())
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go s.Serve(knowing{l, who})
	defer s.Stop()
	conn, err := grpc.NewClient(l.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := healthv1.NewHealthClient(conn).Check(t.Context(), &healthv1.HealthCheckRequest{}); err != nil {
		t.Fatal(err)
	}
	if len(seen) != 2 || seen[0] != who || seen[1] != who {
		t.Errorf("seen %+v", seen)
	}
}

func TestAnHTTPHandlerKnowsItsPeer(t *testing.T) {
	who := Peer{Plain: true, Remote: "somewhere"}
	var seen Peer
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { seen, _ = PeerOf(r.Context()) }))
	s.Listener = knowing{s.Listener, who}
	s.Config.ConnContext = ConnContext
	s.Start()
	defer s.Close()
	answer, err := s.Client().Get(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	answer.Body.Close()
	if seen != who {
		t.Errorf("seen %+v", seen)
	}
}

func TestOnlyTheFourTLSModesParse(t *testing.T) {
	for _, s := range []string{"off", "accept", "prefer", "require"} {
		if m, err := ParseMode(s); err != nil || string(m) != s {
			t.Errorf("%s: %q, %v", s, m, err)
		}
	}
	for _, s := range []string{"", "on", "Require"} {
		if m, err := ParseMode(s); err == nil {
			t.Errorf("%q is %q", s, m)
		}
	}
}
