package read

import (
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard"
)

// A consistent job's rows are read only at a cut, and a query takes all shards at the same one.

const (
	// cutWithin bounds the wait for a shard to stand at a cut, and that for all shards to stand at the same one.
	cutWithin = 5 * time.Second
	// The pauses between the tries of a query whose shards stand at different cuts. They do so only while a step ends.
	firstCutPause, lastCutPause = 2 * time.Millisecond, 50 * time.Millisecond
)

var (
	errNoCut = status.Error(codes.Unavailable,
		"the job is consistent, and has no rows yet that reflect one cut of all its inputs: resume it if it is paused, try again, or see what it waits for with `watershed explain`")
	errOtherCuts = status.Error(codes.Unavailable,
		"the job is consistent, and its shards have not reached the same cut: try again, or see what it waits for with `watershed explain`")
)

// snapshotAt returns a snapshot for reading some segments. Only the last stage waits for a cut: earlier ones show the job at work.
func snapshotAt(ctx context.Context, r followed, segments ...*segment) (*shard.Snapshot, error) {
	x, needsCut := lists.Find(segments, (*segment).needsCut)
	if !needsCut {
		return r.Snapshot()
	}
	ctx, cancel := context.WithTimeout(ctx, cutWithin)
	defer cancel()
	for {
		changed := r.Changed()
		now, err := r.Snapshot()
		if err != nil || now.Generation(x.generation) == nil {
			return now, err
		}
		atCut := now.AtCut(now.Generation(x.generation))
		if err := now.Close(); err != nil || atCut != nil {
			return atCut, err
		}
		if clock.Await(ctx, changed) != nil {
			return nil, errNoCut
		}
	}
}

func (x *segment) needsCut() bool {
	return x.spec.Plan.Consistent && x.spec.Original().IsLast() && x.spec.Stored == nil
}

// merge is mergeOnce, again and again while the shards of a consistent job stand at different cuts. No row has left by then.
func (s *Server) merge(ctx context.Context, q *query, each func(sortedRow) error) ([]*watershedv1.ShardState, error) {
	backoff, began := clock.Backoff{First: firstCutPause, Last: lastCutPause}, time.Now()
	for {
		states, err := s.mergeOnce(ctx, q, each)
		if !errors.Is(err, errOtherCuts) || time.Since(began) >= cutWithin || !backoff.Sleep(ctx) {
			return states, err
		}
	}
}

// checkOneCut fails unless the answers that cursors have begun reflect the same cut, or none.
func checkOneCut(cursors []*cursor) error {
	if slices.ContainsFunc(cursors, func(c *cursor) bool { return c.state.GetCutId() != cursors[0].state.GetCutId() }) {
		return errOtherCuts
	}
	return nil
}

// awaitLeadersCut waits until the replica has all that its leader has. Otherwise a watcher that comes from another node, or to one that
// replays its log, could get an earlier cut or snapshot than it has seen.
func (w *watch) awaitLeadersCut(ctx context.Context) error {
	if !w.segment.needsCut() && w.subscription == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, cutWithin)
	defer cancel()
	leader, err := w.server.o.Router.Points(ctx, w.replica.Shard(), w.segment.generation)
	if err != nil {
		return w.server.o.Router.Status(err)
	}
	for {
		changed := w.replica.Changed()
		if w.replica.State().Index >= leader.Index {
			return nil
		}
		if clock.Await(ctx, changed) != nil {
			return status.Errorf(codes.Unavailable, "this node's replica of shard %d is behind its leader: try again, or ask another node", w.replica.Shard())
		}
	}
}
