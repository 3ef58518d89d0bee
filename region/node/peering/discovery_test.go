package peering

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/raft/router"
)

// What can't be used of it, or is of a member that was restored since, is not.
func TestDamagedAddressFilesAreRefusedAndOldMembersIgnored(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if book, err := readAddresses(dir); err != nil || len(book.Regions) != 0 {
		t.Fatalf("no file: %v, %v", book, err)
	}
	for text, want := range map[string]string{
		`{"version": 2}`:                    "format 2, and this build supports up to 1",
		`{"version": 1`:                     "is damaged",
		`{}`:                                "is damaged",
		strings.Repeat(" ", maxAddresses+1): "exceeds the limit",
	} {
		if err := os.WriteFile(filepath.Join(dir, addressesFile), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := readAddresses(dir); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.20q: %v", text, err)
		}
	}
	c := config.Config{Data: dir, Region: "a", Shards: 1, Regions: []config.Region{{Name: "a", Member: 1}, {Name: "b", Member: 2, GRPC: []string{"b:0"}}}}
	text := `{"version": 1, "regions": [{"region": "b", "member": 1, "grpc": ["b:1"]}, {"region": "b", "member": 2, "grpc": ["b:2"]}]}`
	if err := os.WriteFile(filepath.Join(dir, addressesFile), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	guard, err := access.OfNode(c, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer guard.Close()
	p := New(Options{Config: c, Guard: guard, Logger: hclog.NewNullLogger()})
	defer p.Close()
	(&discoverer{Peers: p}).load()
	if got := p.Directory.Addresses(crdt.RegionID("b")); !slices.Contains(got, "b:2") || slices.Contains(got, "b:1") {
		t.Errorf("dials %v", got)
	}
}

type nodeOfB struct {
	peerv1.UnimplementedPeerServiceServer
}

func (nodeOfB) Nodes(context.Context, *peerv1.NodesRequest) (*peerv1.NodesResponse, error) {
	return &peerv1.NodesResponse{Region: "b"}, nil
}

// Otherwise one slow response would give each node of the region so much time that a short call never reached the second one.
func TestDiscoveryCorrectsTheRoundTripOfABusyNode(t *testing.T) {
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	peerv1.RegisterPeerServiceServer(server, nodeOfB{})
	go func() { _ = server.Serve(listener) }()
	defer server.Stop()
	address := listener.Addr().String()
	c := config.Config{Data: t.TempDir(), Region: "a", Shards: 1,
		Regions: []config.Region{{Name: "a", Member: 1}, {Name: "b", Member: 2, GRPC: []string{address}}}}
	guard, err := access.OfNode(c, nil)
	if err != nil {
		t.Fatal(err)
	}
	conns := router.NewConns()
	p := New(Options{Config: c, Conns: conns, Guard: guard, Logger: hclog.NewNullLogger()})
	p.id.Format = nil  // it has no shards
	p.id.Catalog = nil // there is no router, and no region was removed

	conns.RecordRoundTrip("b", time.Hour)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	var discovering sync.WaitGroup
	discovering.Go(func() { p.Discover(ctx, 10*time.Millisecond) })
	for conns.RoundTrip("b") == time.Hour && clock.Sleep(ctx, time.Millisecond) {
	}
	cancel()
	discovering.Wait()
	if got := conns.RoundTrip("b"); got <= 0 || got >= time.Hour {
		t.Errorf("the round trip is %v", got)
	}
	if _, err := p.Nodes(t.Context(), "c", address); err == nil || conns.RoundTrip("c") != 0 {
		t.Errorf("a node of b has given c a round trip of %v: %v", conns.RoundTrip("c"), err)
	}
	p.Close()
	guard.Close()
}
