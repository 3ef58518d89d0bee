package inspectcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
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
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// NewAudit returns `watershed audit`.
func NewAudit() *cobra.Command {
	var from, to string
	var recount bool
	var in watershedv1.AuditRequest
	cmd := &cobra.Command{
		Use:   "audit JOB",
		Short: "Check that a job's state is the same in all regions, and matches its topics",
		Long: "Compare a job's state in the region that you connect to with its state in every other region, while the job runs. JOB\n" +
			"means all its generations, and NAME-v2 only one. With --recount, each region also recomputes the state from its topics\n" +
			"and compares the result. Only that finds an error that all regions share. The command prints the first partial\n" +
			"aggregate that differs in each window, and what it could not compare. The exit status is 1 if anything differs,\n" +
			"or if nothing could be compared.",
		Example: "  watershed audit surge --endpoint 127.0.0.1:7401\n" +
			"  watershed audit surge-v2 --recount --from 1h --output json",
		Args:              cli.ExactArgs(1),
		ValidArgsFunction: cli.CompleteJobs,
		PreRunE: func(_ *cobra.Command, args []string) (err error) {
			in.Name = args[0]
			now := time.Now()
			in.FromMs, err = rowquery.Time("--from", from, now)
			if err == nil {
				in.ToMs, err = rowquery.Time("--to", to, now)
			}
			return err
		},
	}
	f := cmd.Flags()
	f.BoolVar(&recount, "recount", false, "also recompute the state from the topics; this calls the job's UDFs again")
	f.StringVar(&from, "from", "", "windows that start at this time or later: RFC 3339, or how long ago, such as 1h or 7d")
	f.StringVar(&to, "to", "", "windows that start before this time: as for --from")
	cli.Calls(cmd, 30*time.Second, func(ctx context.Context, c *client.Client, f output.Format, _ []string) error {
		out := &auditJSON{Job: in.Name}
		report, err := c.Audit(ctx, &in, auditProgress(cmd.ErrOrStderr(), "comparing regions", "pairs of copies"))
		out.Regions = newAuditResult(report)
		if err == nil && recount {
			report, err = c.Recount(ctx, &in, auditProgress(cmd.ErrOrStderr(), "recounting", "records"))
			out.Recount = newAuditResult(report)
		}
		if err != nil {
			return fmt.Errorf("audit %s: %w", in.Name, err)
		}
		return cmp.Or(out.print(cmd.OutOrStdout(), f), out.verdict())
	})
	cmd.Flags().Lookup("timeout").Usage = "how long to wait for the audit to begin"
	return cmd
}

// auditProgress returns what prints the progress of a step that takes long.
func auditProgress(w io.Writer, step, unit string) func(done, total int64) {
	last := time.Now()
	return func(done, total int64) {
		if time.Since(last) >= cli.ProgressEvery {
			last = time.Now()
			fmt.Fprintf(w, "%s: %d of %d %s\n", step, done, total, unit)
		}
	}
}

// auditJSON is the output of `audit`.
type auditJSON struct {
	Job     string       `json:"job"`
	Regions *auditResult `json:"regions"`
	Recount *auditResult `json:"recount"` // null without --recount
}

type auditResult struct {
	Cells       int64             `json:"equal_cells"`
	Sources     int64             `json:"sources"`
	Differences []auditDifference `json:"differences"`
	More        bool              `json:"more_differences"`
	Gaps        []auditGap        `json:"not_compared"`
}

type auditDifference struct {
	Generation string          `json:"generation"`
	Shard      uint32          `json:"shard"`
	Origin     string          `json:"origin"`
	Start      *string         `json:"window_start"`
	End        *string         `json:"window_end"`
	Key        json.RawMessage `json:"key"`
	Source     string          `json:"source,omitempty"`
	Values     []auditValue    `json:"values"`
}

type auditValue struct {
	Holder string  `json:"holder"`
	Value  *string `json:"value"` // null if it has no such cell
}

type auditGap struct {
	Generation string   `json:"generation"`
	Shards     []uint32 `json:"shards,omitempty"`
	Origin     string   `json:"origin,omitempty"`
	Against    string   `json:"against,omitempty"`
	EndsAfter  *string  `json:"windows_end_after,omitempty"`
	EndsBy     *string  `json:"windows_end_by,omitempty"`
	Reason     string   `json:"reason"`
}

func newAuditResult(r *watershedv1.AuditReport) *auditResult {
	timeOf := func(ms *int64) *string {
		if ms == nil {
			return nil
		}
		return output.TimeOrNull(*ms)
	}
	out := &auditResult{Cells: r.GetCells(), Sources: r.GetSources(), More: r.GetMore(), Differences: []auditDifference{}, Gaps: []auditGap{}}
	for _, d := range r.GetDifferences() {
		x := auditDifference{Generation: d.Generation, Shard: d.Shard, Origin: d.Origin, Start: timeOf(d.WindowStartMs), End: timeOf(d.WindowEndMs), Source: d.Source}
		if json.Valid([]byte(d.Key)) {
			x.Key = json.RawMessage(d.Key)
		}
		for _, v := range d.Values {
			value := auditValue{Holder: v.Holder}
			if v.Value != "" {
				value.Value = &v.Value
			}
			x.Values = append(x.Values, value)
		}
		out.Differences = append(out.Differences, x)
	}
	for _, g := range r.GetGaps() {
		out.Gaps = append(out.Gaps, auditGap{g.Generation, g.Shards, g.Origin, g.Against, timeOf(g.EndsAfterMs), timeOf(g.EndsByMs), g.Reason})
	}
	return out
}

// verdict fails unless cells were compared, and nothing differs. A recount is enough, since a single region has nothing else.
func (a *auditJSON) verdict() error {
	last, differences := a.Regions, len(a.Regions.Differences)
	if a.Recount != nil {
		last, differences = a.Recount, differences+len(a.Recount.Differences)
	}
	switch {
	case differences > 0:
		return fmt.Errorf("the state of job %s differs between regions or from its input topics, so its results may be wrong; to correct it, follow \"Regions differ\" in the runbook", a.Job)
	case last.Cells > 0:
		return nil
	case len(last.Gaps) > 0:
		return fmt.Errorf("nothing was compared: %s", output.Printable(last.Gaps[0].Reason))
	}
	return errors.New("nothing was compared: the job has no state in the audited windows; to audit other windows, change --from and --to")
}

func (a *auditJSON) print(w io.Writer, f output.Format) error {
	if f != output.Table {
		return output.Object(w, f, a)
	}
	lines := a.Regions.lines("between regions")
	if a.Recount != nil {
		lines = append(lines, a.Recount.lines("against the log")...)
	}
	return output.Text(w, lists.Map(lines, output.Printable)...)
}

func (r *auditResult) lines(step string) []string {
	head := fmt.Sprintf("%s: %d equal %s, %d %s", step, r.Cells, cli.Plural(int(r.Cells), "aggregate"), len(r.Differences), cli.Plural(len(r.Differences), "difference"))
	if r.More {
		head += " and perhaps more"
	}
	if r.Sources > 0 {
		head += fmt.Sprintf("; compared the chains and counts of %d %s", r.Sources, cli.Plural(int(r.Sources), "source"))
	}
	lines := []string{head}
	for _, d := range r.Differences {
		what := fmt.Sprintf("the global window, key %s", d.Key)
		if d.Source != "" {
			what = "source " + d.Source
		} else if d.Start != nil && d.End != nil {
			what = fmt.Sprintf("window %s to %s, key %s", *d.Start, *d.End, d.Key)
		}
		if d.Origin != "" { // a later stage has none
			what = "origin " + d.Origin + ", " + what
		}
		lines = append(lines, fmt.Sprintf("  differs: %s, shard %d, %s", d.Generation, d.Shard, what))
		for _, v := range d.Values {
			lines = append(lines, fmt.Sprintf("    %s: %s", v.Holder, *cmp.Or(v.Value, new("nothing"))))
		}
	}
	for _, g := range r.Gaps {
		lines = append(lines, fmt.Sprintf("  not compared: %s: %s", g.what(), g.Reason))
	}
	return lines
}

func (g auditGap) what() string {
	parts := []string{g.Generation}
	if g.Against != "" && g.Against != "log" {
		parts = append(parts, "with "+g.Against)
	}
	if g.Origin != "" {
		parts = append(parts, "origin "+g.Origin)
	}
	if n := len(g.Shards); n == 1 {
		parts = append(parts, fmt.Sprintf("shard %d", g.Shards[0]))
	} else if n > 1 {
		parts = append(parts, fmt.Sprintf("%d shards", n))
	}
	if g.EndsAfter != nil {
		parts = append(parts, "windows that end after "+*g.EndsAfter)
	}
	if g.EndsBy != nil {
		parts = append(parts, "windows that end by "+*g.EndsBy)
	}
	return strings.Join(parts, ", ")
}
