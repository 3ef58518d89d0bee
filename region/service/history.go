package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/internal/state/registry"
	"github.com/watershed-db/watershed/region/shard"
)

// unreadable lists the origins of which a generation keeps records that their own regions can't read again now.
func unreadable(st *shard.State, g *shard.Generation) []crdt.RegionID {
	return lists.Filter(g.Origins(), func(origin crdt.RegionID) bool {
		return slices.ContainsFunc(g.SourceStates(origin), func(at shard.SourceState) bool {
			return g.Keeps(&at) && (st.Missed(origin) || st.Seals().Sealed(registry.LogOf(at.Source)))
		})
	})
}

// borrow returns the logs that a replay reads from a mirror's copies. It warns of records that the replay will lack.
func (c replayCall) borrow(ctx context.Context, j *job.Job, id crdt.GenerationID) (all []registry.Borrowed) {
	st := c.o.Router.State(0)
	serving := st.Generation(id)
	if serving == nil { // the job has changed, so the registry refuses the replay
		return nil
	}
	for _, origin := range unreadable(st, serving) {
		var some []registry.Borrowed
		var err error
		switch {
		case !st.Missed(origin):
			err = errors.New("a log there was sealed")
		case c.Workflows.CommonFormat(ctx) < format.Repair:
			err = fmt.Errorf("reading a copy needs format %d", format.Repair)
		default:
			some, err = c.o.Coordinator.Borrow(ctx, j, serving, origin)
		}
		if err != nil {
			c.out.Warnings = append(c.out.Warnings,
				fmt.Sprintf("it can't read all records that the job has of %s (%v): a switch that would lose them is refused", origin, err))
		}
		all = append(all, some...)
	}
	return all
}

// checkRetired fails if a shard lacks windows of a segment whose generation has retired. That had closed them in every region, so this
// one was added or restored since, and has yet to take them from the others.
func (x *segment) checkRetired(st *shard.State, v view) error {
	part, _ := v.lineage.Generation(x.generation)
	g := x.in(st)
	if g == nil || x.upTo == crdt.MaxTime || !part.StoppedForGood() || (x.stage == 0 && st.Format < format.Repair) {
		return nil
	}
	if g.Watermark != crdt.MinTime || g.Horizon >= x.upTo {
		return nil
	}
	advice := "try again"
	if st.Format < format.Repair {
		advice = "run watershed upgrade"
	}
	return status.Errorf(codes.Unavailable, "this region has yet to take the windows of %s from the others: %s, or read --from %s",
		part.Label(), advice, time.UnixMilli(x.upTo).UTC().Format(time.RFC3339Nano))
}
