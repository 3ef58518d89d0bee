package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/watershed-db/watershed/bench/internal/latency"
	"github.com/watershed-db/watershed/bench/internal/sustain"
)

// The small jobs of `bench sustain` are copies of a job of `bench latency`, on the shards of the reference deployment.
const (
	smallName, smallJob    = "small", "tables"
	smallCopies, smallRate = 20, 10
	smallShards            = 32
	// They are timed for so many steps, and a row that takes longer than smallBound is reported as missing.
	smallSteps, smallBound = 4, 5 * time.Second
)

// smallJobs runs many small jobs side by side, in all engines in turn, and prints their latency. A turn that fails does not stop the others.
func (r *sustainRun) smallJobs(ctx context.Context) (failed error) {
	jobs, err := chosen(latency.Jobs, smallJob, jobName)
	if err != nil {
		return err
	}
	flinks, kill := r.flinks(smallCopies)
	defer kill()
	run := latencyRun{testbed: r.testbed, copies: smallCopies, report: latency.Report{Bound: smallBound}}
	title, table := fmt.Sprintf("%d joins of tables", smallCopies), sustain.Table(sustain.SmallColumns)
	fmt.Printf("\n**Small jobs** of %d events a second each; shards: %d; real Kafka: %t; load %s\n\n%s",
		smallRate, smallShards, !r.embedded, load(), table.Head())
	var ours latency.Result
	for i, e := range append(r.builds(watershedEngine{shards: smallShards, automatic: true}), flinks...) {
		name := smallName + "-" + strings.ReplaceAll(e.name, " ", "-")
		load := latency.Load{Rate: smallRate, WarmUp: r.warmUpOf(e.engine), Duration: smallSteps * r.step, Bound: smallBound}
		results, err := run.turnOfCopies(ctx, e.engine, jobs, load, subfolder(r.profiles, name))
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", name, err))
			fmt.Print(table.Line(title, e.name, []string{"failed"}))
			continue
		}
		cells := []string{run.report.Describe(results[0]), fmt.Sprintf("%.2f", results[0].Cores)}
		if i == 0 {
			ours = results[0]
		} else if len(ours.Sample) > 0 {
			cells = append(cells, run.report.Ratios(ours, results[0]))
		}
		fmt.Print(table.Line(title, e.name, cells))
	}
	return failed
}
