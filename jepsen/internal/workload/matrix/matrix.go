// Package matrix is the workload that sets each kind of job and sink against each operation. All its jobs read transfers between
// accounts, and every record that a sink, a watch or a query has ever shown is computed again from the logs.
package matrix

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/proto/client"
)

// Kind is the workload.
var Kind = stage.Kind{Name: "matrix", About: "each kind of job and sink over transfers, with a check of every record",
	NeedsKafka: true, Elastic: true, OffersJobs: true, OnRequest: true, New: newWorkload}

// leastFormat is the shard format that brings patterns and captures.
const leastFormat = 20

// afterwards leaves every reader the time to get rows after the last operation.
const afterwards = 2 * time.Second

type workload struct {
	stage   *stage.Stage
	input   *input
	capture *capture // nil unless a job reads captured tables
	jobs    jobs
}

// caller is a client of one region, which may have yet to be added.
type caller struct {
	*client.Client
	region *cluster.Region
}

func (c caller) isPresent() bool { return c.region.Standing() == cluster.Present }

func newWorkload(s *stage.Stage) (stage.Workload, error) {
	if s.Formats[0] < leastFormat {
		return nil, fmt.Errorf("its jobs need format %d: %w", leastFormat, errors.ErrUnsupported)
	}
	w := &workload{stage: s}
	for _, f := range drawFiles(s.Random("matrix"), s.Schedule) {
		if f.family == captured && !s.IsSimulated() {
			continue
		}
		j := &job{stage: s, file: f}
		if err := w.prepare(j); err != nil {
			return nil, err
		}
		w.jobs = append(w.jobs, j)
	}
	return w, nil
}

// prepare adds what a job needs to the nodes' configuration.
func (w *workload) prepare(j *job) (err error) {
	if j.file.family == captured {
		w.capture, err = newCapture(w.stage, j)
		if err != nil {
			return err
		}
	}
	switch j.file.second {
	case inFiles:
		j.second, err = outlet.Folder(w.stage, outlet.Job{Name: j.name()}, outlet.JSONLines)
	case inWebhook, inStagedWebhook:
		var endpoint *outlet.Endpoint
		if endpoint, err = outlet.SharedEndpoint(w.stage); err == nil {
			j.second = endpoint.Webhook(outlet.Job{Name: j.name()})
		}
	}
	return err
}

// Setup implements stage.Workload.
func (w *workload) Setup(ctx context.Context) (err error) {
	s := w.stage
	rejected, err := stream.NewTopic(ctx, s, "watershed-rejected", 1)
	if err != nil {
		return err
	}
	var callers []caller
	for _, r := range s.Cluster.LogRegions() {
		c, err := s.Client(r.Nodes)
		if err != nil {
			return err
		}
		callers = append(callers, caller{c, r})
	}
	w.input, err = newInput(ctx, s)
	if err != nil {
		return err
	}
	s.AddInput(topic, topics{w.input.Topic, w.capture})
	for _, j := range w.jobs {
		j.callers, j.rejected, j.file.lanes = callers, rejected, len(w.input.lanes)
		if err := j.setUp(ctx); err != nil {
			return fmt.Errorf("%s: %w", j.name(), err)
		}
	}
	s.AddJob(w.jobs)
	return nil
}

// Load implements stage.Workload. It goes on after the deployment has recovered, however long that has taken.
func (w *workload) Load(played context.Context) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(played))
	defer cancel()
	defer context.AfterFunc(played, func() { time.AfterFunc(afterwards, cancel) })()
	var all sync.WaitGroup
	all.Go(func() { w.input.run(ctx) })
	if w.capture != nil {
		all.Go(func() { w.capture.run(ctx) })
	}
	for _, j := range w.jobs {
		j.read(ctx, &all)
	}
	all.Wait()
}

// Check implements stage.Workload.
func (w *workload) Check(ctx context.Context) {
	table := newTable()
	defer w.stage.Coverage.Store(table)
	l, ok := w.input.end(ctx, slices.ContainsFunc(w.jobs, func(j *job) bool { return j.file.family == final }))
	if !ok {
		return
	}
	h := history{logs: l}
	if w.capture != nil {
		h.states = w.capture.database.States()
	}
	for i, right := range lists.Concurrently(w.jobs, func(j *job) bool { return j.check(ctx, h) }) {
		if right {
			w.cover(ctx, table, w.jobs[i])
		}
	}
}

func hasStep(s schedule.Schedule, faults ...string) bool {
	return slices.ContainsFunc(s.Steps, func(step schedule.Step) bool { return slices.Contains(faults, step.Fault) })
}
