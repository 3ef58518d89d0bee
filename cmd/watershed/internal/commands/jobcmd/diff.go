package jobcmd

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
	"github.com/watershed-db/watershed/cmd/watershed/internal/rowdiff"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/rowquery"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// diffSamples is how many rows of each kind a diff shows, unless it is told otherwise.
const diffSamples = 5

func newJobDiff() *cobra.Command {
	var from, to string
	var samples uint16
	var in rowdiff.Request
	cmd := &cobra.Command{
		Use:   "diff NAME NAME-v2",
		Short: "Compare the rows of two generations of a job",
		Long: "Count the rows that the second generation lacks, adds or changes, and print samples. It compares the windows that both\n" +
			"have closed and still retain, or the current state of a global window, in the columns that both have. After a switch\n" +
			"to NAME-v2, NAME stands for the generation that it has replaced. The exit status is 1 if rows differ, or if nothing\n" +
			"could be compared.",
		Example: "  watershed job diff surge surge-v2 --endpoint 127.0.0.1:7401\n" +
			"  watershed job diff surge-v1 surge-v2 --from 1h --samples 20 --output json",
		Args:              cli.ExactArgs(2),
		ValidArgsFunction: cli.CompleteJobs,
		PreRunE: func(_ *cobra.Command, args []string) (err error) {
			in = rowdiff.Request{Old: strict.JobName(args[0]), New: strict.JobName(args[1]), Samples: int(samples)}
			now := time.Now()
			in.From, err = rowquery.Time("--from", from, now)
			if err == nil {
				in.To, err = rowquery.Time("--to", to, now)
			}
			return err
		},
	}
	f := cmd.Flags()
	f.StringVar(&from, "from", "", "windows that start at this time or later: RFC 3339, or how long ago, such as 1h or 7d")
	f.StringVar(&to, "to", "", "windows that start before this time: as for --from")
	f.Uint16Var(&samples, "samples", diffSamples, "how many missing, new and changed rows to print, each")
	var o cli.Connection
	o.AddRegionFlag(cmd)
	return o.Calls(cmd, 30*time.Second, func(ctx context.Context, c *client.Client, f output.Format, _ []string) error {
		d, err := diffGenerations(ctx, c, in)
		if err != nil {
			return err
		}
		if d.Nothing != "" && f == output.Table { // the error says it all
			return d.verdict()
		}
		return cmp.Or(d.print(cmd.OutOrStdout(), f), d.verdict())
	})
}

// diffJSON is the comparison of two generations.
type diffJSON struct {
	Old     string `json:"old"`
	New     string `json:"new"`
	Nothing string `json:"nothing_compared,omitempty"` // why
	// From and To are the start of the first window with a row and the end of the last; null if there is none, or it is global.
	From    *string          `json:"from"`
	To      *string          `json:"to"`
	Windows int64            `json:"windows"`
	Rows    diffCounts       `json:"rows"`
	Columns []diffColumnJSON `json:"columns"`
	Samples []diffSampleJSON `json:"samples"`
	Notes   []string         `json:"notes"`
}

type diffCounts struct {
	Equal   int64 `json:"equal"`
	Changed int64 `json:"changed"`
	Missing int64 `json:"missing"`
	New     int64 `json:"new"`
}

type diffColumnJSON struct {
	Name    string `json:"name"`
	Changed int64  `json:"changed"`
}

type diffSampleJSON struct {
	Kind rowdiff.Kind    `json:"kind"`
	Old  json.RawMessage `json:"old"`
	New  json.RawMessage `json:"new"`

	cells []string // in a table
}

// diffGenerations compares two generations. That rows differ is no error: see verdict.
func diffGenerations(ctx context.Context, c *client.Client, in rowdiff.Request) (*diffJSON, error) {
	d, err := rowdiff.Generations(ctx, c, in)
	if err != nil {
		return nil, fmt.Errorf("compare %s with %s: %w", in.Old, in.New, err)
	}
	out := &diffJSON{
		Old: d.Old.Name, New: d.New.Name, Nothing: d.Nothing, Windows: d.Windows, Notes: append([]string{}, d.Notes...),
		Rows:    diffCounts{d.Equal, d.Differ[rowdiff.Changed], d.Differ[rowdiff.Missing], d.Differ[rowdiff.New]},
		Columns: []diffColumnJSON{}, Samples: []diffSampleJSON{},
	}
	if d.First != nil && d.First.WindowEndMs != nil {
		out.From, out.To = output.TimeOrNull(d.First.GetWindowStartMs()), output.TimeOrNull(d.Last.GetWindowEndMs())
	}
	for _, c := range d.Columns {
		out.Columns = append(out.Columns, diffColumnJSON{c.Name, c.Changed})
	}
	for _, s := range d.Samples {
		sample, err := newDiffSample(d, s)
		if err != nil {
			return nil, err
		}
		out.Samples = append(out.Samples, sample)
	}
	return out, nil
}

func newDiffSample(d *rowdiff.Diff, s rowdiff.Sample) (out diffSampleJSON, err error) {
	var errs []error
	show := func(c *watershedv1.Columns, row *watershedv1.Row) (object json.RawMessage, cells []string) {
		if row == nil {
			return nil, nil
		}
		rows := output.NewRows(c)
		object, err := rows.AppendJSON(nil, row, false)
		cells, failed := rows.Cells(row)
		errs = append(errs, err, failed)
		return object, cells
	}
	oldJSON, old := show(d.Old.Columns, s.Old)
	newJSON, next := show(d.New.Columns, s.New)
	if err := errors.Join(errs...); err != nil {
		return out, err
	}
	const bounds = 2 // cells before the key
	cells, names := next, d.New.Columns.GetValues()
	if s.New == nil {
		cells, names = old, d.Old.Columns.GetValues()
	}
	values := bounds + len(d.New.Columns.GetKey())
	what := assignments(names, cells[values:])
	if s.Kind == rowdiff.Changed {
		what = nil
		for _, c := range s.Columns {
			what = append(what, fmt.Sprintf("%s: %s -> %s", c.Name, old[values+c.Old], next[values+c.New]))
		}
	}
	key := strings.Join(assignments(d.New.Columns.GetKey(), cells[bounds:]), " ")
	return diffSampleJSON{s.Kind, oldJSON, newJSON, []string{string(s.Kind), cells[0], cells[1], key, strings.Join(what, ", ")}}, nil
}

// assignments returns NAME=CELL for each name.
func assignments(names, cells []string) (list []string) {
	for i, name := range names {
		list = append(list, name+"="+cells[i])
	}
	return list
}

// verdict fails unless rows were compared, and all are equal.
func (d *diffJSON) verdict() error {
	differ := d.Rows.Changed + d.Rows.Missing + d.Rows.New
	switch {
	case d.Nothing != "":
		return fmt.Errorf("nothing was compared: %s", d.Nothing)
	case differ > 0:
		return fmt.Errorf("%s and %s differ in %d of %d rows", d.Old, d.New, differ, differ+d.Rows.Equal)
	}
	return nil
}

func (d *diffJSON) print(w io.Writer, f output.Format) error {
	if f != output.Table {
		return output.Object(w, f, d)
	}
	if d.Nothing != "" {
		return output.Text(w, fmt.Sprintf("%s and %s: nothing to compare: %s", d.Old, d.New, d.Nothing))
	}
	windows := "the global window"
	if d.From != nil && d.To != nil {
		windows = fmt.Sprintf("%d %s from %s to %s", d.Windows, cli.Plural(int(d.Windows), "window"), *d.From, *d.To)
	}
	lines := []string{
		fmt.Sprintf("%s against %s, %s", d.New, d.Old, windows),
		fmt.Sprintf("rows: %d equal, %d changed, %d missing, %d new", d.Rows.Equal, d.Rows.Changed, d.Rows.Missing, d.Rows.New),
	}
	if changed := lists.Filter(d.Columns, func(c diffColumnJSON) bool { return c.Changed > 0 }); changed != nil {
		lines = append(lines, "changed: "+cli.Listed(lists.Map(changed, func(c diffColumnJSON) string { return fmt.Sprintf("%s in %d", c.Name, c.Changed) })))
	}
	if err := output.Text(w, append(lines, d.Notes...)...); err != nil || len(d.Samples) == 0 {
		return err
	}
	fmt.Fprintln(w)
	t := output.NewTable(w, "SAMPLE", "WINDOW_START", "WINDOW_END", "KEY", "VALUES")
	for _, s := range d.Samples {
		t.AddTexts(s.cells)
	}
	return t.Flush()
}
