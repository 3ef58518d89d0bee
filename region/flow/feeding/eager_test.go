package feeding

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/beat"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard"
)

const runningSums = `
name: sums
stages:
  a:
    sources: [{topic: events, format: json, time: {field: ts, unit: ms}, key: [k], columns: {k: int, v: int}, aggregates: {n: sum(v)}}]
    window: {global: true, every: change}
  b: {sources: [{stage: a, key: [k], aggregates: {n: sum(n)}}], window: {global: true, every: change}}
sources: [{stage: b, key: [k], aggregates: {n: sum(n)}}]
window: {global: true, every: change}
`

// deferring is a machine that calls a function while a deferred command waits.
type deferring struct {
	*machine
	meanwhile func(*shard.OutletView)
}

func (d deferring) ProposeDeferred(ctx context.Context, c shard.Command, g *shard.OutletView, _ time.Duration) (shard.Result, error) {
	d.meanwhile(g)
	return d.Propose(ctx, c)
}

// trickle passes some records through all stages, one at a time. The watermark stands still.
func (r *region) trickle(records int, pause time.Duration) {
	for range records {
		r.put(0, 100, 1, 1, 1)
		r.pass(pause)
	}
}

func TestASteadyPassTakesOneCommitForEachStage(t *testing.T) {
	const entries = 5 // the Advance, and for each edge a Feed and a FeedDone
	for name, c := range map[string]struct {
		pause   time.Duration
		commits int
	}{
		"steady":       {40 * time.Millisecond, 3},
		"rare records": {beat.SteadyWithin + time.Millisecond, 5},
	} {
		r := newRegionOfRounds(t, 1, runningSums, usualLimits)
		r.trickle(2, c.pause)
		m, deferred := r.machines[0], 0
		r.feeders[0][0].c.Replica = deferring{m, func(*shard.OutletView) { deferred++ }}
		before := m.AppliedIndex()
		r.trickle(1, c.pause)
		if got := int(m.AppliedIndex() - before); got != entries || got-deferred != c.commits {
			t.Errorf("%s: a pass takes %d entries in %d commits, want %d in %d", name, got, got-deferred, entries, c.commits)
		}
	}
}

func TestAnEagerFeederOpensNoPlanWhileItsStageIsTorn(t *testing.T) {
	r := newRegionOfRounds(t, 1, runningSums, usualLimits)
	r.trickle(2, 40*time.Millisecond)
	first, second := r.feeders[0][0], r.feeders[0][1]
	feedSecond := func() error {
		r.put(0, 100, 1, 1, 1)
		r.flush()
		_, err := r.step(first)
		return err
	}
	r.must(feedSecond())

	errCut := errors.New("the round breaks off")
	second.c.Replica = deferring{r.machines[0], func(g *shard.OutletView) {
		r.carry = func(_ keyspace.ShardID, f *shard.Feed, apply func()) error {
			if st := r.machines[0].State(); !st.GivesInput(f, g) || st.GivesInput(f, first.in(st)) {
				t.Error("the first edge's Feed must count as input of the second feeder alone")
			}
			f.More, f.Torn = true, true
			apply()
			return errCut
		}
		if err := feedSecond(); !errors.Is(err, errCut) {
			t.Fatal(err)
		}
	}}
	_, err := r.step(second)
	r.must(err)
	if g := second.in(r.machines[0].State()); g.Fed() || g.Outbox.Pending == 0 || g.Outbox.Open != nil {
		t.Errorf("the stage is whole: %t; its feeder has %+v", g.Fed(), g.Outbox)
	}
}
