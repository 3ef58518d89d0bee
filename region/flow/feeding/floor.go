package feeding

import (
	"context"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/pace"
	"github.com/watershed-db/watershed/region/shard"
)

// A feeder records the least floor of the stage that it feeds, and its own stage's horizon stays below that. The feeder of a pattern that
// ReachesBreaks first makes sure that no key needs what would be dropped. Until then it repeats the floor that the outbox has.

// breakCheck is the answer for one window.
type breakCheck struct {
	end  int64
	done bool
	safe bool // no match from there on depends on earlier windows
}

// leastFloor returns the least floor of all shards.
func (f *feeder) leastFloor() int64 {
	floor := int64(crdt.MaxTime)
	for _, t := range f.targets {
		floor = min(floor, t.floor)
	}
	return floor
}

// floor returns the floor to record.
func (f *feeder) floor(g *shard.OutletView) int64 {
	floor := f.leastFloor()
	if end, drops := g.KeptAtFloor(floor); drops && g.Spec.ReachesBreaks() && f.breaks != (breakCheck{end, true, true}) {
		return min(floor, g.Outbox.Floor)
	}
	return floor
}

// checkBreaks precedes floor. It reads once for each window that the shards' floors reach.
func (f *feeder) checkBreaks(ctx context.Context, g *shard.OutletView) (err error) {
	end, drops := g.KeptAtFloor(f.leastFloor())
	if !drops || !g.Spec.ReachesBreaks() || (f.breaks.done && f.breaks.end == end) {
		return nil
	}
	snap, err := f.c.Replica.Snapshot()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, snap.Close()) }()
	if g = f.in(snap.State); g == nil || !g.Fed() {
		return nil
	}
	f.turn.end()
	meter := pace.NewMeter(pace.With(ctx, f.c.Slow))
	g.Working = func() error {
		f.steps.Step()
		return meter.Check()
	}
	needs, err := snap.NeedsWindowsBefore(g.StageView, end)
	if err != nil {
		return fmt.Errorf("find out which records a pattern still needs: %w", err)
	}
	f.breaks = breakCheck{end, true, !needs}
	return nil
}
