package querycmd

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/rowquery"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// NewWatch returns `watershed watch`.
func NewWatch() *cobra.Command {
	var o cli.Connection
	var filter rowquery.Watch
	cmd := &cobra.Command{
		Use:   "watch JOB",
		Short: "Stream the changes to a job's rows, until interrupted",
		Long: "Print all rows of a job, and then each row as it changes, until interrupted. So the last row of each window and key is\n" +
			"that of a query. A line on standard error says when all are printed. If a row changes quickly, not every change is\n" +
			"printed. If the output is read too slowly, the watch fails.\n\n" +
			"A printed row is retracted when it is deleted or has expired, when `having` hides it, or when its session grows or\n" +
			"merges. If the node fails, another endpoint takes over. Then, and when the job switches to another generation, the\n" +
			"watch prints all rows again, and retracts those that have vanished.\n\n" +
			"With --snapshot=false, it begins with the next change, and remembers no rows. So after an interruption it can't\n" +
			"retract those that have vanished meanwhile.",
		Example: "  watershed watch surge --endpoint 127.0.0.1:7401\n" +
			"  watershed watch surge --key cell=dr5reg --output jsonl\n" +
			"  watershed watch surge --snapshot=false",
		Args:              cli.ExactArgs(1),
		ValidArgsFunction: cli.CompleteJobs,
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := filter.Selection(args[0])
			if err != nil {
				return err
			}
			err = o.With(cmd, func(ctx context.Context, c *client.Client, f output.Format) error {
				return watch(ctx, cmd, c, s, filter.Snapshot, f)
			})
			if err != nil && cmd.Context().Err() != nil {
				return nil // a watch normally ends by being interrupted
			}
			return err
		},
	}
	filter.Flags(cmd.Flags())
	o.AddFlags(cmd, 10*time.Second, "how long to wait for the watch to begin")
	return cmd
}

// begin begins a watch that reports on stderr what happens to it.
func begin(ctx context.Context, stderr io.Writer, c *client.Client, s *watershedv1.Selection, snapshot bool) (*client.Watch, error) {
	if !snapshot {
		return c.Watch(ctx, s, func(reason error) {
			fmt.Fprintf(stderr, "watershed: the watch was cut, retractions may be missing: %s\n", cli.OneLine(reason))
		})
	}
	told := false
	return c.Subscribe(ctx, s, client.SubscribeOptions{
		Cut: func(reason error) {
			told = false
			fmt.Fprintf(stderr, "watershed: the watch was cut, and will print all rows again: %s\n", cli.OneLine(reason))
		},
		Synced: func() {
			if !told {
				fmt.Fprintln(stderr, "watershed: all rows are printed, and changes follow")
			}
			told = true
		},
	})
}

func watch(ctx context.Context, cmd *cobra.Command, c *client.Client, s *watershedv1.Selection, snapshot bool, f output.Format) error {
	if f == output.JSON {
		return cli.Usagef("watch runs until it is interrupted, so it can't print a single JSON value: use --output table or jsonl")
	}
	watched, err := begin(ctx, cmd.ErrOrStderr(), c, s, snapshot)
	if err != nil {
		return fmt.Errorf("watch %s: %w", s.GetJob(), err)
	}
	defer watched.Close()
	p := output.NewRowPrinter(cmd.OutOrStdout(), f, watched.Columns(), false)
	if err := p.Flush(); err != nil {
		return err
	}
	for columns := watched.Columns(); watched.Next(); columns = watched.Columns() {
		if now := watched.Columns(); now != columns && !proto.Equal(now, columns) { // the job has switched
			p = output.NewRowPrinter(cmd.OutOrStdout(), f, now, false)
		}
		if err := p.Add(watched.Row(), 0); err != nil {
			return err
		}
		if watched.More() {
			continue
		}
		if err := p.Flush(); err != nil {
			return err
		}
	}
	return fmt.Errorf("watch %s: %w", s.GetJob(), watched.Err())
}
