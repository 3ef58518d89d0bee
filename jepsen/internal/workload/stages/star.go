package stages

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

// Star is the workload whose jobs are graphs. An order names an account and a product, and an account names a branch.
var Star = stage.Kind{Name: "star", About: "a stream joined with three tables that change, an anti join, and frames of rows",
	NeedsKafka: true, Elastic: true, New: newStar}

const (
	// graphsFormat is the shard format that brings several joins in a job.
	graphsFormat = 13

	products = 12
	labels   = 3 // that a dimension's rows choose from
	// dimensionTick is the time between two changes of a dimension, each of which moves many orders.
	dimensionTick = 700 * time.Millisecond

	branchesTopic, productsTopic = "star-branches", "star-products"
)

type star struct {
	*workload
	branches, products *stream.Topic
}

func newStar(s *stage.Stage) (stage.Workload, error) {
	if s.Formats[0] < graphsFormat {
		return nil, fmt.Errorf("several joins need format %d: %w", graphsFormat, errors.ErrUnsupported)
	}
	w, err := newWorkload(s, "star", starJobs)
	return &star{workload: w}, err
}

// Setup implements stage.Workload.
func (s *star) Setup(ctx context.Context) (err error) {
	s.branches, err = stream.NewTopic(ctx, s.stage, branchesTopic, s.partitions)
	if err != nil {
		return err
	}
	s.products, err = stream.NewTopic(ctx, s.stage, productsTopic, s.partitions)
	if err != nil {
		return err
	}
	s.stage.AddInput(branchesTopic, s.branches)
	s.stage.AddInput(productsTopic, s.products)
	return s.workload.Setup(ctx)
}

// Load implements stage.Workload.
func (s *star) Load(ctx context.Context) {
	defer clock.Beside(ctx, func(ctx context.Context) { s.change(ctx, s.branches, branches) })()
	defer clock.Beside(ctx, func(ctx context.Context) { s.change(ctx, s.products, products) })()
	s.workload.Load(ctx)
}

// change inserts the rows of a dimension, and then updates and deletes them, in any region. It leaves out the last row, so that
// some foreign keys never have a partner.
func (s *star) change(ctx context.Context, topic *stream.Topic, rows int) {
	r, regions, changed := s.stage.Random(topic.Name), s.stage.Cluster.LogRegions(), int64(0)
	write := func(op string, id int) {
		changed = max(changed+1, time.Now().UnixMilli()) // no two changes have one time
		c := labelChange{Op: op, TS: changed, After: &labelled{id, r.IntN(labels)}}
		if op == "d" {
			c = labelChange{Op: op, TS: changed, Before: &labelled{ID: id}}
		}
		topic.Produce(regions[r.IntN(len(regions))].Name, r.IntN(s.partitions), marshal(c), time.Time{})
	}
	for id := range rows - 1 {
		write("c", id)
	}
	for range clock.Ticks(ctx, dimensionTick) {
		write([]string{"u", "u", "u", "u", "d"}[r.IntN(5)], r.IntN(rows-1))
	}
}

// Check implements stage.Workload.
func (s *star) Check(ctx context.Context) {
	m, ok := s.end(ctx)
	if ok && s.endDimension(ctx, s.branches, &m.cities) && s.endDimension(ctx, s.products, &m.kinds) {
		lists.Concurrently(s.jobs, func(j job) bool { return s.settle(ctx, j, m) })
	}
}

// endDimension lets a dimension's time pass all windows, and reads its whole log.
func (s *star) endDimension(ctx context.Context, topic *stream.Topic, into *dimension) bool {
	last := marshal(deletion(-1, time.Now().UnixMilli()+endGap))
	if !topic.EndWith(ctx, func(string, int) []byte { return last }, time.Time{}) {
		return false
	}
	err := into.read(topic.Records())
	if err != nil {
		s.stage.Verdicts.Undecided(verdict.Output, fmt.Sprintf("the rows of %s are not known: %v", topic.Name, err))
	}
	return err == nil
}
