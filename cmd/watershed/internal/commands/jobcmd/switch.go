package jobcmd

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/replays"
	"github.com/watershed-db/watershed/processor/rowquery"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// switchOptions holds the flags of all commands that switch a job.
type switchOptions struct {
	at      string
	keep    time.Duration
	without []string
	drop    []string
	force   bool
}

// switchFlags adds them to a command.
func switchFlags(cmd *cobra.Command) *switchOptions {
	o := &switchOptions{}
	cmd.Flags().StringVar(&o.at, "at", "next", "windows that end after this `TIME` switch: next, earliest, RFC 3339, or how long ago, such as 2h; "+
		"a time in the past corrects the sinks")
	cmd.Flags().DurationVar(&o.keep, "keep", time.Hour, "the minimum time that the replaced generation keeps running")
	cmd.Flags().StringSliceVar(&o.without, "without", nil, "don't wait for this unreachable `REGION`; what it emits meanwhile is corrected when it returns")
	cmd.Flags().BoolVar(&o.force, "force", false, "switch even if rows near the boundary are then missed or duplicated, or other views keep the old definition")
	cmd.Flags().StringSliceVar(&o.drop, "drop-history", nil, "accept that the new generation lacks records of this `REGION`, because it is lost or removed, or its partitions were sealed")
	return o
}

// request returns the request for a switch of a job to a generation, or a usage error.
func (o *switchOptions) request(name, to string) (in *watershedv1.SwitchRequest, err error) {
	if o.keep < 0 {
		return nil, cli.Usagef("--keep %s: want 0s or more", o.keep)
	}
	in = &watershedv1.SwitchRequest{Name: name, To: to, KeepMs: new(o.keep.Milliseconds()), Without: o.without, Force: o.force, DropHistory: o.drop}
	switch o.at {
	case "next":
	case "earliest":
		in.AfterMs = new(int64(math.MinInt64))
	default:
		in.AfterMs, err = rowquery.Time("at", o.at, time.Now())
		if in.AfterMs == nil {
			return nil, cli.Usagef("--at %q: want next, earliest, a time such as 2026-01-31T12:00:00Z, or how long ago, such as 2h", o.at)
		}
	}
	return in, err
}

func newJobSwitch() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "switch NAME",
		Short: "Switch a job to another generation, in every region and sink",
		Long: "Switch the windows that end after a boundary to a replay that has caught up, and print the boundary. The default\n" +
			"boundary is the last window that any region has closed, so no row is lost or duplicated. A boundary in the past is a\n" +
			"correction: sinks receive the new rows, and retractions of the rows that only the old generation has. The old\n" +
			"generation keeps running for --keep, is then paused, and is deleted when its windows have passed retention. --undo\n" +
			"switches back at the same boundary, and waits until the old generation has caught up. The command is idempotent. If it\n" +
			"is interrupted, the regions complete or abort the switch automatically.\n\n" +
			"A job that only filters, projects or unites its input switches at an offset of each partition instead.",
		Example: "  watershed job switch fares --to fares-v2\n" +
			"  watershed job switch fares --to fares-v2 --at earliest\n" +
			"  watershed job switch fares --undo",
		Args:              cli.ExactArgs(1),
		ValidArgsFunction: cli.CompleteJobs,
	}
	to := cmd.Flags().String("to", "", "the `GENERATION` that takes over, such as NAME-v2")
	undo := cmd.Flags().Bool("undo", false, "revert the last switch")
	o := switchFlags(cmd)
	var in *watershedv1.SwitchRequest
	cmd.PreRunE = func(cmd *cobra.Command, args []string) (err error) {
		switch {
		case *undo == (*to != ""):
			return cli.Usagef("%s needs either --to GENERATION or --undo", cmd.CommandPath())
		case *undo && cmd.Flags().Changed("at"):
			return cli.Usagef("--undo switches back at the boundary of the last switch; for another one use --to with --at")
		}
		if in, err = o.request(args[0], *to); err == nil {
			in.Undo = *undo
		}
		return err
	}
	return cli.Calls(cmd, time.Minute, func(ctx context.Context, c *client.Client, f output.Format, _ []string) error {
		r, err := switchJob(ctx, cmd, c, in, in.GetUndo())
		if err != nil {
			return err
		}
		return r.print(cmd, f)
	})
}

// switchResult is the result of a switch.
type switchResult struct {
	Job        string   `json:"job"`
	To         string   `json:"to"`
	After      *string  `json:"after"`               // null if the generation has all windows
	ByOffset   bool     `json:"by_offset,omitempty"` // it also has the later records of earlier windows
	Changed    bool     `json:"changed"`
	Correction bool     `json:"correction"`
	Missing    []string `json:"missing"` // regions that could not be reached and will learn of it
	Warnings   []string `json:"warnings"`
}

// switchJob switches a job. If patient, it waits for a generation that lags.
func switchJob(ctx context.Context, cmd *cobra.Command, c *client.Client, in *watershedv1.SwitchRequest, patient bool) (switchResult, error) {
	send := c.SwitchJob
	if patient {
		send = func(ctx context.Context, in *watershedv1.SwitchRequest) (*watershedv1.SwitchResponse, error) {
			return replays.Switch(ctx, c, in, func(line string) { cli.Tell(cmd, line) })
		}
	}
	answer, err := send(ctx, in)
	if err != nil {
		return switchResult{}, fmt.Errorf("switch %s: %w", in.GetName(), err)
	}
	cli.WarnUnreplicated(cmd, in.GetName(), answer.GetMissing())
	r := switchResult{Job: in.GetName(), After: output.TimeOrNull(answer.GetAfterMs()), Changed: answer.GetChanged(), Correction: answer.GetCorrection(),
		Missing: append([]string{}, answer.GetMissing()...), Warnings: append([]string{}, answer.GetWarnings()...), ByOffset: answer.GetByOffset()}
	if timeline := answer.GetLineage().GetTimeline(); len(timeline) > 0 {
		r.To = timeline[len(timeline)-1].GetGeneration()
	}
	return r, nil
}

func (r switchResult) print(cmd *cobra.Command, f output.Format) error {
	if f != output.Table {
		return output.Object(cmd.OutOrStdout(), f, r)
	}
	cli.Warn(cmd, r.Job, r.Warnings)
	result, windows := "unchanged", "all"
	switch {
	case r.Correction:
		result = "corrected"
	case r.Changed:
		result = "switched"
	}
	if r.After != nil {
		windows = "after " + *r.After
	}
	if r.ByOffset {
		windows = "by offset"
	}
	t := output.NewTable(cmd.OutOrStdout(), "JOB", "RESULT", "TO", "WINDOWS", "NOT YET IN")
	t.Add(r.Job, result, r.To, windows, cli.Listed(r.Missing))
	return t.Flush()
}
