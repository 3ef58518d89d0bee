package regioncmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
)

func newRegionAdd() *cobra.Command {
	var wait bool
	cmd := &cobra.Command{
		Use: "add REGION", Short: "Add a region that is already in the nodes' configuration files",
		Long: "Add a region to the deployment. It must be in the configuration files of all nodes first, with `added: true`\n" +
			"(docs/operations/regions.md). From then on windows wait for it, so start its nodes immediately. Adding a region that\n" +
			"is leaving cancels its removal.",
		Example: "  watershed region add ap-south --endpoint 127.0.0.1:7401",
		Args:    cli.ExactArgs(1),
	}
	cmd.Flags().BoolVar(&wait, "wait", false, "has no effect once the newest format is in force; see docs/upgrade.md")
	return cli.Calls(cmd, 30*time.Second, func(ctx context.Context, c *client.Client, _ output.Format, args []string) error {
		return addRegion(ctx, cmd, c.AddRegion, args[0], wait)
	})
}

// addRegion calls add. Before format.Catalog a failover can undo the addition, and it warns of that. With wait it repeats the call
// instead, which also restores an addition that was undone.
func addRegion(ctx context.Context, cmd *cobra.Command, add func(context.Context, string) ([]string, error), region string, wait bool) error {
	missing, err := add(ctx, region)
	if err != nil {
		return fmt.Errorf("region add: %w", err)
	}
	for len(missing) > 0 {
		risk := fmt.Sprintf("the addition of %s is not durable yet: it is not confirmed by %s, so a takeover of the catalog may undo it. "+
			"Run `watershed region add %[1]s --wait` before you send records or writes to %[1]s", region, cli.Listed(missing))
		if !wait {
			cli.Warn(cmd, "region add", []string{risk})
			return nil
		}
		if !clock.Sleep(ctx, time.Second) {
			return fmt.Errorf("region add: %s", risk)
		}
		if missing, err = add(ctx, region); err != nil {
			return fmt.Errorf("region add: %s. The last attempt failed: %w", risk, err)
		}
	}
	return nil
}
