package read

import (
	"bytes"
	"context"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/keyspace"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
)

// maxPlans bounds how often one read is planned, each time with a later timeline.
const maxPlans = 3

// query is a checked scan.
type query struct {
	view
	scan     *watershedv1.ScanRequest
	sel      *selection // in the columns of the serving generation
	segments []*segment // those of the timeline that may have selected rows, in order
	shards   []keyspace.ShardID
	by       int // index of the value to rank by, if the scan asks for a top
}

// withQuery checks a scan, and calls read with it. If read finds that the timeline has changed, this node catches up and calls it again.
func (s *Server) withQuery(ctx context.Context, scan *watershedv1.ScanRequest, read func(*query) error) error {
	for plans := 1; ; plans++ {
		v, err := s.view(ctx, scan.GetSelection().GetJob())
		if err == nil {
			err = s.checkRegion(v, scan.GetSelection())
		}
		if err == nil {
			v, err = v.ofStage(scan.GetSelection().GetStage())
		}
		if err == nil && v.intermediate() {
			err = s.o.CheckStage(ctx, v.serving().Spec)
		}
		if err != nil {
			return err
		}
		q, err := newQuery(v, scan)
		if err == nil {
			err = read(q)
		}
		switch {
		case status.Code(err) != codes.Aborted:
			return err
		case plans == maxPlans && scan.GetSelection().GetTimeline() != nil:
			return errOtherTimeline
		case plans == maxPlans:
			return errBeginAgain
		}
		if err := s.SyncCatalog(ctx, "which timeline the job has"); err != nil {
			return err
		}
	}
}

// reasonSwitched is the ErrorDetail.reason of errBeginAgain.
const reasonSwitched = "switched"

// errBeginAgain ends a read that can't go on with another timeline. Clients retry after its code.
var errBeginAgain = router.WithReason(codes.Unavailable, reasonSwitched, "the job switched to another generation (version of the job) during the read: try again")

func newQuery(v view, scan *watershedv1.ScanRequest) (*query, error) {
	if want := scan.GetSelection().GetTimeline(); want != nil && !bytes.Equal(want, v.id()) {
		return nil, errOtherTimeline
	}
	g := v.serving()
	if err := readable(g); err != nil {
		return nil, err
	}
	sel, err := newSelection(g.Spec, g.Secret, scan.GetSelection())
	if err != nil {
		return nil, err
	}
	q := &query{view: v, scan: scan, sel: sel, segments: segmentsOf(v, sel), shards: sel.shards(g.Shards)}
	if err := q.checkStages(); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(q.segments, func(x *segment) bool { return x.keys == nil }) {
		q.shards = g.Shards.IDs()
	}
	if scan.GetTop() == 0 {
		return q, nil
	}
	names := answer.Columns(g.Spec).GetValues()
	q.by = slices.Index(names, scan.GetBy())
	if q.by < 0 {
		return nil, status.Errorf(codes.InvalidArgument, "%q is not a value column of job %s, which has %q", scan.GetBy(), g.Plan.Name, names)
	}
	if scan.GetTop() > MaxTop {
		return nil, status.Errorf(codes.InvalidArgument, "the request asks for the top %d rows, and the limit is %d", scan.GetTop(), MaxTop)
	}
	return q, nil
}

// forwarded returns the scan for another node, which must answer from the same timeline.
func (q *query) forwarded() *watershedv1.ScanRequest {
	scan := proto.CloneOf(q.scan)
	scan.Selection.Timeline = q.id()
	if !q.sel.local { // a complete read is linearizable too
		scan.Selection.Consistency = watershedv1.Consistency_CONSISTENCY_LINEARIZABLE
	}
	return scan
}

// rank puts a top before out if the scan asks for the greatest rows. done flushes it.
func (q *query) rank(held *gathered, out func(sortedRow) error) (each func(sortedRow) error, done func() error) {
	if q.scan.GetTop() == 0 {
		return out, func() error { return nil }
	}
	t := &topN{n: int(q.scan.GetTop()), held: held, out: out}
	return t.add, t.flush
}

// readable fails for a job whose rows no shard keeps.
func readable(g *shard.StageView) error {
	if !g.Spec.Needs().Owner {
		return nil
	}
	return status.Errorf(codes.FailedPrecondition, "job %s can't be queried: it has a fold (stateful UDF), whose rows go only to its sinks. Read the rows there; `watershed job show` reports the job's progress", g.Name)
}
