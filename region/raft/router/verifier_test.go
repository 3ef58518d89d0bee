package router

import (
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"

	"github.com/watershed-db/watershed/internal/clock"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/raft/group"
)

// namedNode counts the calls of Rebuild.
type namedNode struct {
	watershedv1.UnimplementedClusterServiceServer
	self  Target
	calls atomic.Int64
}

// serveNamed starts a node, which takes nameOfB for the address of node b.
func serveNamed(t *testing.T, self Target, nameOfB string) *namedNode {
	l := listen(t)
	self.Address = l.Addr().String()
	n := &namedNode{self: self}
	server := grpc.NewServer(grpc.InTapHandle(func(ctx context.Context, call *tap.Info) (context.Context, error) {
		wanted, ok := Wanted(call.Header)
		if !ok {
			return ctx, nil
		}
		_, err := wanted.Receive(self, call.FullMethodName, func(address string) string { return map[string]string{nameOfB: "b"}[address] })
		return ctx, err
	}))
	watershedv1.RegisterClusterServiceServer(server, n)
	go server.Serve(l)
	t.Cleanup(server.Stop)
	return n
}

func (n *namedNode) Rebuild(context.Context, *watershedv1.RebuildRequest) (*watershedv1.RebuildResponse, error) {
	n.calls.Add(1)
	return new(watershedv1.RebuildResponse), nil
}

func listen(t *testing.T) net.Listener {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// forward stands for a DNS name: new connections go where it leads now, and open ones stay where they are.
func forward(name net.Listener, leadsTo *atomic.Pointer[namedNode]) {
	for {
		near, err := name.Accept()
		if err != nil {
			return
		}
		far, err := net.Dial("tcp", leadsTo.Load().self.Address)
		if err != nil {
			near.Close()
			continue
		}
		for _, ends := range [][2]net.Conn{{near, far}, {far, near}} {
			go func() {
				defer ends[0].Close()
				io.Copy(ends[0], ends[1])
			}()
		}
	}
}

func TestCallsReachOnlyTheWantedNode(t *testing.T) {
	for name, c := range map[string]struct {
		wanted, found Target
	}{
		"another node":                     {Target{"d", "eu", "b", ""}, Target{"d", "eu", "c", ""}},
		"its name in another region":       {Target{"d", "eu", "b", ""}, Target{"d", "us", "b", ""}},
		"another deployment":               {Target{"d/ ü", "eu", "b", ""}, Target{"d", "eu", "b", ""}},
		"the witness for a region":         {Target{"d", "us", "b", ""}, Target{"d", "witness", "b", ""}},
		"another node of the other region": {Target{"d", "us", "b", ""}, Target{"d", "us", "c", ""}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			dns := listen(t)
			address := dns.Addr().String()
			right, wrong := serveNamed(t, c.wanted, address), serveNamed(t, c.found, address)
			var leadsTo atomic.Pointer[namedNode]
			leadsTo.Store(wrong)
			go forward(dns, &leadsTo)

			conns := NewConns().Secure(c.wanted.Deployment, "eu", nil)
			defer conns.Close()
			conn, err := conns.To(c.wanted.Node, address)
			if c.wanted.Region != "eu" {
				conn, err = conns.ToRegion(c.wanted.Region, address)
			}
			if err != nil {
				t.Fatal(err)
			}
			call := func() error {
				_, err := watershedv1.NewClusterServiceClient(conn).Rebuild(ctx, new(watershedv1.RebuildRequest), grpc.WaitForReady(true))
				return err
			}
			err = call()
			if status.Code(err) != codes.Unavailable || Detail(err).GetReason() != ReasonNotReached {
				t.Fatalf("the wrong node: %v", err)
			}
			if err := fromStatus(err, func(string) group.Member { return group.Member{} }); !retriable(err) || errors.Is(err, group.ErrIndefinite) {
				t.Errorf("the refusal is taken for %v", err)
			}
			leadsTo.Store(right)
			for call() != nil && clock.Sleep(ctx, 10*time.Millisecond) {
			}
			if right.calls.Load() != 1 || wrong.calls.Load() != 0 {
				t.Errorf("the right node has got %d calls, the wrong one %d", right.calls.Load(), wrong.calls.Load())
			}
		})
	}
}

// Behind a proxy of HTTP/2, the calls of one connection may go to different nodes.
func TestEveryCallIsChecked(t *testing.T) {
	wanted, self := Target{"d", "eu", "b", "lb:1"}, Target{Deployment: "d", Region: "eu", Node: "c"}
	nobody := func(string) string { return "" }
	if other, err := wanted.Receive(self, "/any", nobody); other != "another node" || err == nil {
		t.Errorf("%q, %v", other, err)
	}
	wanted.Node = ""
	if other, err := wanted.Receive(self, pingMethod, nobody); other != "" || !errors.Is(err, errWanted) {
		t.Errorf("through a load balancer: %q, %v", other, err)
	}
}

func FuzzWanted(f *testing.F) {
	f.Add("d/eu/b/host%3A1")
	f.Add("%zz/////")
	f.Fuzz(func(t *testing.T, said string) {
		first, _ := Wanted(map[string][]string{wantedKey: {said}})
		if again, _ := Wanted(map[string][]string{wantedKey: {first.encode()}}); again != first {
			t.Errorf("%#v reads back as %#v", first, again)
		}
	})
}
