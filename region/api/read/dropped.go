package read

import (
	"time"

	"google.golang.org/grpc/codes"

	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
)

// reasonDropped is the ErrorDetail.reason of a query that reaches past the rows which a job has kept for its sinks.
const reasonDropped = "dropped"

// checkDropped fails if a query would give only a part of its rows, although nobody has chosen a retention.
func (q *query) checkDropped(st *shard.State) error {
	if q.scan.GetSelection().GetOnlyRetained() || q.intermediate() || q.sel.from >= q.sel.to {
		return nil
	}
	for _, x := range q.segments {
		g := x.in(st)
		first, last, dropped := g.Dropped()
		if g.Spec.Window.Kind == keyspace.Session { // its span begins with a start
			last = lastLostStart(g.Spec.Window, last) + 1
		}
		if span := x.span(g); dropped && span.From < min(last, span.To) && span.To >= first {
			return router.WithReason(codes.FailedPrecondition, reasonDropped, "job %s keeps its rows only as long as its sinks need them, and has "+
				"dropped those up to %s: read the sink, select later rows with --from or a condition on window_start, or give the job a retention",
				g.Plan.Name, time.UnixMilli(last).UTC().Format(time.RFC3339))
		}
	}
	return nil
}
