package emission

import (
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/timing"
	"github.com/watershed-db/watershed/internal/transaction"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
)

// A volatile sink may lose its last commits, or all of them. Its cursor is lost with them, so a cursor that is behind the outbox shows
// the loss. For that the cursor follows every batch, also one without rows, and is written again while nothing is sent.

// probeEvery is how often the cursor of an idle sink is written again, if the sink may lose commits.
const probeEvery = 5 * time.Second

// renewEvery returns how long the sink's cursor may go without being written.
func (r *runner) renewEvery(st *shard.State, g *shard.OutletView) time.Duration {
	switch {
	case probed(g):
		return r.e.probe
	case r.extentLags:
		return min(r.lastThrottle()+extentWithin, r.e.renew)
	}
	return r.e.renew
}

// A topic's cursor lies apart from its rows, and outlives them. So the outlet watches the topic, and the cursor has the topic's extent
// for the next leader. A cursor is sent ahead of its batch, so the last batch's extent needs a cursor of its own.

// extentWithin is how long after the last batch that cursor is written. By then the node has also seen the partitions' leader epochs.
const extentWithin = timing.ExtentCommit

// watched reports whether an outlet tells of losses by itself, as long as it is open.
func watched(g *shard.OutletView) bool {
	return sinks.KindOf(g.Outbox.Outlet).Watched
}

// watch begins to watch the sink that was just opened, and returns what it has lost since its last cursor, which may be nil.
func (r *runner) watch(last *cursor) (loss error) {
	outlet, ok := r.outlet.Sink().(emit.Watched)
	if !ok {
		return nil
	}
	return outlet.Watch(last.extent(), func() { clock.Wake(r.wake) })
}

// extent returns the Extent of a cursor that may be nil.
func (c *cursor) extent() string {
	if c == nil {
		return ""
	}
	return c.Extent
}

// withExtent returns a cursor for an outlet's open transaction.
func withExtent(c cursor, outlet transaction.Sink[rows.Row, string]) cursor {
	if outlet, ok := outlet.(emit.Watched); ok && c.Tells {
		c.Extent = outlet.Extent()
	}
	return c
}
