package read

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// previewWithin bounds the wait for a preview, which the read may have begun itself.
const previewWithin = 10 * time.Second

// reasonNoPoints is the ErrorDetail.reason of a read of a later stage that names points.
const reasonNoPoints = "no points"

// ofStage returns the view of one entry of `stages` or of a stored input, in the generation that serves. With "" it returns the view as it is.
func (v view) ofStage(name string) (view, error) {
	if name == "" {
		return v, nil
	}
	g := v.serving()
	stage, ok := lists.Find(slices.Concat(g.Plan.NamedStages(), g.Plan.StoredInputs()), func(s *plan.Stage) bool { return s.Name == name })
	if !ok {
		return v, unknownStage(v.lineage.Job, g.Plan, name)
	}
	v.timeline, v.follows, v.stage = catalog.Timeline{{After: crdt.MinTime, Generation: g.ID}}, false, stage
	return v, nil
}

func unknownStage(job string, p *plan.Plan, name string) error {
	list := func(stages []*plan.Stage) string {
		return cmp.Or(strings.Join(lists.Map(stages, func(s *plan.Stage) string { return s.Name }), ", "), "none")
	}
	why := fmt.Sprintf("job %s has no stage %.64q; its stages are: %s; its stored inputs are: %s", job, name, list(p.NamedStages()), list(p.StoredInputs()))
	if slices.ContainsFunc(p.Sources(), func(in plan.Input) bool { return plan.SourceName(&in) == name }) {
		why += ". It does not store the single records of that source: read its topic with `watershed consume`, or give the source the option unique"
	}
	return status.Error(codes.InvalidArgument, why)
}

// intermediate reports whether the view reads other rows than the job's results.
func (v view) intermediate() bool {
	return v.stage != nil && (v.stage.Stored != nil || v.stage.Number != v.serving().Plan.Last().Number)
}

// in returns the stage of a generation that the view reads in a shard, or nil.
func (v view) in(st *shard.State, id crdt.GenerationID) *shard.StageView {
	switch {
	case v.stage != nil && v.stage.Stored != nil: // a preview has the same records
		return st.Generation(id).Stage(v.stage.Number).As(v.stage)
	case v.stage != nil:
		return st.Generation(id).Stage(v.stage.Number).ForQueries().As(v.stage)
	case id == v.timeline.Last().Generation: // the open windows are that one's
		return st.Generation(id).Result().ForQueries()
	}
	return st.Generation(id).Result()
}

// in returns the stage that the segment reads in a shard, or nil.
func (x *segment) in(st *shard.State) *shard.StageView {
	return st.Generation(x.generation).Stage(x.stage).As(x.spec)
}

// checkStages refuses what a later stage can't answer. No points say what it holds, since each shard feeds it at its own pace.
func (q *query) checkStages() error {
	const instead = "rows that are marked complete lack nothing, and `watershed job show` has each stage's watermark"
	later := func(x *segment) bool { return x.stage > 0 }
	switch {
	case len(q.sel.seen) > 0 && later(q.segments[len(q.segments)-1]):
		return router.WithReason(codes.InvalidArgument, reasonNoPoints, "the rows of job %s come from a later stage, which can't wait for points: %s", q.lineage.Job, instead)
	case q.scan.GetSelection().GetComplete() != nil && slices.ContainsFunc(q.segments, later):
		return status.Errorf(codes.InvalidArgument, "job %s has several stages, so it does not support complete reads, which wait for all input up to a given time. Read without the option `complete`: %s", q.lineage.Job, instead)
	}
	return nil
}

// awaitFed waits until all shards have fed the stage that a segment reads, but only a moment unless one is busy.
func (s *Server) awaitFed(ctx context.Context, r *replica.Replica, x *segment) {
	if x.stage == 0 || x.spec.Stored != nil {
		return
	}
	if x.upTo == crdt.MaxTime {
		s.demandOpenWindows(ctx, r, x.generation)
	}
	fed := func(st *shard.State) bool { // the read checks again
		g := x.in(st)
		return checkFed(g) == nil && (g == nil || x.upTo != crdt.MaxTime || !x.needsCut() || g.Queried() == g.Plan.WorksForQueries())
	}
	if x.spec.IsPreview() && !fed(r.State()) {
		_ = s.awaitBusy(ctx, r, previewWithin, s.o.Router.Local().All(), fed)
	} else {
		_ = s.awaitJob(ctx, r, fed)
	}
}

// checkFed fails for a stage that lacks rows because a shard has not fed it. g may be nil.
func checkFed(g *shard.StageView) error {
	if g == nil || g.Spec.Stored != nil || g.Fed() {
		return nil
	}
	if limit, lacks := g.Lacks(g.Horizon); lacks {
		return errWithheld(g, limit)
	}
	from, _ := g.SlowestFeeder()
	if g.Spec.IsPreview() && g.Stage(g.Spec.Original().Number).Fed() {
		return status.Errorf(codes.Unavailable, "job %s is computing its rows with the open windows, as it does after its first query in a region, and waits for shard %d: try again",
			g.Plan.Name, from)
	}
	return status.Errorf(codes.Unavailable, "job %s has no rows yet: its stage %[3]s is still waiting for the first batch from shard %[2]d of the upstream stage. Try again, or see `watershed explain %[1]s`",
		g.Plan.Name, from, answer.StageLabel(g.Spec))
}

// toAnswerState is answer.ShardState for rows of the stage that g shows. Those of a later stage or of a cut reflect no points.
func toAnswerState(r *replica.Replica, region string, st *shard.State, g *shard.StageView, omitPoints bool) *watershedv1.ShardState {
	state := answer.ShardState(r, region, st, g, omitPoints || g.Number() > 0 || g.Plan.Consistent)
	if g.Spec.Original().IsLast() {
		state.CutId = uint64(g.ShownCut())
	}
	return state
}
