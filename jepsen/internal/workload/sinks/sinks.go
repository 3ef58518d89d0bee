// Package sinks sends the rows of windows to every kind of sink, and judges them by docs/guides/sinks.md.
package sinks

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/jepsen/oracle"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Kind is the workload.
var Kind = stage.Kind{Name: "sinks", About: "rows in Kafka, files, PostgreSQL and a webhook, and side outputs", New: newWorkload}

type workload struct {
	stage  *stage.Stage
	jobs   []*job
	events *stream.Stream
	aside  *stream.Topic
}

func newWorkload(s *stage.Stage) (stage.Workload, error) {
	jobs, err := newJobs(s)
	return &workload{stage: s, jobs: jobs}, err
}

// Setup implements stage.Workload.
func (w *workload) Setup(ctx context.Context) (err error) {
	s, size := w.stage, w.stage.Schedule.Size
	// A few events a second for each key make sessions that end, and that a late event can bridge. Every shard needs a key.
	keys := max(size.Rate*len(s.Cluster.DataRegions())/4, 5*size.Shards)
	if w.events, err = stream.New(ctx, s, "sinks-events", stream.Options{Users: keys}); err != nil {
		return err
	}
	if w.aside, err = stream.NewTopic(ctx, s, asideTopic, 1); err != nil {
		return err
	}
	for _, j := range w.jobs {
		topic, err := outlet.Kafka(ctx, s, j.Job)
		if err != nil {
			return err
		}
		j.outlets = append(j.outlets, topic)
		if err := stage.Apply(ctx, s, j.Name, j.file(w.events), (*client.Client).ApplyJob, (*client.Client).ShowJobBriefly); err != nil {
			return fmt.Errorf("apply %s: %w", j.Name, err)
		}
	}
	return nil
}

// Load implements stage.Workload.
func (w *workload) Load(ctx context.Context) {
	var all sync.WaitGroup
	for _, watch := range w.watches() {
		all.Go(func() { watch.run(ctx) })
	}
	w.events.Run(ctx)
	all.Wait()
}

// Check implements stage.Workload.
func (w *workload) Check(ctx context.Context) {
	logs, ok := w.events.End(ctx)
	if !ok {
		return
	}
	var all sync.WaitGroup
	for _, j := range w.jobs {
		all.Go(func() { w.checkJob(ctx, j, logs) })
	}
	all.Wait()
}

func (w *workload) checkJob(ctx context.Context, j *job, logs []oracle.Partition) {
	m, err := newModel(j, w.events, logs)
	if err != nil {
		w.stage.Verdicts.Undecided(verdict.Output, fmt.Sprintf("the rows of %s are not known: %v", j.Name, err))
		return
	}
	drained := w.awaitDrain(ctx, j)
	var all sync.WaitGroup
	for _, o := range j.outlets {
		all.Go(func() { w.checkSink(ctx, m, o, drained) })
	}
	if j.sideOutputs && drained {
		w.checkAside(ctx, m.result.Aside, logs)
	}
	all.Wait()
}

// awaitDrain waits until every region has counted all records. From then on a sink that lacks a row has no excuse.
func (w *workload) awaitDrain(ctx context.Context, j *job) bool {
	for _, r := range w.stage.Cluster.DataRegions() {
		c, err := w.stage.Client(r.Nodes)
		if err != nil {
			w.stage.Verdicts.Undecided(verdict.Drain, err.Error())
			return false
		}
		if !w.stage.Eventually(ctx, verdict.Drain, j.Name+" in "+r.Name, func(ctx context.Context) error {
			answer, err := stream.Scan(ctx, c, &watershedv1.Selection{Job: j.Name, FromMs: new(int64), ToMs: new(int64(1))}) // no rows are needed
			if err != nil {
				return unreadable(err)
			}
			return answer.Reached(w.events.Ends())
		}) {
			return false
		}
	}
	return true
}

// checkSink waits for the last rows, and then judges every version. It judges those of a job that is stuck too.
func (w *workload) checkSink(ctx context.Context, m *model, o outlet.Outlet, drained bool) {
	what, book := m.Name+" in "+o.Kind, w.stage.Verdicts
	var contents outlet.Contents
	regions := w.stage.Schedule.Topology.Regions()
	ended := w.stage.Eventually(ctx, verdict.Output, what, func(ctx context.Context) error {
		read, err := o.Read(ctx)
		if err != nil {
			return unreadable(err)
		}
		if contents = read; !drained {
			return nil
		}
		if n := len(contents.Unfinished); n > 0 {
			return &stage.Mismatch{Summary: fmt.Sprintf("%d parts of batches are unfinished", n), Records: contents.Unfinished}
		}
		return errors.Join(lists.Map(m.views(contents.Versions, regions), m.judge(o, costsOf(w.stage)).ending)...)
	})
	if ended && drained {
		book.Held(verdict.Output, len(m.result.Rows))
	}
	if len(contents.Flaws) > 0 {
		book.Violated(verdict.Output, what+": "+contents.Flaws[0], contents.Flaws...)
	}
	judge := m.judge(o, costsOf(w.stage))
	for _, view := range m.views(contents.Versions, regions) {
		judge.versions(view, what, book)
	}
}

func (w *workload) checkAside(ctx context.Context, want []oracle.Aside, logs []oracle.Partition) {
	var wrong []string
	ended := w.stage.Eventually(ctx, verdict.Output, "side outputs", func(ctx context.Context) (missing error) {
		if err := w.aside.CatchUp(ctx); err != nil {
			return unreadable(err)
		}
		wrong, missing = compareAside(w.aside.Records(), want, logs)
		return missing
	})
	switch {
	case len(wrong) > 0:
		w.stage.Verdicts.Violated(verdict.Output, "side outputs: "+wrong[0], wrong...)
	case ended:
		w.stage.Verdicts.Held(verdict.Output, len(want))
	}
}

// unreadable hides an error's text, which may change without any progress.
func unreadable(err error) error {
	return &stage.Mismatch{Summary: "it can't be read", Records: []string{err.Error()}}
}
