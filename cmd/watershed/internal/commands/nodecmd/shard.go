package nodecmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
)

// NewShard returns `watershed shard`.
func NewShard() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:     "shard",
		Short:   "Rebuild a node's damaged replicas",
		Example: "  watershed shard rebuild --node eu-1 --endpoint 127.0.0.1:7401",
	}, newShardRebuild())
}

func newShardRebuild() *cobra.Command {
	var o cli.Connection
	var node string
	var shards []uint
	var whole bool
	cmd := &cobra.Command{
		Use:   "rebuild",
		Short: "Drop a node's damaged replicas and copy them again from their leaders",
		Long: "Drop a node's replicas of shards that it found damaged, and copy them again from the shards' leaders.\n" +
			"`watershed topology` lists damaged replicas. The command ends when the new ones have caught up. The other nodes\n" +
			"keep serving meanwhile. If another node's disk is bad too, rebuild one node after the other: a shard needs a\n" +
			"majority of intact replicas.",
		Example: "  watershed shard rebuild --endpoint 127.0.0.1:7401\n" +
			"  watershed shard rebuild --node eu-2 --shard 3 --endpoint 127.0.0.1:7401",
		Args:              cli.ExactArgs(0),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if whole && len(shards) == 0 {
				return cli.Usagef("--whole needs --shard: it also drops replicas that are not known to be damaged")
			}
			list := lists.Map(shards, func(s uint) uint32 { return uint32(s) })
			return o.With(cmd, func(ctx context.Context, c *client.Client, f output.Format) error {
				rebuilt, err := c.Rebuild(ctx, node, list, whole)
				if err != nil {
					return fmt.Errorf("shard rebuild: %w", err)
				}
				if f != output.Table {
					return output.Object(cmd.OutOrStdout(), f, struct {
						Rebuilt []uint32 `json:"rebuilt"`
					}{append([]uint32{}, rebuilt...)})
				}
				if len(rebuilt) == 0 {
					fmt.Fprintln(cmd.OutOrStdout(), "nothing is damaged")
				}
				for _, s := range rebuilt {
					fmt.Fprintf(cmd.OutOrStdout(), "shard %d is rebuilt\n", s)
				}
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&node, "node", "", "the node whose replicas to rebuild (default: the one that you connect to)")
	cmd.Flags().UintSliceVar(&shards, "shard", nil, "the shards to rebuild; none means all that are damaged")
	cmd.Flags().BoolVar(&whole, "whole", false, "also rebuild replicas that are not known to be damaged")
	o.AddFlags(cmd, 10*time.Minute, "how long to try")
	return cmd
}
