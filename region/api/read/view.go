package read

import (
	"context"
	"fmt"
	"slices"

	"github.com/zeebo/xxh3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// errOtherTimeline says that a read was planned with a timeline that a shard, or another node, has left behind.
var errOtherTimeline = status.Error(codes.Aborted, "the job switched to another generation (version of the job) during the read: try again")

// reasonOtherRegion tells a client that a node of another region may answer.
const reasonOtherRegion = "other region"

// view is what a name means to a read, as far as this node knows: a job's timeline, or one generation.
type view struct {
	lineage  catalog.Lineage
	timeline catalog.Timeline // of one segment if the name is a generation's; with cutovers, their outline
	follows  bool             // the name is the job's
	known    *shard.State     // has the generations of the timeline
	stage    *plan.Stage      // that is read; nil for the job's rows
}

func newView(l catalog.Lineage, only *catalog.Generation, st *shard.State) view {
	if only != nil {
		return view{l, catalog.Timeline{{After: crdt.MinTime, Generation: only.ID}}, false, st, nil}
	}
	return view{l, l.Assignment().Outline(), true, st, nil}
}

// serving returns the generation of the last segment, at the stage that is read. It gives an answer its columns.
func (v view) serving() *shard.StageView { return v.in(v.known, v.timeline.Last().Generation) }

// assignment returns which generations the read takes its rows from.
func (v view) assignment() catalog.Assignment {
	if v.follows && len(v.lineage.Cutovers) > 0 {
		return v.lineage.Assignment()
	}
	return catalog.Assignment{Timeline: v.timeline}
}

// divided reports whether that is more than one.
func (v view) divided() bool { return len(v.timeline) > 1 || len(v.assignment().Cutovers) > 0 }

// id identifies the timeline. Edits that leave it as it is, such as a pause, don't disturb reads.
func (v view) id() []byte {
	id := v.timeline[0].Generation
	if v.divided() {
		id = xxh3.Hash128(v.assignment().AppendTo(nil)).Bytes()
	}
	return id[:]
}

// knownTo reports whether a shard has all generations of the timeline.
func (v view) knownTo(st *shard.State) bool {
	unknown := func(s catalog.Segment) bool {
		return s.Generation != crdt.GenerationID{} && st.Generation(s.Generation) == nil
	}
	return !slices.ContainsFunc(v.timeline, unknown) &&
		!slices.ContainsFunc(v.assignment().Cutovers, func(c catalog.Cutover) bool { return slices.ContainsFunc(c.Before, unknown) })
}

// compare returns 0 if a shard was told of the view's timeline, less if it has an earlier one, and more if it has a later one.
func (v view) compare(st *shard.State) int {
	if !v.follows {
		return 0
	}
	told := shard.LastTell[*catalog.TellLineages](st).Named(v.lineage.Job)
	switch {
	case told == nil && !v.divided(), told != nil && told.Assignment().Equal(v.assignment()):
		return 0
	case told != nil && catalog.Earlier(v.lineage.At, told.At):
		return 1
	}
	return -1
}

// awaitView waits for a replica that is behind the view. Its rows would be right, but the next read, at a node that is behind
// too, could go back to the earlier timeline.
func (s *Server) awaitView(ctx context.Context, r *replica.Replica, v view) (at *shard.State, err error) {
	err = s.awaitJob(ctx, r, func(st *shard.State) bool {
		at = st
		order := v.compare(st)
		return order > 0 || v.knownTo(st) && order == 0
	})
	if err != nil {
		return nil, status.Errorf(codes.Unavailable, "shard %d has not yet received the current version of the job: try again", r.Shard())
	}
	return at, v.check(at)
}

// outdated reports whether a shard that has reached the view has gone on to another timeline. It may drop a generation before it is told.
func (v view) outdated(st *shard.State) bool {
	return v.compare(st) > 0 || v.divided() && !v.knownTo(st)
}

// check fails unless a shard that has reached the view can still answer by it.
func (v view) check(st *shard.State) error {
	switch {
	case v.outdated(st):
		return errOtherTimeline
	case !v.knownTo(st):
		return status.Error(codes.NotFound, "the job was deleted")
	}
	return nil
}

// view resolves a name. It waits a moment for a job that was just applied and may not have reached this node.
func (s *Server) view(ctx context.Context, name string) (v view, err error) {
	if s.o.Router.Replica(0).Damage() != nil { // a damaged replica may know no jobs
		return s.viewElsewhere(name)
	}
	known := func(st *shard.State) bool {
		l, only, ok := st.Catalog().Resolve(name)
		v = newView(l, only, st)
		return ok && v.knownTo(st)
	}
	err = s.Find(ctx, "job", name, known)
	if _, _, there := s.o.Router.State(0).Catalog().Resolve(name); there && status.Code(err) == codes.NotFound {
		if err = s.awaitJob(ctx, s.o.Router.Replica(0), known); err != nil {
			return v, status.Errorf(codes.Unavailable, "shard 0 has not yet received job %q from the catalog: try again", name)
		}
	}
	if err == nil && !v.serving().Spec.Needs().Shards {
		return v, status.Errorf(codes.NotFound, "%s is a pipe (a stateless topic-to-topic job), which has no state to query: read its output from topic %s", name, v.serving().Plan.Forwards())
	}
	if err == nil {
		err = s.checkRunsHere(v)
	}
	return v, err
}

// checkRunsHere refuses a read of a job that runs in other regions. It is not passed on, since the rows would come through this one.
func (s *Server) checkRunsHere(v view) error {
	if g := v.serving(); g.Dormant() {
		return router.WithReason(codes.FailedPrecondition, reasonOtherRegion, "job %s runs only in %s, and %s has none of its rows: ask a node there",
			v.lineage.Job, g.Plan.Scope.Where(), s.o.Region)
	}
	return nil
}

// checkRegion refuses a read that wants another region's rows of a regional job, or does not say whose. Behind a load balancer, such a
// read would get other rows each time.
func (s *Server) checkRegion(v view, selection *watershedv1.Selection) error {
	g, wanted := v.serving(), selection.GetRegion()
	switch {
	case !g.Regional() || wanted == s.o.Region:
		return nil
	case wanted != "":
		return router.WithReason(codes.FailedPrecondition, reasonOtherRegion, "job %s is regional, and this node has the rows of %s, not of %.64s: ask a node there",
			v.lineage.Job, s.o.Region, wanted)
	case s.o.OnlyRegion || len(g.Plan.Scope.Regions) == 1 || selectsNoWindow(selection):
		return nil
	}
	return status.Errorf(codes.InvalidArgument, "job %s is regional, so each region has other rows: name the region to read, as with --region %s, "+
		"WATERSHED_REGION or SET region = '%[2]s'", v.lineage.Job, s.o.Region)
}

// selectsNoWindow reports whether a selection asks only for columns and positions.
func selectsNoWindow(s *watershedv1.Selection) bool {
	return s.GetEndsAfterMs() == crdt.MaxTime || s.FromMs != nil && s.ToMs != nil && *s.FromMs >= *s.ToMs
}

// columns returns the columns of an answer, which for a regional job say whose rows it has.
func (s *Server) columns(q *query) *watershedv1.Columns {
	columns := answer.PublicColumns(q.sel.spec)
	if q.serving().Regional() {
		columns.Region = s.o.Region
	}
	return columns
}

// viewElsewhere resolves a name by what the shards other than 0 were told.
func (s *Server) viewElsewhere(name string) (view, error) {
	for i := 1; i < s.o.Router.Shards(); i++ {
		st := s.o.Router.State(keyspace.ShardID(i))
		if st == nil {
			continue // this node has no replica of it
		}
		if v, ok := toldView(st, name); ok && v.knownTo(st) {
			return v, s.checkRunsHere(v)
		}
	}
	return view{}, fmt.Errorf("shard 0: %w", replica.ErrDamaged)
}

// toldView resolves a name in one shard.
func toldView(st *shard.State, name string) (v view, ok bool) {
	for _, g := range st.Generations() {
		l := catalog.PlainLineage(g.Name, g.ID)
		if told := st.Lineage(g); told != nil {
			l = *told
		}
		if l.Job == name {
			return newView(l, nil, st), true
		}
		if only, _ := l.Generation(g.ID); only.Label() == name {
			v, ok = newView(l, &only, st), true
		}
	}
	return v, ok
}

// generationName returns the name that a generation's rows have in answers: none while it is its job's first and only one.
func generationName(st *shard.State, g *shard.StageView) string {
	l := st.Lineage(g.Generation)
	if l == nil || len(l.Generations) == 1 && l.Generations[0].Number == 1 {
		return ""
	}
	x, _ := l.Generation(g.ID)
	return x.Label()
}
