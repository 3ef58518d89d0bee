// Package pipes is the workload of a pipe whose function answers at random, and of a job behind it. Each record's rows must be
// written once and in order, and the job's rows must be the oracle's for what the pipe has written.
package pipes

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/jepsen/oracle"
	processor "github.com/watershed-db/watershed/processor/sdk/go"
	"github.com/watershed-db/watershed/proto/client"
)

// Kind is the workload.
var Kind = stage.Kind{
	Name:       "pipes",
	About:      "a pipe that answers at random, and a job behind it",
	NeedsKafka: true,
	Functions:  []processor.Function{processor.FlatMap("score", 1, score)},
	New:        newWorkload,
}

const (
	pipe, job = "scores", "scored"

	// pipesFormat is the shard format that brings pipes.
	pipesFormat = 5
)

type workload struct {
	stage        *stage.Stage
	in           *stream.Stream
	out, invalid *stream.Topic
}

func newWorkload(s *stage.Stage) (stage.Workload, error) {
	if s.Formats[0] < pipesFormat {
		return nil, fmt.Errorf("pipes need format %d: %w", pipesFormat, errors.ErrUnsupported)
	}
	return &workload{stage: s}, nil
}

func (w *workload) pipeFile() string {
	return fmt.Sprintf(`name: %s
from: {topic: %s, format: json, idle_after: 5s, where: %q}
process: {call: %s.score, version: 1, takes: {$id: text, v: int}, gives: {score: int, request: text}}
keep: [ts, k]
to: {topic: %s}
side_outputs: {invalid: {topic: %s}}
`, pipe, w.in.Name, stream.Where, stage.Processor, w.out.Name, w.invalid.Name)
}

func (w *workload) jobFile() string {
	// The pipe keeps the events' times, so its topic is read as the stream is.
	source := strings.Replace(w.in.Source("key: [k]", "aggregates: {n: count(), s: sum(score)}"), w.in.Name, w.out.Name, 1)
	return fmt.Sprintf("name: %s\n%swindow: {tumbling: %s}\nallowed_lateness: %s\nretention: %s\n", job, source,
		w.in.Span(2), w.in.Span(4), w.in.Span(stream.Forever))
}

func (w *workload) Setup(ctx context.Context) (err error) {
	s := w.stage
	w.in, err = stream.New(ctx, s, pipe+"-in", stream.Options{})
	if err != nil {
		return err
	}
	w.out, err = stream.NewTopic(ctx, s, pipe+"-out", s.Schedule.Size.Partitions)
	if err != nil {
		return err
	}
	w.invalid, err = stream.NewTopic(ctx, s, pipe+"-invalid", 1)
	if err != nil {
		return err
	}
	if err := stage.Apply(ctx, s, pipe, w.pipeFile(), (*client.Client).ApplyPipe, (*client.Client).ShowPipe); err != nil {
		return err
	}
	return stage.Apply(ctx, s, job, w.jobFile(), (*client.Client).ApplyJob, (*client.Client).ShowJobBriefly)
}

func (w *workload) Load(ctx context.Context) {
	var wg sync.WaitGroup
	for _, region := range w.stage.Schedule.Topology.Regions() {
		wg.Go(func() { w.in.Follow(ctx, "pipe rows in "+region, region, w.await) })
	}
	w.in.Run(ctx)
	wg.Wait()
}

func (w *workload) await(r stream.Record, e stream.Event) stream.Shown {
	if n, _ := rowsFor(e.V); n == 0 {
		return nil
	}
	origin := stream.Origin(r.Region, w.in.Name, r.Partition, r.Offset)
	return w.out.Holds(func(row stream.Record) bool { return row.Origin() == origin })
}

func (w *workload) Check(ctx context.Context) {
	logs, ok := w.in.End(ctx)
	if !ok {
		return
	}
	want := expect(logs)
	if !stream.Settle(ctx, w.stage, verdict.Functions, "the rows of the pipe "+pipe, func(ctx context.Context) (int, error) {
		if err := w.out.CatchUp(ctx); err != nil {
			return 0, err
		}
		return want.check(w.out.Records())
	}) {
		return
	}
	w.invalid.SettleCopies(ctx, want.invalid)
	if err := w.checkJob(ctx, w.out.Logs()); err != nil {
		w.stage.Verdicts.Undecided(verdict.Answers, fmt.Sprintf("the oracle has no rows for %s: %v", job, err))
	}
}

// checkJob compares the job's rows with the oracle's for what the pipe has written. It fails only if the oracle does.
func (w *workload) checkJob(ctx context.Context, written []oracle.Partition) error {
	o, err := oracle.New([]byte(w.jobFile()), stream.Exprs())
	if err != nil {
		return err
	}
	want, err := o.Run(written)
	if err == nil {
		stream.SettleRows(ctx, w.stage, job, written, want.Rows)
	}
	return err
}
