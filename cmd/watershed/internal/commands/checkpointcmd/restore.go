package checkpointcmd

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/cmd/watershed/internal/daemon"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/node/backup"
)

func newCheckpointRestore() *cobra.Command {
	var file daemon.NodeFile
	var replace bool
	var split int
	var from string
	cmd := &cobra.Command{
		Use:   "restore ID|NAME|latest --config FILE",
		Short: "Restore a stopped node from a checkpoint",
		Long: "Fetch a checkpoint or savepoint into the data directory of a stopped node, before its first start. Do so on every node\n" +
			"of the region, with the same checkpoint. The number of nodes and their names may differ from before. The region needs\n" +
			"a new member number in every region's configuration. A node whose configuration has checkpoints.restore does the same\n" +
			"at its first start. A node that has data is rejected, unless --replace moves the data aside.\n\n" +
			"With --split the deployment continues with more shards. Every region must be stopped and restored in this way. The\n" +
			"configuration file has the new number of shards and a new prefix in checkpoints.url, and --from names the old one.",
		Example: "  watershed checkpoint restore latest --config /etc/watershed/node.yaml\n" +
			"  watershed checkpoint restore grow --split 4 --from s3://checkpoints/prod --replace --config /etc/watershed/node.yaml",
		Args: cli.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := file.Read()
			if err != nil {
				return err
			}
			if c.Checkpoints.URL == "" {
				return fmt.Errorf("%s lacks checkpoints.url: set it to the location of the checkpoints to restore from", file.Name)
			}
			c.Checkpoints.Restore, c.Checkpoints.Split, c.Checkpoints.From = args[0], cmp.Or(split, c.Checkpoints.Split), cmp.Or(from, c.Checkpoints.From)
			return restore(cmd, c, replace)
		},
	}
	file.AddFlags(cmd)
	cmd.Flags().BoolVar(&replace, "replace", false, "move existing data aside")
	cmd.Flags().IntVar(&split, "split", 0, "divide each shard of the checkpoint into `N`, as checkpoints.split does")
	cmd.Flags().StringVar(&from, "from", "", "the `URL` of the checkpoints to split, as checkpoints.from")
	return cmd
}

func newCheckpointFollow() *cobra.Command {
	var file daemon.NodeFile
	cmd := &cobra.Command{
		Use:   "follow --config FILE",
		Short: "Keep the newest checkpoint on a standby node's disk",
		Long: "Keep the newest checkpoint of a region in the data directory of a stopped node, until interrupted. The node is a\n" +
			"standby for the region's nodes, however many these are and whatever their names. When the region is lost, stop this\n" +
			"command and run restore: nearly all of the checkpoint is already there. The configuration needs the region's name and\n" +
			"its next member number.",
		Example: "  watershed checkpoint follow --config /etc/watershed/standby.yaml",
		Args:    cli.ExactArgs(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := file.Read()
			if err != nil {
				return err
			}
			daemon.SetPrivateUmask()
			return backup.Follow(cmd.Context(), c, daemon.NewLogger(c.Node, c.Log, cmd.ErrOrStderr()), nil)
		},
	}
	file.AddFlags(cmd)
	return cmd
}

func restore(cmd *cobra.Command, c config.Config, replace bool) error {
	daemon.SetPrivateUmask()
	logger := daemon.NewLogger(c.Node, c.Log, cmd.ErrOrStderr())
	err := backup.Restore(cmd.Context(), c, logger)
	if replace && errors.Is(err, backup.ErrNotEmpty) {
		err = backup.Replace(cmd.Context(), c, logger)
	}
	if errors.Is(err, backup.ErrNotEmpty) {
		return fmt.Errorf("%w; give --replace to move the existing data aside and restore anyway", err)
	}
	return err
}
