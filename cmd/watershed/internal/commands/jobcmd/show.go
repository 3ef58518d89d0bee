package jobcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/jobview"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func newJobList() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the jobs",
		Long: "List the jobs by name, with their progress in the region that you connect to. The state shows a pause, a rate limit or\n" +
			"a replay. BUSY is the number of CPU cores that a job has used there in the last minute, SIZE is the size of its state,\n" +
			"and BACKPRESSURE is the share of that minute that it spent waiting for its shards or sinks. BUSY and SIZE include\n" +
			"a replay and replaced generations, and the column OF WHICH then shows their parts.",
		Example: "  watershed job list --endpoint 127.0.0.1:7401",
	}
	return cli.Calls(cmd, 10*time.Second, func(ctx context.Context, c *client.Client, f output.Format, _ []string) error {
		jobs, err := c.ListAllJobs(ctx)
		if err != nil {
			return fmt.Errorf("list jobs: %w", err)
		}
		costs := askCosts(ctx, cmd, c, "")
		list := lists.Map(jobs, func(j *watershedv1.Job) listedJob {
			view := jobview.NewJob(j)
			return listedJob{view, view.TotalCost(costs)}
		})
		if f == output.Table {
			return jobTable(cmd, list)
		}
		return output.Objects(cmd.OutOrStdout(), f, list)
	})
}

type listedJob struct {
	jobview.Job
	Cost *jobview.JobCost `json:"cost,omitempty"`
}

// askCosts returns what a job costs, or all for "". A command does without the costs that it can't get, and says so.
func askCosts(ctx context.Context, cmd *cobra.Command, c *client.Client, job string) map[string]*jobview.JobCost {
	ctx, cancel := context.WithTimeout(ctx, cli.AskWithin)
	defer cancel()
	answer, err := c.Costs(ctx, job)
	if err != nil {
		cli.Warn(cmd, "costs", []string{"they are not known: " + err.Error()})
	}
	if unknown := answer.GetUnknown(); len(unknown) > 0 {
		cli.Warn(cmd, "costs", []string{"some nodes are left out. " + strings.Join(unknown, " ")})
	}
	return jobview.NewCosts(answer)
}

func jobTable(cmd *cobra.Command, list []listedJob) error {
	header := []string{"JOB", "STATE", "SOURCES", "STOPPED", "BEHIND", "GENERATION"}
	if slices.ContainsFunc(list, func(j listedJob) bool { return j.Cost != nil }) {
		header = append(header, jobview.CostHeader...)
	}
	if slices.ContainsFunc(list, func(j listedJob) bool { return j.Cost != nil && len(j.Cost.Others) > 0 }) {
		header = append(header, "OF WHICH")
	}
	t := output.NewTable(cmd.OutOrStdout(), header...)
	for _, j := range list {
		stopped := lists.Count(j.Sources, func(s jobview.Source) bool { return s.Stopped != "" })
		cells := make([]any, len(header))
		n := copy(cells, []any{j.Name, j.StateText(), len(j.Sources), stopped, j.Behind(), j.Generation})
		if j.Cost != nil {
			copy(cells[n:], append(j.Cost.Cells(), j.Cost.OthersText()))
		}
		t.Add(cells...)
		cli.Warn(cmd, j.Name, j.AllWarnings())
	}
	return t.Flush()
}

// showWidth is the width of `job show` without --wide.
const showWidth = 100

func newJobShow() *cobra.Command {
	var o cli.Connection
	var wide bool
	cmd := &cobra.Command{
		Use:   "show NAME",
		Short: "Show a job: its sources, counts, shards and file",
		Long: "Show a job as the region that you connect to sees it: its position in each partition, the record counts by outcome,\n" +
			"what each stage costs, the state of each shard and stage, and its SQL. With --output json or jsonl, also its job file.\n" +
			"If it was replayed, also its generations, how far each is behind, and which serves which windows. NAME-v2 shows the\n" +
			"sources and shards of that generation.\n\n" +
			"The table fits 100 columns: it wraps long lines, and names the columns that it omits. Scripts should read JSON.",
		Example:           "  watershed job show surge --endpoint 127.0.0.1:7401\n  watershed job show surge --wide | less -S",
		Args:              cli.ExactArgs(1),
		ValidArgsFunction: cli.CompleteJobs,
		PreRun: func(*cobra.Command, []string) {
			if wide && o.Output == "" {
				o.Output = string(output.Table)
			}
		},
	}
	cmd.Flags().BoolVar(&wide, "wide", false, "print all columns of the table, and don't wrap lines")
	return o.Calls(cmd, 10*time.Second, func(ctx context.Context, c *client.Client, f output.Format, args []string) error {
		show := c.ShowJob
		if f == output.Table {
			show = c.ShowJobBriefly
		}
		answer, err := show(ctx, args[0])
		if err != nil {
			return fmt.Errorf("show %s: %w", args[0], err)
		}
		j := jobview.NewShown(answer)
		addProgress(ctx, c, &j.Job, answer.GetJob())
		j.Cost = askCosts(ctx, cmd, c, j.Name)[j.Name]
		if f != output.Table {
			return output.Object(cmd.OutOrStdout(), f, j)
		}
		cli.Warn(cmd, j.Name, j.AllWarnings())
		p := &output.Page{Width: showWidth}
		if wide {
			p.Width = 0
		}
		addShown(p, j, jobview.NewOpenWindows(answer), answer.GetShards())
		if err := p.Print(cmd.OutOrStdout()); err != nil {
			return err
		}
		return printSQL(cmd, j.SQL)
	})
}

// printSQL prints what a job's author wrote, if that is SQL. No line is wrapped, since messages name them by their numbers.
func printSQL(cmd *cobra.Command, text string) error {
	if text == "" {
		return nil
	}
	text = strings.ReplaceAll(strings.TrimRight(text, "\n"), "\t", "    ")
	for line := range strings.SplitSeq("\n"+text, "\n") {
		if line != "" {
			line = output.Printable(line)
		}
		if _, err := fmt.Fprintln(cmd.OutOrStdout(), line); err != nil {
			return err
		}
	}
	return nil
}

func addShown(p *output.Page, j jobview.Shown, open jobview.OpenWindows, states []*watershedv1.ShardState) {
	p.Text(fmt.Sprintf("job %s is %s, generation %s, watermark %s", output.Printable(j.Name), output.Printable(j.State),
		j.Generation, *cmp.Or(j.Watermark, new("none"))))
	if placement := j.Placement(); placement != "" {
		p.Text(placement)
	}
	if j.Autoscale != nil {
		p.Text(j.Autoscale.Line())
	}
	if j.Stored != nil {
		p.Text("stored by an earlier release with " + output.Printable(strings.Join(j.Stored, ", ")))
	}
	p.Text(jobview.StallLines(j.Stalls)...)
	p.Text(jobview.RepairLines(j.Repairs)...)
	p.Text(lists.Map(j.Additions, jobview.Addition.Line)...)
	addLineage(p, j.Lineage)
	if lines := j.DependencyLines(); lines != nil {
		p.Gap()
		p.Text(lines...)
	}
	p.Gap()
	addSources(p, j.Sources)
	p.Gap()
	p.Text(j.Balance())
	p.Text(lists.Map(j.LeftOut, jobview.LeftOut.Line)...)
	p.Gap()
	p.Text(open.Lines()...)
	p.Gap()
	jobview.AddCost(p, j.Cost)
	if j.FoldState != nil {
		addFoldShards(p, states)
		return
	}
	addStages(p, j.Stages)
	p.Table([]string{"SHARD", "APPLIED", "WATERMARK", "HORIZON", "CUT OFF FROM"}, lists.Map(states, func(s *watershedv1.ShardState) []any {
		return []any{s.GetShard(), s.GetAppliedIndex(), output.Time(s.GetWatermarkMs()), output.Time(s.GetHorizonMs()), strings.Join(s.GetMissing(), ", ")}
	}))
}

// addSources adds the table of sources. On a narrow page, it is followed by the reasons why some are stopped, and by the
// counts of skipped records, whose columns may not fit.
func addSources(p *output.Page, sources []jobview.Source) {
	var rows [][]any
	var reasons []string
	for _, s := range sources {
		state := s.State()
		if s.Stopped != "" && p.Width > 0 {
			state, reasons = "stopped", append(reasons, s.Name()+" is "+state)
		} else if s.Troubled && !s.Paused && p.Width > 0 {
			reasons = append(reasons, s.Name()+" is "+state)
			state = "waiting"
		}
		if skipped := skippedCounts(s); len(skipped) > 0 && p.Width > 0 {
			reasons = append(reasons, "skipped in "+s.Name()+": "+strings.Join(skipped, ", "))
		}
		rows = append(rows, []any{s.Name(), s.Offset, s.Behind, s.Watermark, s.Counted, s.Filtered, s.Late,
			s.Implausible, s.Invalid, s.Events, s.Expired, s.Worker, state})
	}
	p.Table([]string{"SOURCE", "OFFSET", "BEHIND", "WATERMARK", "COUNTED", "FILTERED", "LATE", "IMPLAUSIBLE", "INVALID",
		"EVENTS", "EXPIRED", "WORKER", "STATE"}, rows)
	p.Text(reasons...)
}

// skippedCounts describes the nonzero counts of a source that explain missing rows, such as "3 invalid".
func skippedCounts(s jobview.Source) (counts []string) {
	add := func(count uint64, kind string) {
		if count > 0 {
			counts = append(counts, fmt.Sprintf("%d %s", count, kind))
		}
	}
	add(s.Late, "late")
	add(s.Implausible, "implausible")
	add(s.Invalid, "invalid")
	add(s.Expired, "expired")
	return counts
}
