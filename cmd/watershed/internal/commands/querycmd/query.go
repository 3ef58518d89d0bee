// Package querycmd has the commands that read the rows of a deployment: `query`, `watch` and `sql`.
package querycmd

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/rowquery"
	"github.com/watershed-db/watershed/proto/client"
)

// New returns `watershed query`.
func New() *cobra.Command {
	var o cli.Connection
	var q rowquery.Query
	cmd := &cobra.Command{
		Use:   "query JOB",
		Short: "Print the rows of a job",
		Long: "Print the current rows of a job from all shards, ordered by window end, window start and key. Open windows are\n" +
			"included unless --closed is given. If the result is incomplete, the command reports that, and the exit status is 1.\n" +
			"With --output json, the output also shows what the rows reflect: offsets and watermark by shard. On a terminal and in\n" +
			"CSV, the rows of --top are in the order of their ranks. In CSV, null is an empty field, and a string that a\n" +
			"spreadsheet would treat as a formula begins with an apostrophe. JOB follows the job's timeline, in the columns of the\n" +
			"generation that serves it now. JOB-v2 reads one generation. With --complete-to, the query first waits until it has\n" +
			"every record before that time that the regions' topics had when it began, and each partition has passed that time or\n" +
			"is idle. After --timeout it reports what it was waiting for. The rows of a downstream stage reflect only the closed\n" +
			"windows of the stage before it, so --complete-to is rejected for them.",
		Example: "  watershed query surge --endpoint 127.0.0.1:7401 --closed\n" +
			"  watershed query surge --key cell=dr5reg --from 2026-01-01T00:00:00Z --to 2026-01-02T00:00:00Z\n" +
			"  watershed query surge --top 3 --by requests --from 1h\n" +
			"  watershed query surge --complete-to 2026-01-02T00:00:00Z --regions us-east --timeout 1m\n" +
			"  watershed query best-countries --stage totals\n" +
			"  watershed query surge --limit 1000 --output csv",
		Args:              cli.ExactArgs(1),
		ValidArgsFunction: cli.CompleteJobs,
		RunE: func(cmd *cobra.Command, args []string) error {
			request, err := q.Request(args[0], time.Now())
			if err != nil {
				return err
			}
			return o.With(cmd, func(ctx context.Context, c *client.Client, f output.Format) error {
				if !cmd.Flags().Changed("rank") {
					q.Rank = q.Top > 0 && (f == output.CSV || f == output.Table && output.IsTerminal(cmd.OutOrStdout()))
				}
				printed, err := q.Print(ctx, c, request, f, cmd.OutOrStdout())
				if err != nil {
					return fmt.Errorf("query %s: %w", args[0], err)
				}
				if f == output.Table {
					footer(cmd.ErrOrStderr(), printed)
				}
				return nil
			})
		},
	}
	q.Flags(cmd.Flags())
	cmd.Flags().Bool("strict", true, "a query of a row that exceeds a limit always fails")
	cmd.Flags().Lookup("strict").Hidden = true
	o.CSV = true
	o.AddFlags(cmd, 10*time.Second, "how long to wait for the first result")
	return cmd
}

// footer says what a table reflects, unless that is obvious.
func footer(stderr io.Writer, printed rowquery.Printed) {
	if printed.More {
		fmt.Fprintf(stderr, "the first %d rows; there are more\n", printed.Rows)
		return
	}
	r := output.NewReflects(printed.Shards)
	watermark := "no watermark yet: `watershed explain` shows why"
	if r.Watermark != nil {
		watermark = "watermark " + *r.Watermark
	}
	fmt.Fprintf(stderr, "%d rows, %s", printed.Rows, watermark)
	var stale int64
	for _, s := range r.Shards {
		stale = max(stale, s.Staleness)
	}
	if stale > 0 {
		fmt.Fprintf(stderr, ", up to %s old", time.Duration(stale)*time.Millisecond)
	}
	if len(r.Missing) > 0 {
		fmt.Fprintf(stderr, ", cut off from %s", strings.Join(r.Missing, ", "))
	}
	fmt.Fprintln(stderr)
	if len(r.Timeline) > 0 {
		fmt.Fprintln(stderr, "from "+strings.Join(lists.Map(r.Timeline, output.SegmentReflects.String), ", then "))
	}
}
