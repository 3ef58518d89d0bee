package regioncmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
)

func newRegionAdd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "add REGION", Short: "Add a region that is already in the nodes' configuration files",
		Long: "Add a region to the deployment. It must be in the configuration files of all nodes first, with `added: true`\n" +
			"(docs/operations/regions.md). From then on windows wait for it, so start its nodes immediately. Adding a region that\n" +
			"is leaving cancels its removal.",
		Example: "  watershed region add ap-south --endpoint 127.0.0.1:7401",
		Args:    cli.ExactArgs(1),
	}
	cmd.Flags().Bool("wait", false, "has no effect: the command always waits until the addition is durable")
	cmd.Flags().Lookup("wait").Hidden = true
	return cli.Calls(cmd, 30*time.Second, func(ctx context.Context, c *client.Client, _ output.Format, args []string) error {
		if _, err := c.AddRegion(ctx, args[0]); err != nil {
			return fmt.Errorf("region add: %w", err)
		}
		return nil
	})
}
