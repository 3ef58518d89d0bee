package nodecmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// nodeAdmin holds the flags of the commands that change a region's nodes.
type nodeAdmin struct {
	cli.Connection
	wait bool
}

// nodeChange is a call that changes a region's nodes.
type nodeChange func(c *client.Client, ctx context.Context, id string) (*watershedv1.NodeResponse, error)

func (a *nodeAdmin) command(use, short, long, until string, change nodeChange) *cobra.Command {
	cmd := &cobra.Command{Use: use + " ID", Short: short, Long: long, Args: cli.ExactArgs(1)}
	cmd.Flags().BoolVar(&a.wait, "wait", false, "wait until the change is complete, at most for --timeout")
	a.Calls(cmd, 30*time.Second, func(ctx context.Context, c *client.Client, f output.Format, args []string) error {
		answer, err := change(c, ctx, args[0])
		if err == nil && a.wait {
			answer, err = a.await(ctx, cmd, c, args[0], answer.GetPlacement().GetPlan(), until)
		}
		if err != nil {
			return fmt.Errorf("node %s: %w", use, err)
		}
		return printNode(cmd, f, answer)
	})
	cmd.Flags().Lookup("timeout").Usage += " and to wait"
	return cmd
}

// await polls until a node is in the state until and everything up to plan is carried out.
func (a *nodeAdmin) await(ctx context.Context, cmd *cobra.Command, c *client.Client, id string, plan uint64, until string) (
	*watershedv1.NodeResponse, error,
) {
	waiting, cancel := context.WithTimeout(ctx, a.Timeout)
	defer cancel()
	said := fmt.Sprintf("plan %d is written down", plan)
	tell := func(what string) { fmt.Fprintf(cmd.ErrOrStderr(), "watershed: %s\n", output.Printable(what)) }
	for {
		t, err := c.Topology(waiting)
		if err != nil && waiting.Err() == nil {
			return nil, fmt.Errorf("the membership change continues in the background (last status: %s), but no node is reachable to report its progress: %w", said, err)
		}
		out := nodeOf(t, id)
		state, p := out.GetNode().GetState(), out.GetPlacement()
		if err == nil && state == until && p.GetDone() >= max(plan, p.GetPlan()) {
			return out, nil
		}
		if now := progressOf(t, out); err == nil && now != said && (state != removed || until == removed) { // if not, the node that answers has yet to hear of it
			said = now
			tell(now)
		}
		select {
		case <-ctx.Done():
			tell("the region goes on without this command: " + said)
			return nil, ctx.Err()
		case <-waiting.Done():
			return nil, fmt.Errorf("the change to node %s did not complete within %s: %s; the change continues in the background", id, a.Timeout, said)
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// progressOf describes the progress of a node's change, and lists nodes of its region that are down: plans that need them wait.
func progressOf(t *watershedv1.TopologyResponse, n *watershedv1.NodeResponse) string {
	p := n.GetPlacement()
	said := fmt.Sprintf("node %s is %s, plan %d of %d is done", n.GetNode().GetId(), n.GetNode().GetState(), p.GetDone(), p.GetPlan())
	for _, r := range t.GetRegions() {
		for _, x := range r.GetNodes() {
			if r.GetName() == t.GetRegion() && !x.GetUp() {
				said += fmt.Sprintf(", node %s does not answer", x.GetId())
			}
		}
	}
	return said
}

// removed is the state of a node that no longer exists.
const removed = "removed"

// nodeOf finds a node in the region of the node that answered. A node that no longer exists is removed.
func nodeOf(t *watershedv1.TopologyResponse, id string) *watershedv1.NodeResponse {
	out := &watershedv1.NodeResponse{Node: &watershedv1.Node{Id: id, State: removed}}
	for _, r := range t.GetRegions() {
		if r.GetName() != t.GetRegion() {
			continue
		}
		out.Placement = r.GetPlacement()
		for _, n := range r.GetNodes() {
			if n.GetId() == id {
				out.Node = n
			}
		}
	}
	return out
}

type nodeResultJSON struct {
	Node  string `json:"node"`
	State string `json:"state"`
	Plan  uint64 `json:"plan"`
	Done  uint64 `json:"done"`
}

func printNode(cmd *cobra.Command, f output.Format, n *watershedv1.NodeResponse) error {
	x := nodeResultJSON{n.GetNode().GetId(), n.GetNode().GetState(), n.GetPlacement().GetPlan(), n.GetPlacement().GetDone()}
	if f != output.Table {
		return output.Object(cmd.OutOrStdout(), f, x)
	}
	_, err := fmt.Fprintf(cmd.OutOrStdout(), "node %s: %s (plan %d, carried out up to %d)\n", output.Printable(x.Node),
		output.Printable(x.State), x.Plan, x.Done)
	return err
}

func newNodeAdd() *cobra.Command {
	n := &watershedv1.AddNodeRequest{}
	cmd := new(nodeAdmin).command("add", "Add a new or removed node to a region, or change its addresses or zone",
		"Add a node to the region of the node that you connect to. The new node needs join: true in its configuration. It joins\n"+
			"once it is running and has caught up, and then gets its share of replicas.\n\n"+
			"For a node that the region already knows, flags that you omit keep their values. A drained or removed node becomes\n"+
			"active again. Zone and weight can change at any time; addresses only while the node does not respond at the old ones.", "active",
		func(c *client.Client, ctx context.Context, id string) (*watershedv1.NodeResponse, error) {
			n.Id = id
			return c.AddNode(ctx, n)
		})
	cmd.Example = "  watershed node add n4 --raft 10.0.1.4:7400 --grpc 10.0.1.4:7401 --http 10.0.1.4:7402 --zone rack-4 --endpoint 10.0.1.1:7401\n" +
		"  watershed node add n2 --zone rack-7 --endpoint 10.0.1.1:7401"
	for _, x := range [...]struct {
		to         *string
		name, what string
	}{{&n.Raft, "raft", "Raft port"}, {&n.Grpc, "grpc", "gRPC port"}, {&n.Http, "http", "HTTP port"}} {
		cmd.Flags().StringVar(x.to, x.name, "", "HOST:PORT of the node's "+x.what+", as the others reach it; required for a new node")
	}
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error { // the addresses come all together, or not at all
		if n.Raft+n.Grpc+n.Http == "" {
			return nil
		}
		return errors.Join(cmd.MarkFlagRequired("raft"), cmd.MarkFlagRequired("grpc"), cmd.MarkFlagRequired("http"))
	}
	cmd.Flags().StringVar(&n.Zone, "zone", "", "the node's failure domain, such as a rack or an availability zone (default: the node is its own zone)")
	cmd.Flags().Uint32Var(&n.Weight, "weight", 0, "the node's share of replicas and leaders (default 1 for a new node)")
	return cmd
}

func newNodeDrain() *cobra.Command {
	cmd := new(nodeAdmin).command("drain", "Move a node's replicas to other nodes",
		"Move all replicas of a node to the other nodes of its region. The command is rejected if too few nodes remain.\n"+
			"`node add` gives the node replicas again.", "draining", (*client.Client).DrainNode)
	cmd.Example = "  watershed node drain n1 --wait --timeout 10m --endpoint 10.0.1.2:7401"
	return cmd
}

func newNodeRemove() *cobra.Command {
	cmd := new(nodeAdmin).command("remove", "Drain a node and remove it from its region",
		"Drain a node, which need not be running, and then remove it from its region. From then on its id is rejected, unless\n"+
			"you add it again with `node add`. The command fails if a shard would have no quorum without the node, and lists those\n"+
			"shards.", removed, (*client.Client).RemoveNode)
	cmd.Example = "  watershed node remove n1 --wait --timeout 10m --endpoint 10.0.1.2:7401"
	return cmd
}
