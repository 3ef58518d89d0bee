package region

import (
	"context"
	"fmt"
	"net"
	"slices"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
)

// enter starts a node more, which the region does not know yet.
func (c *cluster) enter() (i int, n config.Node) {
	c.t.Helper()
	l := listeners(c.t)
	at := func(l net.Listener) string { return l.Addr().String() }
	i = len(c.nodes)
	n = config.Node{ID: fmt.Sprintf("n%d", i), Raft: at(l.Raft), GRPC: at(l.GRPC), HTTP: at(l.HTTP)}
	c.config.Nodes, c.nodes = append(c.config.Nodes, n), append(c.nodes, nil)
	c.config.Join = config.JoinYes
	c.start(i, l)
	return i, n
}

func (c *cluster) admit(at int, n config.Node) {
	c.t.Helper()
	until(c.t, "add "+n.ID, func(ctx context.Context) error {
		_, err := watershedv1.NewClusterServiceClient(c.conn(at)).AddNode(ctx, &watershedv1.AddNodeRequest{
			Id: n.ID, Raft: n.Raft, Grpc: n.GRPC, Http: n.HTTP,
		})
		return err
	})
}

// carried waits until every plan of the region is carried out, with so many active nodes.
func (c *cluster) carried(at, active int) *watershedv1.Region {
	c.t.Helper()
	var out *watershedv1.Region
	until(c.t, fmt.Sprintf("plans to be carried out, with %d nodes", active), func(ctx context.Context) error {
		t, err := watershedv1.NewClusterServiceClient(c.conn(at)).Topology(ctx, &watershedv1.TopologyRequest{})
		if err != nil {
			return err
		}
		out = t.Regions[0]
		n := 0
		for _, x := range out.Nodes {
			if x.State == "active" {
				n++
			}
		}
		if p := out.Placement; n != active || len(out.Nodes) != active || p.GetDone() != p.GetPlan() {
			return fmt.Errorf("%v", out)
		}
		return nil
	})
	return out
}

// One that the region has yet to tell of its jobs and tables does not say that there are none.
func TestANewNodeDoesNotClaimThatJobsOrTablesAreMissing(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 1)
	c.apply(0, toyJob)
	c.table(0, "name: visits\ntype: counter\n")
	i, n := c.enter()
	state := watershedv1.NewStateServiceClient(c.conn(i))
	value := &watershedv1.GetValueRequest{Table: "visits", Key: textOf("k")}
	if _, err := state.GetValue(t.Context(), value); status.Code(err) != codes.Unavailable {
		t.Errorf("a table: %v", err)
	}
	if _, err := state.Get(t.Context(), &watershedv1.GetRequest{Selection: &watershedv1.Selection{Job: "toy"}}); status.Code(err) != codes.Unavailable {
		t.Errorf("a job: %v", err)
	}
	c.admit(0, n)
	until(t, "an answer", func(ctx context.Context) error {
		_, err := state.GetValue(ctx, value)
		return err
	})
	value.Table = "other"
	if _, err := state.GetValue(t.Context(), value); status.Code(err) != codes.NotFound {
		t.Errorf("a table that there is none of: %v", err)
	}
}

// The groups' own configurations have a node at the address that it was added with.
func TestANewNodeGetsTheAddressOfOneThatHasMoved(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 1)
	c.carried(0, 3)
	c.stop(1)
	old, l := c.config.Nodes[1], listeners(t)
	c.config.Nodes = slices.Clone(c.config.Nodes)
	c.config.Nodes[1] = config.Node{ID: old.ID, Raft: l.Raft.Addr().String(), GRPC: l.GRPC.Addr().String(), HTTP: l.HTTP.Addr().String()}
	c.admit(0, c.config.Nodes[1])
	c.start(1, l)
	old.ID = "n3"
	c.config.Nodes, c.nodes, c.config.Join = append(c.config.Nodes, old), append(c.nodes, nil), config.JoinYes
	c.start(3, Listeners{})
	c.admit(0, old)
	c.carried(0, 4)
}
