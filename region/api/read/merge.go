package read

import (
	"container/heap"
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// cursor is the merge's position in one shard's answer.
type cursor struct {
	parts chan part // closed at the end
	rows  []sortedRow
	state *watershedv1.ShardState
}

// Before orders cursors by their next rows.
func (c *cursor) Before(o *cursor) bool { return c.rows[0].compare(o.rows[0]) < 0 }

// next makes sure that rows holds at least one row. It returns false at the end.
func (c *cursor) next() bool {
	for len(c.rows) == 0 {
		p, ok := <-c.parts
		if !ok {
			return false
		}
		if p.state != nil {
			c.state = p.state
		}
		c.rows = p.rows
	}
	return true
}

// mergeOnce reads shards at the same time, and calls each with all rows in a common order: window end, window start, key. It holds
// a few batches of each shard. It returns what the answers reflect, by shard.
func (s *Server) mergeOnce(ctx context.Context, q *query, each func(sortedRow) error) ([]*watershedv1.ShardState, error) {
	if len(q.shards) == 1 {
		return s.readOne(ctx, q, each)
	}
	reads, reading := errgroup.WithContext(ctx)
	cursors := make([]*cursor, len(q.shards))
	for i, id := range q.shards {
		c := &cursor{parts: make(chan part, 1)}
		cursors[i] = c
		reads.Go(func() error {
			defer close(c.parts)
			return s.readInto(reading, id, q, c.parts)
		})
	}
	reads.Go(func() error {
		for _, c := range cursors { // no row goes out before every shard has agreed to the timeline
			if c.next(); c.state == nil {
				return nil
			}
		}
		if err := checkOneCut(cursors); err != nil {
			return err
		}
		return inOrder(reading, cursors, each)
	})
	if err := reads.Wait(); err != nil {
		return nil, err
	}
	return lists.Map(cursors, func(c *cursor) *watershedv1.ShardState { return c.state }), ctx.Err()
}

// inOrder calls each with the rows of all cursors, until ctx ends. A read that has failed has ended it, and has the reason.
func inOrder(ctx context.Context, cursors []*cursor, each func(sortedRow) error) error {
	live := lists.Heap[*cursor](slices.DeleteFunc(slices.Clone(cursors), func(c *cursor) bool { return !c.next() }))
	for heap.Init(&live); len(live) > 0 && ctx.Err() == nil; {
		least := live[0]
		if err := each(least.rows[0]); err != nil {
			return err
		}
		least.rows = least.rows[1:]
		if least.next() {
			heap.Fix(&live, 0)
		} else {
			heap.Pop(&live)
		}
	}
	return nil
}

// readOne is merge for a single shard.
func (s *Server) readOne(ctx context.Context, q *query, each func(sortedRow) error) ([]*watershedv1.ShardState, error) {
	states := make([]*watershedv1.ShardState, 1)
	err := s.readShard(ctx, q.shards[0], q, func(p part) error {
		if p.state != nil {
			states[0] = p.state
		}
		for _, e := range p.rows {
			if err := each(e); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return states, ctx.Err()
}

func (s *Server) readInto(ctx context.Context, id keyspace.ShardID, q *query, parts chan<- part) error {
	return s.readShard(ctx, id, q, func(p part) error {
		select {
		case parts <- p:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	})
}

// MaxTop bounds the rows per window of a ranked scan.
const MaxTop = 10_000

// topN passes on the n rows of each window with the greatest values, in their order. Keys decide between equal values.
type topN struct {
	n    int
	held *gathered
	out  func(sortedRow) error
	rows []sortedRow // of the current window, greatest first
}

// byRank puts the greatest first. Null is below everything.
func byRank(a, b sortedRow) int {
	if c := crdt.Compare(b.rank, a.rank); c != 0 {
		return c
	}
	return a.compare(b)
}

func (t *topN) add(e sortedRow) error {
	if len(t.rows) > 0 && (t.rows[0].end != e.end || t.rows[0].start != e.start) {
		if err := t.flush(); err != nil {
			return err
		}
	}
	i, _ := slices.BinarySearchFunc(t.rows, e, byRank)
	if i == t.n {
		return nil
	}
	e.key = slices.Clone(e.key) // or each row would keep its whole block
	e.row = slices.Clone(e.row)
	t.rows = slices.Insert(t.rows, i, e)
	bytes := len(e.key) + len(e.row)
	if len(t.rows) > t.n {
		bytes -= len(t.rows[t.n].key) + len(t.rows[t.n].row)
		t.rows = slices.Delete(t.rows, t.n, t.n+1)
	}
	return t.held.add(bytes)
}

func (t *topN) flush() error {
	slices.SortFunc(t.rows, sortedRow.compare)
	for _, r := range t.rows {
		if err := t.out(r); err != nil {
			return err
		}
	}
	t.rows = slices.Delete(t.rows, 0, len(t.rows))
	t.held.release()
	return nil
}
