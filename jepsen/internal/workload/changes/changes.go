// Package changes changes the queries of jobs whose topics have lost their first records: by a copy of the state, by a replay, with
// --keep-state, by offset, and back. In the end every region and its sink must have the rows of a model that knows all records.
package changes

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
)

// Kind is the workload.
var Kind = stage.Kind{Name: "changes", About: "jobs on trimmed topics, whose queries change by a copy, a replay, --keep-state or an offset",
	NeedsKafka: true, OnRequest: true, New: newWorkload}

const (
	// inheritanceFormat is the shard format that brings converted copies and cutovers.
	inheritanceFormat = 18
	sinkPartitions    = 2
)

type workload struct {
	stage *stage.Stage
	jobs  []*job
}

// job is a job with its topics and its operator.
type job struct {
	operator
	sink *stream.Topic
}

func newWorkload(s *stage.Stage) (stage.Workload, error) {
	if s.Formats[0] < inheritanceFormat {
		return nil, fmt.Errorf("its changes need format %d: %w", inheritanceFormat, errors.ErrUnsupported)
	}
	return &workload{stage: s}, nil
}

// Setup implements stage.Workload.
func (w *workload) Setup(ctx context.Context) error {
	s := w.stage
	if _, err := stream.NewTopic(ctx, s, "watershed-rejected", 1); err != nil {
		return err
	}
	callers, err := tables.Callers(s, "changes")
	if err != nil {
		return err
	}
	w.jobs = lists.Map([]shape{totals, table, stateless}, func(of shape) *job {
		return &job{operator: operator{stage: s, shape: of, callers: lists.Filter(callers, tables.Caller.Stays), random: s.Random(of.view()),
			versions: []version{firstVersion}}}
	})
	return errors.Join(lists.Concurrently(w.jobs, func(j *job) error { return j.setUp(ctx) })...)
}

// setUp leaves the job with a history that only its state has.
func (j *job) setUp(ctx context.Context) error {
	s := j.stage
	topic, err := stream.NewTopic(ctx, s, j.shape.job(), s.Schedule.Size.Partitions)
	if err != nil {
		return err
	}
	j.input = &input{Topic: topic, shape: j.shape, stage: s, random: s.Random(topic.Name)}
	j.sink, err = stream.NewTopic(ctx, s, j.shape.sinkTopic(), sinkPartitions)
	if err != nil {
		return err
	}
	if _, err := j.callers[0].ApplyJob(ctx, j.shape.job()+".sql", j.shape.file(firstVersion)); err != nil {
		return err
	}
	j.input.snapshot()
	for _, c := range j.callers {
		if err := stage.Retry(ctx, func() error { return j.hasReadSnapshot(ctx, c) }); err != nil {
			return fmt.Errorf("the history of %s in %s: %w", j.shape.job(), c.Place, err)
		}
	}
	return j.input.trim(ctx)
}

func (j *job) hasReadSnapshot(ctx context.Context, c tables.Caller) error {
	if n := len(j.input.Records()); n < keys {
		return fmt.Errorf("%d of %d records are written", n, keys)
	}
	shown, err := c.ShowJobBriefly(ctx, j.shape.job())
	if err != nil {
		return err
	}
	read := stream.Offsets{}
	for _, source := range shown.GetJob().GetSources() {
		read[stream.SourceOf(source.GetPoint())] = source.GetPoint().GetOffset()
	}
	return stream.Behind(read, j.input.Ends())
}

// Load implements stage.Workload.
func (w *workload) Load(ctx context.Context) {
	var all sync.WaitGroup
	for _, j := range w.jobs {
		all.Go(func() { j.input.run(ctx) })
		all.Go(func() { j.run(ctx) })
	}
	all.Wait()
}

// Check implements stage.Workload.
func (w *workload) Check(ctx context.Context) {
	lists.Concurrently(w.jobs, func(j *job) bool { return j.check(ctx) })
}
