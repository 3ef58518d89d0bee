package service

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// additionsOf returns what a generation has computed only since a cutover.
func (s *Server) additionsOf(ctx context.Context, l catalog.Lineage, id crdt.GenerationID) (all []*watershedv1.Addition) {
	g := s.o.Router.State(0).Generation(id)
	if g == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, rowCountWait)
	defer cancel()
	for _, a := range l.InheritanceOf(id).DatedAdditions() {
		in := g.Plan.Sources()[a.Input]
		out := &watershedv1.Addition{Topic: grantedTopic(in), What: a.What, SinceMs: a.Since}
		for _, at := range a.Cutover {
			if log := at.Log; log.Topic == in.Topic {
				out.Cutover = append(out.Cutover, &watershedv1.SourcePoint{Region: string(log.Region), Topic: log.Topic, Partition: log.Partition, Incarnation: log.Incarnation, Offset: at.Offset})
			}
		}
		if in.Table && in.Envelope != plan.JobRows && out.Cutover != nil {
			out.RowsWithout = s.rowCounts.get(ctx, s.stopped, rowCountKey{id, a.Input, a.Since}, func(ctx context.Context) (uint64, error) {
				count, err := s.oldRows(ctx, id, a.Input, a.Cutover)
				return count.Current, err
			})
		}
		if !slices.ContainsFunc(all, func(o *watershedv1.Addition) bool {
			return o.Topic == out.Topic && o.What == out.What && o.SinceMs == out.SinceMs
		}) {
			all = append(all, out)
		}
	}
	return all
}

const (
	// rowCountWait is how long Show waits for the counts of rows. One that takes longer goes on, and serves a later call.
	rowCountWait = 300 * time.Millisecond
	// rowCountRest is how many times as long as such a count took it is not repeated.
	rowCountRest = 10
	// rowCountWithin bounds a count, and rowCountKept is how long its result is remembered.
	rowCountWithin, rowCountKept = 10 * time.Minute, time.Hour
)

// rowCounts remembers how many rows of tables lack an addition. Its zero value is ready.
type rowCounts struct {
	mu sync.Mutex
	of map[rowCountKey]*rowCount
}

type rowCountKey struct {
	generation crdt.GenerationID
	input      int
	since      int64
}

type rowCount struct {
	rows *uint64       // nil until it is known
	done chan struct{} // closed when the latest count has ended
	next time.Time
}

// get returns the latest result of count, or nil. It counts again if that is due, and waits for it until ctx ends.
func (c *rowCounts) get(ctx context.Context, stopped <-chan struct{}, key rowCountKey, count func(context.Context) (uint64, error)) *uint64 {
	c.mu.Lock()
	maps.DeleteFunc(c.of, func(_ rowCountKey, x *rowCount) bool { return time.Since(x.next) > rowCountKept })
	if c.of == nil {
		c.of = map[rowCountKey]*rowCount{}
	}
	x := cmp.Or(c.of[key], &rowCount{})
	c.of[key] = x
	if !time.Now().Before(x.next) && (x.rows == nil || *x.rows > 0) {
		x.done, x.next = make(chan struct{}), time.Now().Add(rowCountWithin)
		go c.refresh(x, x.done, stopped, count)
	}
	done := x.done
	c.mu.Unlock()
	_ = clock.Await(ctx, done) // an earlier result will do
	c.mu.Lock()
	defer c.mu.Unlock()
	return x.rows
}

func (c *rowCounts) refresh(x *rowCount, done chan<- struct{}, stopped <-chan struct{}, count func(context.Context) (uint64, error)) {
	defer close(done)
	ctx, cancel := context.WithTimeout(context.Background(), rowCountWithin)
	defer clock.Beside(ctx, func(ctx context.Context) {
		_ = clock.Await(ctx, stopped)
		cancel()
	})()
	began := time.Now()
	rows, err := count(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	x.next = time.Now()
	if time.Since(began) > rowCountWait {
		x.next = x.next.Add(rowCountRest * time.Since(began))
	}
	if err == nil {
		x.rows = &rows
	}
}
