package emission

import (
	"context"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/transaction"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// A former owner's topic has rows that no other region's has. So its leader goes on watching that topic, and asks the present owner
// for a repair when it loses some. The owner then writes them to its own topic.

// formerOutlets lists the watched outlets through which the region has sent rows as an owner, and sends none now.
func (e *Emission) formerOutlets() (list []outletID) {
	st := e.c.Replica.State()
	if st.Owns() || e.c.AskOwner == nil {
		return nil
	}
	for _, g := range st.Generations() {
		for outlet, box := range g.Outboxes() {
			if g.Sends() && box.Role != outbox.Standby && !box.EveryRegion(g.Plan) && box.Last > 0 && box.Open == nil && watched(g.For(outlet)) {
				list = append(list, outletID{g.ID, outlet})
			}
		}
	}
	return list
}

// former watches one of those outlets.
type former struct {
	e *Emission
	outletID
	outlet transaction.Writer[rows.Row, string]
	wake   chan struct{}
}

func (e *Emission) startFormer(ctx context.Context, n outletID) (*former, func()) {
	f := &former{e: e, outletID: n, wake: make(chan struct{}, 1)}
	return f, func() {
		for backoff := (clock.Backoff{First: firstPause, Last: maxPause}); ; {
			if err := f.watch(ctx); err != nil {
				e.c.Logger.Debug("the topics of a former owner are not watched", "sink", n.sink, "error", err)
			} else {
				backoff.Reset()
			}
			if !backoff.Sleep(ctx) {
				return
			}
		}
	}
}

// watch opens the outlet, has a known loss repaired, and returns at the next one.
func (f *former) watch(ctx context.Context) error {
	defer f.outlet.Close()
	g := f.in(f.e.c.Replica.State())
	if g == nil || f.e.c.Replica.State().Owns() { // the supervisor ends it soon
		return nil
	}
	err := f.outlet.Fence(func() (transaction.Sink[rows.Row, string], error) {
		return f.e.c.Sinks.Open(ctx, f.e.spec(g, f.sink, 0))
	})
	if err != nil {
		return err
	}
	var last *cursor
	err = f.outlet.Resume(ctx, f.e.c.Replica.Linearizable, func(found []string) (err error) {
		last, err = lastCursor(found)
		return err
	})
	outlet, isWatched := f.outlet.Sink().(emit.Watched)
	if err != nil || !isWatched {
		return err
	}
	loss := outlet.Watch(last.extent(), func() { clock.Wake(f.wake) })
	if loss == nil && last == nil {
		loss = errCursorBehind
	}
	if loss != nil {
		f.e.c.Metrics.bySink.refills.WithLabelValues(g.Plan.Name, f.sink).Inc()
		f.e.c.Logger.Warn("the sink has lost rows that this region had committed, or may have: the owner is asked for a repair",
			"job", g.Name, "sink", f.sink, "why", loss)
		if err := f.e.c.AskOwner(ctx, f.id, f.sink); err != nil {
			return fmt.Errorf("ask the shard's owner region to repair the sink: %w", err)
		}
	}
	return f.renew(ctx, outlet, last)
}

// renew keeps the cursor, which may be nil, from expiring and its extent up to date, until the next loss.
func (f *former) renew(ctx context.Context, outlet emit.Watched, last *cursor) error {
	due := time.NewTimer(extentWithin)
	defer due.Stop()
	for !outlet.Lost() {
		select {
		case <-ctx.Done():
			return nil
		case <-f.wake:
		case <-due.C:
			if last == nil {
				continue
			}
			if err := f.outlet.Commit(ctx, withExtent(*last, f.outlet.Sink()).String()); err != nil {
				return err
			}
			due.Reset(f.e.renew)
		}
	}
	return nil
}
