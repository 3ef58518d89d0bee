package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
)

func newRegionFound() *cobra.Command {
	var without []string
	cmd := &cobra.Command{
		Use: "found", Short: "Found a new region whose nodes have join: auto",
		Long: "Found the region of the node that answers. Nodes with join: auto wait for this, since empty disks may also be lost\n" +
			"ones. The command waits until all nodes in the configuration answer, and all other regions. It is refused if another\n" +
			"region or the checkpoints show that the region has existed under its member number. If the region is founded already,\n" +
			"nothing changes.",
		Example: "  watershed region found --endpoint 127.0.0.1:7401",
	}
	cmd.Flags().StringArrayVar(&without, "without", nil, "a region that need not answer, because it has never run; repeatable")
	return calls(cmd, 2*time.Minute, func(ctx context.Context, c *client.Client, f output.Format, _ []string) error {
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
