package lifecycle

import (
	"context"
	"fmt"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// unreadable lists the origins of which a generation keeps records that their own regions can't read again now.
func unreadable(st *shard.State, g *shard.Generation) []crdt.RegionID {
	return lists.Filter(g.Origins(), func(origin crdt.RegionID) bool {
		return slices.ContainsFunc(g.SourceStates(origin), func(at shard.SourceState) bool {
			return g.Keeps(&at) && (st.Missed(origin) || st.Seals().Sealed(catalog.LogOf(at.Source)))
		})
	})
}

// borrow returns the logs that a replay reads from a mirror's copies. It warns of records that the replay will lack.
func (c replayCall) borrow(ctx context.Context, j *plan.Plan, id crdt.GenerationID) (all []catalog.Borrowed) {
	st := c.o.Router.State(0)
	serving := st.Generation(id)
	if serving == nil { // the job has changed, so the catalog refuses the replay
		return nil
	}
	for _, origin := range unreadable(st, serving) {
		var some []catalog.Borrowed
		var err error
		if st.Missed(origin) {
			some, err = c.o.Coordinator.Borrow(ctx, j, serving, origin)
		} else {
			err = fmt.Errorf("the replay can't reread the earlier records of a partition in region %s, because an operator has sealed that partition (marked it as ended)", origin)
		}
		if err != nil {
			c.out.Warnings = append(c.out.Warnings,
				fmt.Sprintf("it can't read all records that the job has of %s (%v): a switch that would lose them is refused", origin, err))
		}
		all = append(all, some...)
	}
	return all
}

// checkBorrowed refuses a switch to a replay that can't read the mirror's copies of an excluded region's logs. That is so if it began
// just before the region counted as lost, or if it copies the state of its other inputs. The replaced generation would go on reading
// those copies for rows that are no longer its own, and the region's removal would lose their records.
func (m *Manager) checkBorrowed(ctx context.Context, in *watershedv1.SwitchRequest) error {
	st := m.o.Router.State(0)
	l, _ := st.Catalog().Lineage(in.GetName())
	replay, replays := l.Replay()
	if !replays || replay.Label() != in.GetTo() || in.GetForce() {
		return nil
	}
	to, serving := st.Generation(replay.ID), st.Generation(l.Serving().ID)
	if to == nil || serving == nil {
		return nil
	}
	unread := func(b catalog.Borrowed) bool {
		_, declared := to.SourceState(b.Source)
		copied := replay.CopyOf != crdt.GenerationID{} && l.InheritanceOf(to.ID).From(to.Plan)[b.Source.Input] != plan.NoInput
		return !declared && !copied
	}
	for _, name := range in.GetWithout() {
		origin := crdt.RegionID(name)
		if l.Borrows(to.ID, origin) || slices.Contains(in.GetDropHistory(), name) {
			continue
		}
		mirrored, _ := m.o.Coordinator.Borrow(ctx, to.Plan, serving, origin) // without usable copies, no replay could read them
		if b, found := lists.Find(mirrored, unread); found {
			return status.Errorf(codes.FailedPrecondition, "%s can't read the mirrored copy of topic %s, so it would lose the last records of region %s if that is removed. "+
				"Switch when the region is back or removed, or run `watershed job delete %[1]s` and change the job again if the region was lost only after it began. --force switches anyway",
				replay.Label(), b.Source.Topic, name)
		}
	}
	return nil
}
