// Package regioncmd has `region`, which checks and changes a deployment's regions, and `topology`, which shows them with their
// nodes and shards.
package regioncmd

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
)

// New returns `watershed region`.
func New() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:   "region",
		Short: "Bootstrap, list, add, remove and resync regions",
		Example: "  watershed region list --endpoint 127.0.0.1:7401\n" +
			"  watershed region remove eu-west --endpoint 127.0.0.1:7401",
	}, newRegionFound(), newRegionList(), newRegionReady(), newRegionAdd(), newRegionCheck(), newRegionAway(), newRegionRemove(), newRegionResync(),
		newRegionReplicate())
}

// membershipJSON is a region in the output of `region list`.
type membershipJSON struct {
	Name      string `json:"name"`
	Member    uint32 `json:"member"`
	Stage     string `json:"stage"` // member, leaving, or added: in the configuration files, but not admitted yet
	Witness   bool   `json:"witness"`
	Reachable bool   `json:"reachable"`
	Nodes     int    `json:"nodes"`
}

func newRegionList() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Short: "List the regions of the deployment", Example: "  watershed region list --endpoint 127.0.0.1:7401",
	}
	return cli.Calls(cmd, 10*time.Second, func(ctx context.Context, c *client.Client, f output.Format, _ []string) error {
		t, err := c.Topology(ctx)
		if err != nil {
			return fmt.Errorf("region list: %w", err)
		}
		list := []membershipJSON{}
		for _, r := range t.GetRegions() {
			list = append(list, membershipJSON{r.GetName(), r.GetMember(), r.GetStage(), r.GetWitness(), r.GetReachable(), len(r.GetNodes())})
		}
		return printRegions(cmd.OutOrStdout(), f, list)
	})
}

func printRegions(w io.Writer, f output.Format, list []membershipJSON) error {
	if f == output.JSON {
		return output.Object(w, f, map[string]any{"regions": list})
	}
	return output.List(w, f, list, []string{"REGION", "MEMBER", "STAGE", "HOLDS DATA", "REACHABLE", "NODES"}, func(r membershipJSON) []any {
		return []any{r.Name, r.Member, r.Stage, !r.Witness, r.Reachable, r.Nodes}
	})
}

// printMissing lists regions that have not heard of a change yet.
func printMissing(w io.Writer, missing []string) error {
	if len(missing) == 0 {
		return nil
	}
	_, err := fmt.Fprintf(w, "watershed: %s will learn of it later; until then, a takeover of the catalog may undo it\n", strings.Join(missing, ", "))
	return err
}

func newRegionCheck() *cobra.Command {
	cmd := &cobra.Command{
		Use: "check REGION", Short: "Show what would be lost if a region were removed",
		Long: "Print a line for each thing that only this region has, or may have. The exit status is 0 if there are none, and\n" +
			"1 otherwise.",
		Example: "  watershed region check eu-west --endpoint 127.0.0.1:7401",
		Args:    cli.ExactArgs(1),
	}
	return cli.Calls(cmd, 10*time.Second, func(ctx context.Context, c *client.Client, f output.Format, args []string) error {
		out, err := c.CheckRemoval(ctx, args[0])
		if err != nil {
			return fmt.Errorf("region check: %w", err)
		}
		if err := printLost(cmd, f, args[0], out.GetLost(), out.GetUnreplayable()); err != nil {
			return err
		}
		if len(out.GetLost()) > 0 {
			return fmt.Errorf("region check: removing region %s would lose the data listed above, because no other region has that data; nothing was changed", args[0])
		}
		return nil
	})
}

func printLost(cmd *cobra.Command, f output.Format, region string, lost, unreplayable []string) error {
	w := cmd.OutOrStdout()
	if f != output.Table {
		return output.Object(w, f, struct {
			Region       string   `json:"region"`
			Lost         []string `json:"lost"`
			Unreplayable []string `json:"unreplayable,omitempty"`
		}{region, append([]string{}, lost...), unreplayable})
	}
	if len(unreplayable) > 0 {
		cli.Tell(cmd, fmt.Sprintf("these jobs keep records of %s: %s. Without that region, a change of a job's first stage keeps them only "+
			"while a mirror's copy has them all", region, cli.Listed(unreplayable)))
	}
	return output.Text(w, lost...)
}

func newRegionRemove() *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use: "remove REGION", Short: "Remove a region permanently, without losing data",
		Long: "Remove a region permanently. It stops accepting records and writes, the other regions fetch everything that it has,\n" +
			"and then it leaves the deployment: nothing waits for it any more, and its nodes are rejected. If something would be\n" +
			"lost, the command is rejected and the region stays. With --force the command removes the region anyway, and prints\n" +
			"what is lost.",
		Example: "  watershed region remove eu-west --endpoint 127.0.0.1:7401",
		Args:    cli.ExactArgs(1),
	}
	cmd.Flags().BoolVar(&force, "force", false, "remove the region even if data that only it has is lost")
	return cli.Calls(cmd, time.Minute, func(ctx context.Context, c *client.Client, f output.Format, args []string) error {
		out, err := c.RemoveRegion(ctx, args[0], force)
		if err != nil {
			return fmt.Errorf("region remove: %w", err)
		}
		if err := printMissing(cmd.ErrOrStderr(), out.GetMissing()); err != nil {
			return err
		}
		return printLost(cmd, f, args[0], out.GetLost(), out.GetUnreplayable())
	})
}
