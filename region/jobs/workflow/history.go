package workflow

import (
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/switching"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// movesWithin is how long a generation that follows a mirror's copy may stand still.
const movesWithin = time.Second

// allowFor adds to a hold the regions whose history is dropped, and whether the switch may make a seam.
func (w *Runner) allowFor(h *catalog.Hold, in *watershedv1.SwitchRequest) error {
	for _, name := range slices.Compact(slices.Sorted(slices.Values(in.GetDropHistory()))) {
		_, listed := w.Member(name)
		if _, entered := w.catalog().Region(crdt.RegionID(name)); !listed && !entered {
			return status.Errorf(codes.InvalidArgument, "there has never been a region %.64q, so it has no history to drop", name)
		}
		h.Drop = append(h.Drop, crdt.RegionID(name))
	}
	g := w.Router.State(0).Generation(h.To)
	h.Seams = len(h.Drop) > 0 || g == nil || g.Plan.Needs().Pairs
	return nil
}

// removedOf returns those of some regions that were removed.
func (w *Runner) removedOf(regions []crdt.RegionID) []crdt.RegionID {
	return lists.Filter(regions, w.Router.State(0).Regions().Removed)
}

// foresee decides a switch without a hold. caughtUp says that the generation has reached the serving one in the logs of the regions that
// are left out too. If it is behind there all the same, it either follows a mirror's copy that grows, or some shard lacks records.
func (w *Runner) foresee(ctx context.Context, h catalog.Hold, v switching.View, caughtUp bool) (switching.Decision, error) {
	v.Standing = h.Without
	d, err := v.Decide(h, time.Now().UnixMilli())
	if _, lacks := errors.AsType[*switching.LackError](err); lacks && caughtUp && len(h.Without) > 0 && clock.Sleep(ctx, movesWithin) {
		later, failed := w.survey(ctx, v.Lineage, h.Without)
		if failed != nil {
			return d, failed
		}
		later.Standing = later.StandsIn(h.Without, h.To, v)
		d, err = later.Decide(h, time.Now().UnixMilli())
	}
	if lack, lacks := errors.AsType[*switching.LackError](err); lacks && lack.Coming {
		return d, w.lags(ctx, v.Lineage, h, err.Error())
	} else if err != nil {
		return d, refuse("%v", err)
	}
	return d, nil
}

// CheckSent refuses the deletion of a replaced generation while sinks lack rows of it, or retractions that are made from its cells. It
// waits a moment for those that are on their way.
func (w *Runner) CheckSent(ctx context.Context, l catalog.Lineage, g catalog.Generation) error {
	replay, _ := l.Replay()
	if known := w.Router.State(0).Generation(g.ID); g.ID == replay.ID || (known != nil && len(known.Plan.Emit.Sinks) == 0) {
		return nil
	}
	began, err := w.survey(ctx, l, nil)
	late := time.Now().Add(stepWithin)
	for v := began; err == nil; v, err = w.survey(ctx, l, nil) {
		why := v.Unsent(g.ID, began)
		if why == "" {
			return nil
		}
		if time.Now().After(late) || !clock.Sleep(ctx, askEvery) {
			return refuse("%s is still needed: %s; watershed job show %[1]s shows why, and --force deletes it anyway", g.Label(), why)
		}
	}
	if now, _ := w.catalog().Lineage(l.Job); now.At != l.At {
		return nil // the catalog refuses the deletion, which then begins again
	}
	return refuse("not every region has confirmed that the rows of %s were emitted: delete it later, or with --force", g.Label())
}

// unreplayable lists the jobs that keep records of a region. A shard without any of those records hears of them later than
// the others, or never if the region stops first, so all shards of this node are asked.
func (w *Runner) unreplayable(region string) (jobs []string) {
	for _, id := range keyspace.Shards(w.Shards) {
		st := w.Router.State(id)
		if st == nil {
			continue
		}
		for _, g := range st.Generations() {
			for at := range g.Sources(crdt.RegionID(region)) {
				if g.Keeps(at) {
					jobs = append(jobs, g.Plan.Name)
					break
				}
			}
		}
	}
	slices.Sort(jobs)
	return slices.Compact(jobs)
}
