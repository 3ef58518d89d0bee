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

func newRegionFound() *cobra.Command {
	var without []string
	cmd := &cobra.Command{
		Use: "found", Short: "Bootstrap a new region whose nodes have join: auto",
		Long: "Bootstrap the region of the node that you connect to. Nodes with join: auto wait for this command, because an empty\n" +
			"disk could also mean that data was lost. The command waits until all nodes in the configuration and all other regions\n" +
			"respond. It is rejected if another region or the checkpoints show that the region has already existed under its member\n" +
			"number. If the region is already bootstrapped, nothing changes.",
		Example: "  watershed region found --endpoint 127.0.0.1:7401",
	}
	cmd.Flags().StringArrayVar(&without, "without", nil, "a region that need not respond, because it has never run; repeatable")
	return cli.Calls(cmd, 2*time.Minute, func(ctx context.Context, c *client.Client, f output.Format, _ []string) error {
		out, err := c.FoundRegion(ctx, without...)
		if err != nil {
			return fmt.Errorf("region found: %w", err)
		}
		if f != output.Table {
			return output.Object(cmd.OutOrStdout(), f, struct {
				Region  string `json:"region"`
				Already bool   `json:"already"`
			}{out.GetRegion(), out.GetAlready()})
		}
		said := "is founded"
		if out.GetAlready() {
			said = "was founded already: nothing has changed"
		}
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "region %s %s\n", output.Printable(out.GetRegion()), said)
		return err
	})
}
