package regioncmd

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
)

// awayJSON is the output of `region away`.
type awayJSON struct {
	Region string   `json:"region"`
	Jobs   []string `json:"jobs"`            // that wait for it no longer
	Folds  []string `json:"folds"`           // that still do
	Shards []uint32 `json:"shards"`          // that it still owns
	Force  string   `json:"force,omitempty"` // the command that takes them over
}

func newRegionAway() *cobra.Command {
	cmd := &cobra.Command{
		Use: "away REGION", Short: "Emit partial results without a region that is down, stalled or lagging",
		Long: "Let the jobs that wait for a region emit partial windows, with complete: false, whether or not that region responds.\n" +
			"The windows are emitted again when they are complete. Folds keep waiting. Connect to any region that is up: it needs\n" +
			"no quorum, and informs the others. This removes nothing, and ends automatically once the region's partitions have\n" +
			"caught up or are idle. If the region's records still arrive, the command takes 6 s, and excludes from the watermark\n" +
			"the partitions whose event time lags by over 3 s. If no region could take over the region's shards, the command prints\n" +
			"the `owner force` command that their sinks need.",
		Example: "  watershed region away us-east --endpoint 10.2.1.1:7401",
		Args:    cli.ExactArgs(1),
	}
	return cli.Calls(cmd, time.Minute, func(ctx context.Context, c *client.Client, f output.Format, args []string) error {
		answer, err := c.RegionAway(ctx, args[0])
		if err != nil {
			return fmt.Errorf("region away: %w", err)
		}
		a := awayJSON{
			Region: args[0], Jobs: append([]string{}, answer.GetJobs()...), Folds: append([]string{}, answer.GetFolds()...),
			Shards: append([]uint32{}, answer.GetShards()...),
		}
		if len(a.Shards) > 0 {
			a.Force = "watershed owner force --to " + answer.GetFrom() + " --all"
		}
		if f != output.Table {
			return output.Object(cmd.OutOrStdout(), f, a)
		}
		return output.Text(cmd.OutOrStdout(), a.lines()...)
	})
}

func (a awayJSON) lines() []string {
	lines := slices.Concat(
		[]string{a.Region + " is away until its sources have caught up or are idle"},
		cli.LineOfNames("jobs that now continue without it", a.Jobs),
		cli.LineOfNames("folds that keep waiting", a.Folds),
	)
	if n := len(a.Shards); n > 0 {
		owns := fmt.Sprintf("it still owns %d %s, and no majority has taken over.", n, cli.Plural(n, "shard"))
		lines = append(lines, owns+" If it is really down, jobs with `from: owner` also need:", "  "+a.Force)
	}
	return lines
}
