package devcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/cmd/watershed/internal/demo"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
)

// errDemo says that the demo has found something wrong. The details are on standard output.
var errDemo = errors.New("the demo failed its checks (the report on standard output has the details)")

// NewDemo returns `watershed demo`.
func NewDemo() *cobra.Command {
	var o demo.Options
	var format cli.OutputFlags
	var keep bool
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Run two regions through crashes and network partitions, and verify their results",
		Long: "Run two regions with three nodes each and a witness in a temporary directory, with the traffic of a ride-hailing\n" +
			"service. The demo switches the shards over to the other region, kills a node, disconnects and reconnects the regions,\n" +
			"and kills the region that owns the shards. Then it compares every row of both regions with what was sent. The exit\n" +
			"status is 1 if anything was lost, counted twice or differs.\n\n" +
			"The demo prints the address of a console that shows all this. With --keep it stays up after its report, and the\n" +
			"console has buttons that cut the link between the regions, heal it, and flip the shards.",
		Example: "  watershed demo --duration 60s\n  watershed demo --output json\n  watershed demo --keep --duration 0",
		Args:    cli.ExactArgs(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if (o.Duration < demo.MinDuration || o.Duration > time.Hour) && (!keep || o.Duration != 0) {
				return cli.Usagef("--duration %s: want %s to 1h, or 0 with --keep", o.Duration, demo.MinDuration)
			}
			if o.Rate < 100 || o.Rate > 100_000 {
				return cli.Usagef("--rate %d: want 100 to 100000", o.Rate)
			}
			f, err := format.Format(cmd)
			if err != nil {
				return err
			}
			if keep {
				o.Keep = func(v *demo.Report) error { return printDemo(cmd.OutOrStdout(), f, v) }
			}
			return runDemo(cmd.Context(), o, f, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	f := cmd.Flags()
	f.DurationVar(&o.Duration, "duration", time.Minute, "how long the traffic runs before the check")
	f.BoolVar(&keep, "keep", false, "stay up after the report until Ctrl-C, for an hour at most; --duration 0 skips the drill")
	f.IntVar(&o.Rate, "rate", 1000, "events per second, across both regions")
	f.StringVar(&format.Output, "output", "", "table, json or jsonl (default: a table on a terminal, else jsonl)")
	return cmd
}

func runDemo(ctx context.Context, o demo.Options, format output.Format, stdout, stderr io.Writer) error {
	o.Progress, o.Terminal = stderr, output.IsTerminal(stderr)
	dropAccess()
	v, err := demo.Run(ctx, o)
	if v == nil || err != nil {
		return err
	}
	return printDemo(stdout, format, v)
}

// printDemo prints a report, and fails if it has a problem.
func printDemo(stdout io.Writer, format output.Format, v *demo.Report) (err error) {
	if format == output.Table {
		_, err = io.WriteString(stdout, v.Table())
	} else {
		err = output.Object(stdout, format, v)
	}
	if err != nil {
		return fmt.Errorf("print the report: %w", err)
	}
	if !v.OK {
		return fmt.Errorf("%w: %s", errDemo, v.Problems[0])
	}
	return nil
}

// dropAccess makes this process's clients use plain text: the access folder is for another deployment than the one that the
// command starts itself.
func dropAccess() { _ = os.Unsetenv(client.AccessVariable) }
