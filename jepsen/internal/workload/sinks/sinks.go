// Package sinks sends the rows of windows to every kind of sink, and judges them by docs/reference/sinks.md.
package sinks

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/jepsen/oracle"
	"github.com/watershed-db/watershed/proto/client"
)

// Kind is the workload.
var Kind = stage.Kind{Name: "sinks", About: "rows in every kind of sink, and side outputs", Elastic: true, Recordable: true, New: newWorkload}

type workload struct {
	stage  *stage.Stage
	jobs   []*job
	events *stream.Stream
	aside  map[string]*stream.Topic // the side outputs, by their reasons
}

func newWorkload(s *stage.Stage) (stage.Workload, error) {
	jobs, err := newJobs(s)
	return &workload{stage: s, jobs: jobs, aside: map[string]*stream.Topic{}}, err
}

// keys returns their number. A few events a second for each make sessions that end, and that a late event can bridge. Every shard needs one.
func (w *workload) keys() int {
	s := w.stage.Schedule
	return max(s.Size.Rate*len(s.Topology.Regions())/4, 5*s.Size.Shards)
}

// Setup implements stage.Workload.
func (w *workload) Setup(ctx context.Context) (err error) {
	s := w.stage
	w.events, err = stream.New(ctx, s, "sinks-events", stream.Options{Users: w.keys()})
	if err != nil {
		return err
	}
	s.AddInput(w.events.Name, w.events)
	for _, reason := range []string{"late", "invalid"} {
		w.aside[reason], err = stream.NewTopic(ctx, s, "sinks-"+reason, 1)
		if err != nil {
			return err
		}
	}
	newTopic := outlet.Kafka
	if s.Pulsar != nil {
		newTopic = outlet.Pulsar
	}
	for _, j := range w.jobs {
		topic, err := newTopic(ctx, s, j.Job)
		if err != nil {
			return err
		}
		j.outlets, j.partialAfter = append(j.outlets, topic), s.Partial(3*time.Second)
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
	m, err := newModel(j, w.events, logs, w.stage.Schedule.Topology.Unused())
	if err != nil {
		w.stage.Verdicts.Undecided(verdict.Output, fmt.Sprintf("the rows of %s are not known: %v", j.Name, err))
		return
	}
	drained := stream.SettleRows(ctx, w.stage, j.Name, logs, m.result.Rows) // from then on a sink that lacks a row has no excuse
	var all sync.WaitGroup
	for _, o := range j.outlets {
		all.Go(func() { w.checkSink(ctx, m, o, drained) })
	}
	if j.sideOutputs && drained {
		for reason, topic := range w.aside {
			topic.SettleCopies(ctx, setAside(m.result, reason, logs))
		}
	}
	all.Wait()
}

// checkSink waits for the last rows, and then judges every version. It judges those of a job that is stuck too.
func (w *workload) checkSink(ctx context.Context, m *model, o outlet.Outlet, drained bool) {
	what, book, regions := m.Name+" in "+o.Kind, w.stage.Verdicts, cluster.Names(w.stage.Cluster.DataRegions())
	judge := judge{m, o, outlet.CostsOf(w.stage)}
	var contents outlet.Contents
	o.Settle(ctx, w.stage, verdict.Output, m.Name, what, func(ctx context.Context) (int, error) {
		read, err := o.Read(ctx)
		if err != nil {
			return 0, err
		}
		contents = read
		switch n := len(contents.Unfinished); {
		case !drained:
			return 0, nil
		case n > 0:
			return 0, &stage.Mismatch{Summary: fmt.Sprintf("%d parts of batches are unfinished", n), Records: contents.Unfinished}
		}
		return len(m.rows), errors.Join(lists.Map(m.views(contents.Versions, regions), judge.ending)...)
	})
	if len(contents.Flaws) > 0 {
		book.Violated(verdict.Output, what+": "+contents.Flaws[0], contents.Flaws...)
	}
	judge.costs = outlet.CostsOf(w.stage) // a region may have taken a copy meanwhile
	for _, view := range m.views(contents.Versions, regions) {
		judge.versions(view, what, book)
	}
	contents.Keep(w.stage, what)
}

// setAside returns the values of the records that the oracle leaves out for a reason, by their origins.
func setAside(result oracle.Result, reason string, logs []oracle.Partition) map[string][]byte {
	reasons, values := leftOut(result), map[string][]byte{}
	for _, log := range logs {
		for _, r := range log.Records {
			if origin := originOf(log, r); reasons[origin] == reason {
				values[origin] = r.Value
			}
		}
	}
	return values
}
