package service

import (
	"context"
	"errors"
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
			err = errors.New("the replay can't reread that region's earlier records: one of its partitions was sealed, which marks its old records as ended")
		case c.Workflows.CommonFormat(ctx) < format.History:
			err = fmt.Errorf("reading another region's records from a copy of its topic needs format %d: run watershed upgrade", format.History)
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
