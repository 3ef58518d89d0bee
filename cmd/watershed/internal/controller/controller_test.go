package controller

import (
	"bytes"
	"context"
	"errors"
	"net"
	"os"
	"testing"

	"google.golang.org/grpc"

	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/raft/router"
)

// node says what it holds, or fails if that is nil. It serves no other call.
type node struct {
	regionv1.UnimplementedShardServiceServer
	holds *regionv1.PlacementResponse
}

func (n node) Placement(_ context.Context, in *regionv1.PlacementRequest) (*regionv1.PlacementResponse, error) {
	if n.holds == nil || in.GetPermit() {
		return nil, errors.New("no answer")
	}
	return n.holds, nil
}

func startNode(t *testing.T, holds *regionv1.PlacementResponse) router.Node {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	regionv1.RegisterShardServiceServer(server, node{holds: holds})
	go func() { _ = server.Serve(l) }() // it fails when it is stopped
	t.Cleanup(server.Stop)
	return router.Node{GRPC: l.Addr().String()}
}

func TestARegionIsEmptyOnlyIfEveryNodeSaysSo(t *testing.T) {
	conns := router.NewConns()
	defer conns.Close()
	empty := startNode(t, &regionv1.PlacementResponse{Holds: true, Awaits: true})
	for tries := 1; countEmpty(t.Context(), conns, "shop", []router.Node{empty, empty}) != 2; tries++ { // a loaded machine may miss the deadline
		if tries == 20 {
			t.Fatal("empty nodes don't count as empty")
		}
	}
	for name, holds := range map[string]*regionv1.PlacementResponse{"fails": nil, "has data": {Holds: true}, "has a table": {Table: []byte{1}}} {
		if countEmpty(t.Context(), conns, "shop", []router.Node{startNode(t, holds)}) != 0 {
			t.Errorf("a node that %s counts as empty", name)
		}
	}
}

func TestTheRulesOfTheChartsExampleCanBeRead(t *testing.T) {
	src, err := os.ReadFile("../../../../deploy/helm/example.yaml")
	if err != nil {
		t.Fatal(err)
	}
	_, file, _ := bytes.Cut(src, []byte("\nconfig:\n"))
	if c, err := parseRules(file); err != nil || c.Deployment != "rides" || c.Region != "us-east" {
		t.Errorf("%+v, %v", c, err)
	}
}
