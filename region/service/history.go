package service

import (
	"context"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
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
func (c replayCall) borrow(ctx context.Context, j *plan.Plan, id crdt.GenerationID) (all []registry.Borrowed) {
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
			err = fmt.Errorf("the replay can't reread the earlier records of a partition in region %s, because an operator has sealed that partition (marked it as ended)", origin)
		case c.Workflows.CommonFormat(ctx) < format.History:
			err = fmt.Errorf("reading the records of region %s from a mirrored topic needs storage format %d: run `watershed upgrade --to %[2]d`", origin, format.History)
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
