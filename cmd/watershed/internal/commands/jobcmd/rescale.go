package jobcmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/processor/jobview"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/replays"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// rescaleJSON is the result of job rescale.
type rescaleJSON struct {
	Job        string           `json:"job"`
	Changed    bool             `json:"changed"`
	DryRun     bool             `json:"dry_run,omitempty"`
	StateBytes uint64           `json:"state_bytes,omitempty"`
	Rescale    *jobview.Rescale `json:"rescale"` // null if there was nothing to do
}

func newJobRescale() *cobra.Command {
	in := &watershedv1.RescaleRequest{}
	cmd := &cobra.Command{
		Use:   "rescale NAME",
		Short: "Move a running job to another number of shards",
		Long: "Change a job's parallelism in every region while it runs. A multiple of the current parallelism gets a copy of the\n" +
			"state, and needs no history in Kafka. Any other number replays the topics, and is refused if they lack records that the\n" +
			"state needs. Queries continue, and results pause briefly at the switch. The nodes do the work, so it goes on if you\n" +
			"interrupt the command. Run the command again to follow it.",
		Example:           "  watershed job rescale surge --parallelism 8 --endpoint 127.0.0.1:7401",
		Args:              cli.ExactArgs(1),
		ValidArgsFunction: cli.CompleteJobs,
	}
	flags := cmd.Flags()
	flags.Uint32Var(&in.Parallelism, "parallelism", 0, "run the job on `N` shards")
	flags.BoolVar(&in.Cancel, "cancel", false, "give up a rescale that has not switched yet")
	flags.BoolVar(&in.DryRun, "dry-run", false, "make all checks, and change nothing")
	detach := flags.Bool("detach", false, "return as soon as the rescale has begun")
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if in.Cancel == (in.Parallelism > 0) {
			return cli.Usagef("job rescale needs either --parallelism N, with N of 1 or more, or --cancel")
		}
		return nil
	}
	return cli.Calls(cmd, time.Minute, func(ctx context.Context, c *client.Client, f output.Format, args []string) error {
		in.Name = args[0]
		result, err := rescaleJob(ctx, cmd, c, in, *detach)
		if err != nil {
			return fmt.Errorf("rescale %s: %w", in.Name, err)
		}
		if f != output.Table {
			return output.Object(cmd.OutOrStdout(), f, result)
		}
		_, err = fmt.Fprintln(cmd.OutOrStdout(), output.Printable(result.Job+": "+result.text(in)))
		return err
	})
}

func rescaleJob(ctx context.Context, cmd *cobra.Command, c *client.Client, in *watershedv1.RescaleRequest, detach bool) (rescaleJSON, error) {
	out, err := c.RescaleJob(ctx, in)
	if err != nil {
		return rescaleJSON{}, err
	}
	l, r := out.GetLineage(), out.GetLineage().GetRescale()
	switch underway := r != nil && r.GetPhase() != "done" && r.GetPhase() != "cancelled"; {
	case !out.GetChanged() && (in.Cancel || !underway):
		r = nil
	case underway && !detach && !in.DryRun:
		r, err = replays.Follower{Show: c.ShowJobBriefly, Tell: func(line string) { cli.Tell(cmd, line) }}.AwaitRescale(ctx, l)
	}
	return rescaleJSON{l.GetJob(), out.GetChanged(), in.DryRun, out.GetStateBytes(), jobview.NewRescale(r)}, err
}

func (r rescaleJSON) text(in *watershedv1.RescaleRequest) string {
	switch {
	case r.Rescale == nil && in.Cancel:
		return "there is no rescale that can be cancelled"
	case r.Rescale == nil:
		return fmt.Sprintf("its parallelism is already %d", in.Parallelism)
	case r.DryRun && in.Cancel:
		return "would cancel the rescale"
	case r.DryRun && r.Changed:
		return fmt.Sprintf("would go from parallelism %d to %d by %s; its state has about %d MiB", r.Rescale.From, r.Rescale.To, r.Rescale.Phase, r.StateBytes>>20)
	}
	return r.Rescale.String()
}
