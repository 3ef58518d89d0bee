// Package checkpointcmd has `checkpoint` and `savepoint`, which back up a region's state and restore it.
package checkpointcmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// New returns `watershed checkpoint`.
func New() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:   "checkpoint",
		Short: "Create, list and restore a region's checkpoints (backups)",
		Long: "A checkpoint is a backup of a region's state in an object store. The region creates one every few seconds if its\n" +
			"nodes' configuration has checkpoints.url. Each is consistent across all shards, and after a restore, jobs continue\n" +
			"from the offsets in it.",
		Example: "  watershed checkpoint list --endpoint 127.0.0.1:7401\n" +
			"  watershed checkpoint restore latest --config /etc/watershed/node.yaml",
	}, newCheckpointNow(), newCheckpointList(), newCheckpointRestore(), newCheckpointFollow())
}

// NewSavepoint returns `watershed savepoint`.
func NewSavepoint() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:     "savepoint",
		Short:   "Create and delete savepoints: named checkpoints that never expire",
		Example: "  watershed savepoint create before-upgrade --endpoint 127.0.0.1:7401",
	}, newSavepointCreate(), newSavepointList(), newSavepointDelete())
}

// checkpointWithin is how long a checkpoint may take by default.
const checkpointWithin = 10 * time.Minute

func newCheckpointNow() *cobra.Command {
	return makesCheckpoint(&cobra.Command{
		Use:     "now",
		Short:   "Create a checkpoint and wait until it is complete",
		Long:    "Create a checkpoint of the current state of every shard, and wait until all of it is in the object store.",
		Example: "  watershed checkpoint now --endpoint 127.0.0.1:7401",
	})
}

func newSavepointCreate() *cobra.Command {
	return makesCheckpoint(&cobra.Command{
		Use:   "create NAME",
		Short: "Create a named checkpoint that is kept until you delete it",
		Long: "Create a named checkpoint of the current state of every shard, and wait until all of it is in the object store.\n" +
			"Retention does not remove it.",
		Example: "  watershed savepoint create before-upgrade --endpoint 127.0.0.1:7401",
		Args:    cli.ExactArgs(1),
	})
}

// makesCheckpoint makes cmd make a checkpoint, which is a savepoint if an argument names it.
func makesCheckpoint(cmd *cobra.Command) *cobra.Command {
	return cli.Calls(cmd, checkpointWithin, func(ctx context.Context, c *client.Client, f output.Format, args []string) error {
		made, err := c.Checkpoint(ctx, strings.Join(args, ""))
		if err != nil {
			return fmt.Errorf("checkpoint: %w", err)
		}
		return printCheckpoints(cmd.OutOrStdout(), f, []*watershedv1.Checkpoint{made})
	})
}

func newCheckpointList() *cobra.Command {
	return listCheckpoints("List checkpoints and savepoints, the newest checkpoint last", "checkpoint",
		func(*watershedv1.Checkpoint) bool { return false })
}

func newSavepointList() *cobra.Command {
	return listCheckpoints("List savepoints by name", "savepoint",
		func(c *watershedv1.Checkpoint) bool { return c.GetSavepoint() == "" })
}

func listCheckpoints(short, parent string, omit func(*watershedv1.Checkpoint) bool) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "list",
		Short:   short,
		Long:    short + ", from the object store of the region that you connect to.",
		Example: "  watershed " + parent + " list --endpoint 127.0.0.1:7401",
	}
	return cli.Calls(cmd, time.Minute, func(ctx context.Context, c *client.Client, f output.Format, _ []string) error {
		answer, err := c.Checkpoints(ctx)
		if err != nil {
			return fmt.Errorf("checkpoints: %w", err)
		}
		cli.Warn(cmd, answer.GetPlace(), answer.GetProblems())
		return printCheckpoints(cmd.OutOrStdout(), f, slices.DeleteFunc(answer.GetCheckpoints(), omit))
	})
}

func newSavepointDelete() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "delete NAME",
		Short:   "Delete a savepoint",
		Long:    "Delete a savepoint. Objects that nothing else needs are removed from the object store some hours later.",
		Example: "  watershed savepoint delete before-upgrade --endpoint 127.0.0.1:7401",
		Args:    cli.ExactArgs(1),
	}
	return cli.Calls(cmd, time.Minute, func(ctx context.Context, c *client.Client, _ output.Format, args []string) error {
		if err := c.DeleteSavepoint(ctx, args[0]); err != nil {
			return fmt.Errorf("savepoint: %w", err)
		}
		return nil
	})
}

type checkpointJSON struct {
	ID        uint64   `json:"id"`
	Savepoint string   `json:"savepoint,omitempty"`
	Region    string   `json:"region"`
	Member    uint32   `json:"member"`
	Time      string   `json:"time"`
	Bytes     int64    `json:"bytes"`
	Indexes   []uint64 `json:"applied_indexes"` // by shard
}

func printCheckpoints(w io.Writer, f output.Format, checkpoints []*watershedv1.Checkpoint) error {
	var list []checkpointJSON
	for _, c := range checkpoints {
		at := time.UnixMilli(c.GetTimeMs()).UTC().Format(time.RFC3339Nano)
		list = append(list, checkpointJSON{c.GetId(), c.GetSavepoint(), c.GetRegion(), c.GetMember(), at, c.GetBytes(), c.GetIndexes()})
	}
	return output.List(w, f, list, []string{"ID", "SAVEPOINT", "REGION", "MEMBER", "TIME", "BYTES"}, func(c checkpointJSON) []any {
		return []any{c.ID, c.Savepoint, c.Region, c.Member, c.Time, c.Bytes}
	})
}
