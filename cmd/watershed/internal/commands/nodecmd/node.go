// Package nodecmd has `node`, which runs a node and changes a region's nodes, and `shard`, which rebuilds a node's replicas.
package nodecmd

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"strconv"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/cmd/watershed/internal/daemon"
	"github.com/watershed-db/watershed/cmd/watershed/internal/parts"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/node/backup"
)

// New returns `watershed node`.
func New(version string) *cobra.Command {
	var file daemon.NodeFile
	var rejoin, check bool
	cmd := &cobra.Command{
		Use:   "node --config FILE",
		Short: "Run one node of a region",
		Long: "Run one node of a region until SIGTERM or Ctrl-C. deploy/node.yaml describes every field of the configuration file. If\n" +
			"the file has errors, the command reports each with its line, and starts nothing. With --node all nodes of a region can\n" +
			"share one file. While it runs, the node reloads changes to `processors` and `peers.bulk_rate`, and accepts new `targets` and `invalid_ids`; other\n" +
			"changes need a restart.\n\n" +
			"With --check it starts no node. It tests the data directory, addresses, certificates, other nodes, Kafka, schema\n" +
			"registries, buckets, targets and processors, prints a line for each, and exits with 1 if one fails. Run that as the\n" +
			"node's user, with its environment. It does not affect a running node. It also fails if `residency` would stop a\n" +
			"running job.",
		Example: "  watershed node --config /etc/watershed/node.yaml\n" +
			"  watershed node --config /etc/watershed/node.yaml --check\n" +
			"  watershed node --config /etc/watershed/node.yaml --node watershed-0 --zone us-east-1a",
		Args: cli.ExactArgs(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if check {
				return checkNode(cmd, file)
			}
			return runNode(cmd.Context(), file, version, rejoin, cmd.ErrOrStderr())
		},
	}
	file.AddFlags(cmd)
	cmd.Flags().StringVar(&file.Zone, "zone", "", "this node's zone, instead of the one in the configuration file; the node reports it to its region")
	cli.AcceptEdition(cmd)
	cmd.Flags().BoolVar(&rejoin, "rejoin", false, "with join: auto and an empty data directory, rejoin even if the region has removed this node")
	cmd.Flags().BoolVar(&check, "check", false, "only check the configuration file and everything that it refers to")
	cmd.AddCommand(newNodeAdd(), newNodeDrain(), newNodeRemove())
	return cmd
}

// runNode runs a node until ctx ends.
func runNode(ctx context.Context, file daemon.NodeFile, version string, rejoin bool, stderr io.Writer) error {
	c, watched, err := file.Watch()
	if err != nil {
		return err
	}
	daemon.IgnoreSIGPIPE()
	daemon.SetPrivateUmask()
	logger := daemon.NewLogger(c.Node, c.Log, stderr)
	awaitNames(ctx, c.Listen, namedWithin, logger, net.DefaultResolver.LookupHost)
	if rejoin {
		if err := region.Rejoin(ctx, c, logger); err != nil {
			return err
		}
	}
	if ctx.Err() != nil {
		return nil // stopped before it was ready
	}
	defer runtime.KeepAlive(tuneGC(c))
	for {
		var removed *region.RemovedError
		switch err := openNode(ctx, c, watched, version, logger); {
		case errors.As(err, &removed) && c.Join == config.JoinAuto:
			if err := region.AwaitReturn(ctx, c, removed, version, logger); err != nil || ctx.Err() != nil {
				return err
			}
		case errors.Is(err, region.ErrOld) && ctx.Err() == nil:
			logger.Info("the node restarts: its folder is an old copy")
		default:
			return err
		}
	}
}

// openNode opens a node, and runs it until ctx ends.
func openNode(ctx context.Context, c config.Config, file *parts.File, version string, logger hclog.Logger) error {
	err := backup.Restore(ctx, c, logger)
	if errors.Is(err, backup.ErrNotEmpty) {
		logger.Info("ignoring checkpoints.restore: the node has data", "data", c.Data)
		err = nil
	}
	if errors.Is(err, backup.ErrNoRestore) {
		logger.Warn("ignoring checkpoints.restore", "reason", err)
		err = nil
	}
	if err != nil {
		return err
	}
	fatal := func(err error) { exitNow(logger, err) }
	if err := region.Convert(ctx, c, logger, fatal); ctx.Err() != nil {
		return nil // stopped before it was ready
	} else if err != nil {
		return err
	}
	p := parts.New(c, file, logger)
	defer p.Close()
	n, err := region.Open(region.Options{
		Config: c, Version: version, Parts: p.Parts(), Logger: logger, Cores: requestedCores(logger), Fatal: fatal,
	})
	if err != nil {
		return err
	}
	return n.Run(ctx)
}

// lastWords bounds the time for logging why a node ends: the log may be on the disk that hangs.
const lastWords = time.Second

// exitNow logs why the process ends, and ends it at once: its memory can't be trusted.
func exitNow(logger hclog.Logger, err error) {
	said := make(chan struct{})
	go func() {
		defer close(said)
		logger.Error("the node cannot go on", "error", err)
	}()
	clock.SleepUnless(said, lastWords)
	os.Exit(cli.StatusFailure)
}

// requestedCores returns the cores that the node's container requests, or 0 if nothing says so. A container without a CPU limit can use
// all cores of its machine, but only these are kept for it.
func requestedCores(logger hclog.Logger) int {
	text := os.Getenv("WATERSHED_CPU_REQUEST")
	cores, err := strconv.ParseUint(cmp.Or(text, "0"), 10, 16)
	if err != nil {
		logger.Warn("WATERSHED_CPU_REQUEST is ignored: set it to a whole number of cores, such as 2", "value", text)
		return 0
	}
	return int(cores)
}

// checkNode is `node --check`.
func checkNode(cmd *cobra.Command, file daemon.NodeFile) error {
	c, err := file.Read()
	if err != nil {
		return err
	}
	return daemon.PrintChecks(cmd, file.Name, parts.CheckNode(cmd.Context(), c))
}
