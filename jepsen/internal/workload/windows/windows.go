// Package windows runs jobs with windows of every kind, and judges their answers by the oracle.
//
// Every answer carries the points that it reflects. While the load runs, the oracle computes the rows at the points of as many
// answers as it has time for. Afterwards the points of all answers are judged by the logs and by each other, and every node must
// give the oracle's rows.
package windows

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Kind is the workload.
var Kind = stage.Kind{Name: "windows", About: "jobs with windows of every kind, and queries against the oracle", Recordable: true,
	New: func(s *stage.Stage) (stage.Workload, error) {
		return &workload{stage: s, checker: checker{book: s.Verdicts}, samples: make(chan *answer)}, nil
	}}

type workload struct {
	stage          *stage.Stage
	events         *stream.Stream
	jobs           []*job
	nodes, regions []reader
	checker        checker
	samples        chan *answer // for the oracle

	mu      sync.Mutex
	history []*answer // brief ones that checkHistory has not seen
}

// reader is a client of a node, or of a region.
type reader struct {
	name, region    string
	client, session *client.Client
}

// Setup implements stage.Workload.
func (w *workload) Setup(ctx context.Context) (err error) {
	s := w.stage
	w.events, err = stream.New(ctx, s, "windows-events", stream.Options{Stalls: true})
	if err != nil {
		return err
	}
	w.jobs, err = newJobs(s.Design("jobs of windows"), w.events, max(s.Schedule.Size.Jobs, 1), s.Formats[0])
	if err != nil {
		return err
	}
	session := client.WithSession(client.NewSession())
	for _, r := range s.Cluster.DataRegions() {
		whole, err := s.Client(r.Nodes)
		if err != nil {
			return err
		}
		w.regions = append(w.regions, reader{name: r.Name, region: r.Name, client: whole})
		for _, n := range r.Nodes {
			plain, err1 := s.Client(cluster.Nodes{n})
			roaming, err2 := s.Client(cluster.Nodes{n}, session)
			if err := errors.Join(err1, err2); err != nil {
				return err
			}
			w.nodes = append(w.nodes, reader{n.ID, r.Name, plain, roaming})
		}
	}
	for _, j := range w.jobs {
		if err := stage.Apply(ctx, s, j.name, j.file, (*client.Client).ApplyJob, (*client.Client).ShowJobBriefly); err != nil {
			return fmt.Errorf("apply %s: %w", j.name, err)
		}
	}
	return nil
}

// Check implements stage.Workload.
func (w *workload) Check(ctx context.Context) {
	logs, ok := w.events.End(ctx)
	if !ok {
		return
	}
	c, outOfOrderness := &w.checker, int64(stream.OutOfOrderness*float64(w.events.Unit.Milliseconds()))
	c.logs = digest(w.events.Name, w.events.Records(), w.stage.Journal.Start(), outOfOrderness)
	c.ends, c.faults, c.truths = w.events.Ends(), w.stage.Journal.Faults(), map[*job]truth{}
	logs = withoutPads(logs)
	for _, j := range w.jobs {
		var err error
		c.truths[j], err = newTruth(j, logs)
		if err != nil {
			c.book.Undecided(verdict.Answers, fmt.Sprintf("the oracle fails on %s: %v", j.name, err))
			return
		}
	}
	w.checkHistory()
	var all sync.WaitGroup
	for _, r := range w.stage.Cluster.DataRegions() {
		for _, n := range r.Nodes {
			all.Go(func() { w.drain(ctx, n) })
		}
	}
	all.Wait()
	w.checkHistory()
}

// checkHistory judges the answers that have come since its last call. No query may be under way.
func (w *workload) checkHistory() {
	slices.SortFunc(w.history, func(a, b *answer) int { return cmp.Compare(a.end, b.end) })
	for _, a := range w.history {
		w.checker.checkHistory(a)
	}
	w.history = nil
}

// drain waits until a node's own replicas have read the logs to their ends and closed all windows, and compares their rows.
func (w *workload) drain(ctx context.Context, n *cluster.Node) {
	c, err := w.stage.Client(cluster.Nodes{n})
	if err != nil {
		w.stage.Verdicts.Undecided(verdict.Drain, fmt.Sprintf("no client of %s: %v", n.ID, err))
		return
	}
	left := w.jobs
	if w.stage.Eventually(ctx, verdict.Drain, "the windows of "+n.ID, func(ctx context.Context) error {
		for ; len(left) > 0; left = left[1:] {
			a, err := w.ask(ctx, c, n.ID, query{job: left[0], local: true})
			if err == nil {
				err = w.checker.drained(a)
			}
			if err != nil {
				return fmt.Errorf("%s: %w", left[0].name, err)
			}
			w.checker.checkFinal(a, w.checker.truths[a.job].rows)
		}
		return nil
	}) {
		w.stage.Verdicts.Held(verdict.Drain, len(w.jobs))
	}
}

// drained returns why an answer is not final yet, or nil.
func (c *checker) drained(a *answer) error {
	if err := a.Reached(c.ends); err != nil {
		return err
	}
	last := int64(math.MaxInt64)
	for source, end := range c.ends {
		last = min(last, watermarkAt(c.logs[source], end))
	}
	if open, ok := lists.Find(a.Shards, func(s *watershedv1.ShardState) bool { return s.GetWatermarkMs() < last }); ok {
		return fmt.Errorf("the watermark of shard %d is at %d, and that of the logs at %d", open.GetShard(), open.GetWatermarkMs(), last)
	}
	return nil
}
