package jobcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/jobview"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/replays"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// addProgress fills in how far the generations are that read. shown is the answer about the job itself, or about one of them.
func addProgress(ctx context.Context, c *client.Client, j *jobview.Job, shown *watershedv1.Job) {
	type answer struct {
		job *watershedv1.Job
		err error
	}
	whole := shown.GetName() == shown.GetLineage().GetJob()
	for i, a := range lists.Concurrently(j.Generations, func(g jobview.Generation) (a answer) {
		switch own := g.Generation == j.Generation; {
		case own && shown.GetProgress().GetRecordsLeft() == 0:
			a.job = shown
		case own, whole && g.State != "retired":
			a.job, a.err = replays.Measure(ctx, c.ShowJobBriefly, g.Name)
		}
		return a
	}) {
		switch g := &j.Generations[i]; {
		case a.err != nil:
			j.Warnings = append(j.Warnings, fmt.Sprintf("%s does not say how far it is: %s", g.Name, status.Convert(a.err).Message()))
		case g.Generation != jobview.ID(a.job.GetGeneration()): // it was not asked, or a job has its name
		case g.Generation == j.Generation:
			g.Progress = jobview.NewProgress(a.job.GetProgress())
		default:
			g.Progress, g.Stalls = jobview.NewProgress(a.job.GetProgress()), jobview.NewStalls(a.job)
			for _, w := range a.job.GetWarnings() {
				if !slices.Contains(shown.GetWarnings(), w) {
					j.Warnings = append(j.Warnings, g.Name+": "+w)
				}
			}
		}
	}
}

// addLineage adds the tables of generations and of the timeline, each after an empty line. On a narrow page, progress follows the first.
func addLineage(p *output.Page, l jobview.Lineage) {
	if l.Rescale != nil {
		p.Gap()
		p.Text(l.Rescale.String())
	}
	if len(l.Generations) == 0 {
		return
	}
	header := []string{"GENERATION", "STATE", "RATE LIMIT", "WHOLE FROM", "KEPT UNTIL"}
	if p.Width == 0 {
		header = append(header, "PROGRESS")
	}
	var rows [][]any
	var lines []string
	for _, g := range l.Generations {
		var progress string
		if g.Progress != nil && g.Name != l.Timeline[len(l.Timeline)-1].Generation {
			progress = g.Progress.Text
		}
		rows = append(rows, []any{g.Name, g.State, g.Limit, g.WholeFrom(), g.KeepUntil, progress}[:len(header)])
		if progress != "" && p.Width > 0 {
			lines = append(lines, g.Name+": "+progress)
		}
		if len(g.Stalls) > 0 {
			lines = slices.Concat(lines, []string{g.Name + ":"}, jobview.StallLines(g.Stalls))
		}
	}
	p.Gap()
	p.Table(header, rows)
	p.Text(lines...)
	p.Text(lists.Map(l.Dropped, jobview.Dropped.String)...)
	p.Text(lists.Map(l.Cutovers, jobview.Cutover.String)...)
	if l.Held {
		p.Text("a switch is being decided: no window closes until then")
	}
	if len(l.Generations) == 1 && len(l.Timeline) == 1 {
		return
	}
	p.Gap()
	p.Table([]string{"WINDOWS THAT END AFTER", "COME FROM"}, lists.Map(l.Timeline, func(s jobview.Segment) []any {
		return []any{*cmp.Or(s.After, new("the beginning")), cmp.Or(s.Generation, "a deleted generation: they have no rows")}
	}))
}
