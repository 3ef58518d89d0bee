package parts

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/jepsen/port"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/base/config"
)

// awaitingNode waits for its region to be bootstrapped.
type awaitingNode struct {
	regionv1.UnimplementedShardServiceServer
}

func (awaitingNode) Placement(context.Context, *regionv1.PlacementRequest) (*regionv1.PlacementResponse, error) {
	return &regionv1.PlacementResponse{Holds: true, Awaits: true}, nil
}

// nodeThatIs returns a node that is down, hung, failing or awaiting.
func nodeThatIs(t *testing.T, state string) config.Node {
	n := config.Node{GRPC: port.Address(port.For(t))}
	if state == "down" {
		return n
	}
	l, err := net.Listen("tcp", n.GRPC)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	if state == "hung" {
		return n
	}
	server := grpc.NewServer()
	if state == "awaiting" {
		regionv1.RegisterShardServiceServer(server, awaitingNode{})
	}
	go func() { _ = server.Serve(l) }() // it fails when it is stopped
	t.Cleanup(server.Stop)
	return n
}

func TestNewRulesFailTheCheckWhileNodesThatMayRunAreSilent(t *testing.T) {
	for _, x := range []struct {
		nodes, lakeIn string
		fails         bool
		says          string
	}{
		{"down down", "us", false, "no node of region eu is running"},
		{"down awaiting", "us", false, "not bootstrapped"},
		{"down hung", "us", true, "--skip-check"},
		{"awaiting failing", "us", true, "--skip-check"},
		{"down failing", "", false, "not known to change"}, // an older build may run with these rules
	} {
		t.Run(x.nodes, func(t *testing.T) {
			c := config.Config{
				Deployment: "shop", Region: "eu", Data: t.TempDir(), Residency: config.Residency{Topics: []string{"orders"}},
				Targets: config.Targets{"files": {{Name: "lake", Settings: map[string]string{"region": x.lakeIn}}}},
			}
			for state := range strings.FieldsSeq(x.nodes) {
				c.Nodes = append(c.Nodes, nodeThatIs(t, state))
			}
			guard, err := access.OfNode(c, nil)
			if err != nil {
				t.Fatal(err)
			}
			defer guard.Close()
			within := checkWithin
			if strings.Contains(x.nodes, "hung") {
				within = time.Second
			}
			ctx, cancel := context.WithTimeout(t.Context(), within)
			defer cancel()
			if got := (Outcome{Err: tryResidency(ctx, c, guard)}); got.Err == nil || got.Failed() != x.fails || !strings.Contains(got.Err.Error(), x.says) {
				t.Errorf("failed: %t, with %v", got.Failed(), got.Err)
			}
		})
	}
}
