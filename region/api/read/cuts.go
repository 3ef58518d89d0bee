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
	"github.com/watershed-db/watershed/region/raft/replica"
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
	if !slices.ContainsFunc(segments, (*segment).needsCut) {
		return r.Snapshot()
	}
	ctx, cancel := context.WithTimeout(ctx, cutWithin)
	defer cancel()
	for {
		changed := r.Changed()
		now, err := r.Snapshot()
		if err != nil || slices.ContainsFunc(segments, func(x *segment) bool { return now.Generation(x.generation) == nil }) {
			return now, err
		}
		atCut, err := atCuts(now, segments)
		if err = errors.Join(err, now.Close()); err != nil || atCut != nil {
			return atCut, err
		}
		if clock.Await(ctx, changed) != nil {
			return nil, errNoCut
		}
	}
}

// atCuts returns a snapshot in which the generations of all segments may be shown, or nil. Each takes its own steps. The view of a last
// cut is not up to date, so it serves only if the newest generation is consistent.
func atCuts(now *shard.Snapshot, segments []*segment) (*shard.Snapshot, error) {
	shows := func(then *shard.Snapshot) bool {
		return lists.All(segments, func(x *segment) bool { return x.isShown(then.State, now.State) })
	}
	if shows(now) {
		return now.Share(), nil
	}
	if !segments[len(segments)-1].needsCut() {
		return nil, nil
	}
	for _, x := range segments {
		then := now.AtCut(now.Generation(x.generation))
		if then == nil {
			continue
		}
		if shows(then) {
			return then, nil
		}
		if err := then.Close(); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// isShown reports whether a state may answer for the segment, given the present one. Before a first query it lacks open windows.
func (x *segment) isShown(then, now *shard.State) bool {
	g, present := then.Generation(x.generation), now.Generation(x.generation)
	return g != nil && (!x.needsCut() || (g.ShownCut() != 0 && g.Queried() == present.Queried() && then.Serves(g) == now.Serves(present)))
}

// cutIn names the cuts of all the query's segments in a state. It is 0 without any.
func (q *query) cutIn(st *shard.State) (sum uint64) {
	for _, x := range lists.Filter(q.segments, (*segment).needsCut) {
		sum += uint64(st.Generation(x.generation).ShownCut())
	}
	return sum
}

// awaitCutOfPoints follows the wait for some records in a consistent job, whose rows have them only from a later cut on.
func (q *query) awaitCutOfPoints(ctx context.Context, r *replica.Replica, x *segment) error {
	first := r.State()
	g, namesRecords := first.Generation(x.generation), len(x.seen) > 0 || q.scan.GetSelection().GetComplete() != nil
	if !namesRecords || x.stage > 0 || g == nil || !g.Plan.Consistent || first.Retired(g) {
		return nil
	}
	points := g.Points()
	has := func(st *shard.State) bool {
		now := st.Generation(x.generation)
		return now == nil || (now.First().Cut() != 0 && now.CutHas(points))
	}
	if r.Await(ctx, cutWithin, has) != nil {
		return errNoCut
	}
	return nil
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
