package router

import (
	"net"
	"runtime"
	"testing"
	"time"

	"google.golang.org/grpc"

	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
)

// A node refuses the stream. The read gets no answer, and the next ones don't ask for a while.
func TestAnOlderBuildIsSeldomAsked(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server, conns := grpc.NewServer(), NewConns()
	regionv1.RegisterShardServiceServer(server, regionv1.UnimplementedShardServiceServer{})
	go server.Serve(l)
	t.Cleanup(func() { conns.Close(); server.Stop() })
	conn, err := conns.To("", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	a, began := &batcher{conn: conn}, time.Now()
	var first *request
	a.add(began, func(q *request) { first = q })
	if answer := first.await(t.Context()); answer != nil {
		t.Errorf("it answers %v", answer)
	}
	a.add(began, func(*request) { t.Error("it is asked again at once") })
	for again := false; !again; runtime.Gosched() { // until run has ended
		a.add(time.Now().Add(askAgainAfter), func(*request) { again = true })
	}
}
