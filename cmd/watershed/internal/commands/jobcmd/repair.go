package jobcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/processor/jobview"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func newJobRepair() *cobra.Command {
	var in watershedv1.RepairRequest
	cmd := &cobra.Command{
		Use:   "repair NAME",
		Short: "Compare a job's sinks with its rows, and write what differs",
		Long: "Read each sink back while the job runs, and write the rows that are missing or different. Rows of the job that only the sink\n" +
			"has are retracted; nobody else's rows are touched. A sink that can't be read gets all rows again. Sinks repair themselves\n" +
			"after a takeover, a restore or lost commits, so use this when somebody has changed a target by hand.\n" +
			"The exit status is 1 if a repair has to wait for a region or fails, as it does when a sink has taken no rows for 30 s.\n" +
			"With --dry-run it is also 1 if anything differs, or if no sink could be read.",
		Example: "  watershed job repair surge --dry-run\n" +
			"  watershed job repair surge --sink postgres\n" +
			"  watershed job repair surge --without us-east",
		Args:              cli.ExactArgs(1),
		ValidArgsFunction: cli.CompleteJobs,
	}
	f := cmd.Flags()
	f.BoolVar(&in.DryRun, "dry-run", false, "only compare")
	f.StringSliceVar(&in.Without, "without", nil, "a lost region, whose topic counts as empty: its rows are emitted again")
	f.StringVar(&in.Sink, "sink", "", "only this sink, as the output names it, or those of this kind")
	cli.Calls(cmd, 30*time.Second, func(ctx context.Context, c *client.Client, f output.Format, args []string) error {
		in.Name = args[0]
		last := time.Now()
		answer, err := c.Repair(ctx, &in, func(m *watershedv1.RepairResponse) {
			if time.Since(last) >= cli.ProgressEvery {
				last = time.Now()
				_ = output.Text(cmd.ErrOrStderr(), jobview.RepairLines(jobview.NewRepairs(m.GetSinks()))...) // it is only progress
			}
		})
		if err != nil {
			return fmt.Errorf("repair %s: %w", in.Name, err)
		}
		out := &repairJSON{in.Name, in.DryRun, jobview.NewRepairs(answer.GetSinks()), append([]string{}, answer.GetUnchecked()...)}
		return cmp.Or(out.print(cmd.OutOrStdout(), f), out.verdict())
	})
	cmd.Flags().Lookup("timeout").Usage = "how long to wait for the repair to begin"
	return cmd
}

// repairJSON is the output of `job repair`.
type repairJSON struct {
	Job       string           `json:"job"`
	DryRun    bool             `json:"dry_run"`
	Sinks     []jobview.Repair `json:"sinks"`
	Unchecked []string         `json:"not_compared"`
}

func (r *repairJSON) print(w io.Writer, f output.Format) error {
	if f != output.Table {
		return output.Object(w, f, r)
	}
	var lines []string
	for _, sink := range r.Sinks {
		lines = append(lines, sink.Line())
		for _, example := range sink.Examples {
			lines = append(lines, "  "+output.Printable(example))
		}
	}
	for _, what := range r.Unchecked {
		lines = append(lines, "not compared: "+output.Printable(what))
	}
	return output.Text(w, lines...)
}

// verdict fails unless every sink that can be read is now known to equal the job.
func (r *repairJSON) verdict() error {
	var differences uint64
	compared := false
	for _, sink := range r.Sinks {
		switch sink.State {
		case "failed":
			return errors.New(sink.Line())
		case "waiting":
			return fmt.Errorf("a sink was not fully compared with the job's results: can't read %s. Retry when the sink is reachable. If a region is permanently lost, add --without REGION to leave that region out", output.Printable(sink.Detail))
		}
		differences += sink.Differences()
		compared = compared || sink.State == "done"
	}
	switch {
	case len(r.Unchecked) > 0:
		return fmt.Errorf("the comparison is incomplete: %s", output.Printable(r.Unchecked[0]))
	case r.DryRun && differences > 0:
		return fmt.Errorf("the sinks differ from the job in %d %s; `watershed job repair %s` corrects them", differences, cli.Plural(int(differences), "row"), r.Job)
	case r.DryRun && !compared:
		return errors.New("nothing was compared: --dry-run must read a sink to check its rows, and none of the job's sinks can be read back. It needs a Kafka, Pulsar, PostgreSQL, MySQL, Valkey or files sink that Watershed is allowed to read")
	}
	return nil
}
