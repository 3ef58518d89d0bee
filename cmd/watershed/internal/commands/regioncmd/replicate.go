package regioncmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// replicateEvery is how often `region replicate --wait` asks for the progress.
const replicateEvery = 200 * time.Millisecond

func newRegionReplicate() *cobra.Command {
	var o cli.Connection
	var wait bool
	cmd := &cobra.Command{
		Use: "replicate REPLICAS", Short: "Raise a region's replication factor to three or five",
		Long: "Raise the number of replicas of each shard in the region of the node that you connect to, to 3 or 5. The region needs\n" +
			"as many active nodes. It keeps serving while the replicas are copied, and copying continues if this command exits. The\n" +
			"number can't be lowered.",
		Example: "  watershed region replicate 3 --wait --endpoint 10.0.1.1:7401",
		Args:    cli.ExactArgs(1),
	}
	cmd.Flags().BoolVar(&wait, "wait", false, "wait for enough nodes, and then until all shards have their replicas; print the progress")
	o.Calls(cmd, 10*time.Minute, func(ctx context.Context, c *client.Client, f output.Format, args []string) error {
		n, err := strconv.ParseUint(args[0], 10, 32)
		if err != nil || !slices.Contains([]uint64{1, 3, 5}, n) {
			return cli.Usagef("region replicate: REPLICAS is %q; want 3 or 5", args[0])
		}
		ctx, cancel := context.WithTimeout(ctx, o.Timeout)
		defer cancel()
		g := &growth{cmd: cmd, client: c, want: uint32(n), waits: wait}
		if err := g.run(ctx); err != nil {
			return fmt.Errorf("region replicate: %w", err)
		}
		if f != output.Table {
			p := g.region.GetPlacement()
			return output.Object(cmd.OutOrStdout(), f, replicationJSON{g.region.GetName(), g.want, len(g.region.GetShards()), g.replicated(), p.GetPlan(), p.GetDone()})
		}
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "region %s: %s\n", output.Printable(g.region.GetName()), g.progress())
		return err
	})
	cmd.Flags().Lookup("timeout").Usage += " and to wait"
	return cmd
}

type replicationJSON struct {
	Region      string `json:"region"`
	Replication uint32 `json:"replication"`
	Shards      int    `json:"shards"`
	Replicated  int    `json:"replicated"`
	Plan        uint64 `json:"plan"`
	Done        uint64 `json:"done"`
}

// growth takes a region to more replicas.
type growth struct {
	cmd    *cobra.Command
	client *client.Client
	want   uint32
	waits  bool
	region *watershedv1.Region // as last seen
}

func (g *growth) run(ctx context.Context) error {
	if err := g.await(ctx, g.lacksNodes); err != nil {
		return err
	}
	if g.region.GetPlacement().GetReplication() != g.want {
		if _, err := g.client.Replicate(ctx, g.region.GetName(), g.want); err != nil {
			return err
		}
	}
	err := g.await(ctx, func() string {
		if p := g.region.GetPlacement(); p.GetReplication() >= g.want && p.GetDone() == p.GetPlan() {
			return ""
		}
		return g.progress()
	})
	if err != nil {
		return fmt.Errorf("%w; this command has stopped waiting, but the region continues to add replicas in the background", err)
	}
	return nil
}

// await looks at the region. With --wait it does so until pending returns "", and prints each change of what it returns.
func (g *growth) await(ctx context.Context, pending func() string) error {
	for said := ""; ; {
		t, err := g.client.Topology(ctx)
		if err != nil && said != "" {
			return fmt.Errorf("%s: %w", said, err)
		} else if err != nil {
			return err
		}
		name := cmp.Or(g.region.GetName(), t.GetRegion()) // it stays with the region that has answered first
		g.region, _ = lists.Find(t.GetRegions(), func(r *watershedv1.Region) bool { return r.GetName() == name })
		now := pending()
		if now == "" || !g.waits {
			return nil
		}
		for _, n := range g.region.GetNodes() {
			if !n.GetUp() {
				now += ", node " + n.GetId() + " does not answer"
			}
		}
		if now != said {
			said = now
			fmt.Fprintf(g.cmd.ErrOrStderr(), "watershed: %s\n", output.Printable(said))
		}
		if !clock.Sleep(ctx, replicateEvery) {
			return fmt.Errorf("%s: %w", said, ctx.Err())
		}
	}
}

func (g *growth) lacksNodes() string {
	active := lists.Count(g.region.GetNodes(), func(n *watershedv1.Node) bool { return n.GetState() == "active" })
	if active >= int(g.want) {
		return ""
	}
	return fmt.Sprintf("waiting for nodes: %d of %d are active", active, g.want)
}

// replicated counts the shards that have all their voters.
func (g *growth) replicated() int {
	return lists.Count(g.region.GetShards(), func(s *watershedv1.Shard) bool { return len(s.GetVoters()) >= int(g.want) })
}

func (g *growth) progress() string {
	return fmt.Sprintf("%d of %d shards have %d replicas", g.replicated(), len(g.region.GetShards()), g.want)
}
