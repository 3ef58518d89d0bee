package jobcmd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func newJobPause() *cobra.Command {
	return ofJobs.pauses(&cobra.Command{
		Short: "Stop reading a job's topics in every region",
		Long: "Stop reading a job's topics in every region, until job resume. Queries are still served, and closed windows are still\n" +
			"emitted. NAME means all generations of the job, and NAME-v2 one of them. Resume before Kafka deletes unread records:\n" +
			"the command shows when that is.",
		Example:           "  watershed job pause surge --endpoint 127.0.0.1:7401",
		ValidArgsFunction: cli.CompleteJobs,
	})
}

func newJobResume() *cobra.Command {
	return ofJobs.resumes(&cobra.Command{
		Short: "Resume a paused job, or set its rate limit",
		Long: "Resume reading from the job's current offsets, in every region. With --rate the job reads at most that many records\n" +
			"per second in each region; without it, there is no limit. You can also change the limit of a running job. NAME means\n" +
			"all generations of the job that have work left, and NAME-v2 one of them.",
		Example:           "  watershed job resume surge --rate 50000 --endpoint 127.0.0.1:7401",
		ValidArgsFunction: cli.CompleteJobs,
	})
}

func newPipePause() *cobra.Command {
	return ofPipes.pauses(&cobra.Command{
		Short: "Pause a pipe in every region, and keep its offsets",
		Long: "Stop reading a pipe's topic in every region, until pipe resume. Meanwhile, the windows of jobs that read its output\n" +
			"topic stay open.",
		Example:           "  watershed pipe pause scores --endpoint 127.0.0.1:7401",
		ValidArgsFunction: cli.CompleteNames((*client.Client).ListPipes),
	})
}

func newPipeResume() *cobra.Command {
	return ofPipes.resumes(&cobra.Command{
		Short: "Resume a paused pipe, or set its rate limit",
		Long: "Resume a pipe from its current offsets, in every region. With --rate it reads at most that many records per second in\n" +
			"each region; without it, there is no limit. You can also change the limit of a running pipe.",
		Example:           "  watershed pipe resume scores --rate 200 --endpoint 127.0.0.1:7401",
		ValidArgsFunction: cli.CompleteNames((*client.Client).ListPipes),
	})
}

// pauses makes cmd pause what its argument names.
func (k registered) pauses(cmd *cobra.Command) *cobra.Command {
	cmd.Use = "pause NAME"
	return k.setsRate(cmd, &watershedv1.SetRateRequest{Rate: new(int64)})
}

// resumes makes cmd resume what its argument names.
func (k registered) resumes(cmd *cobra.Command) *cobra.Command {
	in := &watershedv1.SetRateRequest{}
	rate := cmd.Flags().Int64("rate", 0, "read at most `N` records per second in each region (default no limit)")
	cmd.Use = "resume NAME"
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if !cmd.Flags().Changed("rate") {
			return nil
		}
		in.Rate = rate
		if *rate < 1 {
			return cli.Usagef("--rate %d: want at least 1", *rate)
		}
		return nil
	}
	return k.setsRate(cmd, in)
}

// rateJSON is the result of a pause or a resumption.
type rateJSON struct {
	named
	State    string   `json:"state"` // paused or running
	Rate     *int64   `json:"rate"`  // null without a limit
	Changed  bool     `json:"changed"`
	Missing  []string `json:"missing"` // regions that could not be reached and will learn of it
	Warnings []string `json:"warnings"`
}

func (k registered) setsRate(cmd *cobra.Command, in *watershedv1.SetRateRequest) *cobra.Command {
	cmd.Args = cli.ExactArgs(1)
	return cli.Calls(cmd, time.Minute, func(ctx context.Context, c *client.Client, f output.Format, args []string) error {
		in.Name = args[0]
		answer, err := c.SetRate(ctx, in)
		if err != nil {
			return fmt.Errorf("%s %s: %w", cmd.Name(), in.Name, err)
		}
		r := rateJSON{k.named(in.Name), "running", in.Rate, answer.GetChanged(), append([]string{}, answer.GetMissing()...),
			append([]string{}, answer.GetWarnings()...)}
		if in.Rate != nil && *in.Rate == 0 {
			r.State = "paused"
		}
		cli.WarnUnreplicated(cmd, in.Name, r.Missing)
		if f != output.Table {
			return output.Object(cmd.OutOrStdout(), f, r)
		}
		cli.Warn(cmd, in.Name, r.Warnings)
		t := output.NewTable(cmd.OutOrStdout(), strings.ToUpper(k.noun), "RESULT", "NOT YET IN")
		t.Add(in.Name, r.result(), cli.Listed(r.Missing))
		return t.Flush()
	})
}

func (r rateJSON) result() string {
	text := r.State
	if r.Rate != nil && *r.Rate > 0 {
		text += fmt.Sprintf(", at most %d %s a second", *r.Rate, cli.Plural(int(*r.Rate), "record"))
	}
	if !r.Changed {
		text += " (as before)"
	}
	return text
}
