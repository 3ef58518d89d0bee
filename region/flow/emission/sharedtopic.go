package emission

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Generations that divide a topic have a cursor each, but one may have sent the rows of another. So a generation writes its cursor after
// each switch, which reveals old disks from before it even if the generation has sent nothing since. And in a topic that appends each
// row once, each generation looks up rows in the windows in which any sibling does.

// lineageSign stands before a cursor's Lineage.
const lineageSign = " # "

// allWindows includes the global one.
const allWindows windowsUpTo = math.MaxUint64

// cursorSummary is what a runner's siblings need of its cursor.
type cursorSummary struct {
	lineage  crdt.GenerationID
	doubtful windowsUpTo
	asked    uint64 // of the pending repair for which the topic was read
}

// lineageID returns the id of the Lineage that the shard was told, or zero.
func lineageID(st *shard.State, g *shard.OutletView) crdt.GenerationID {
	if l := st.Lineage(g.Generation); l != nil {
		return l.At
	}
	return crdt.GenerationID{}
}

// dividesTopic reports whether a generation has or had some of the rows of a topic, but not all. Flat files count as a topic.
func dividesTopic(g *shard.OutletView) bool {
	return g.Outbox.Share.Digest() != 0 && (watched(g) || looksUp(g)) && (g.Outbox.Last > 0 || g.Outbox.Serves())
}

// forgotSwitch reports whether the cursor was written after a switch that the shard does not know. Another generation may then have sent
// rows that this one takes for its own. A correction that was undone is in no later Lineage, but the cursor has counted it.
func (e *evidence) forgotSwitch(st *shard.State, g *shard.OutletView) bool {
	if e.last == nil || e.last.Lineage == (crdt.GenerationID{}) {
		return false
	}
	return forgotLineage(st, g, e.last) || e.last.Count > g.Outbox.Count
}

// errOutdatedJob says that a region writes nothing, since its state is from before a change of the job.
var errOutdatedJob = errors.New("the job has changed since this region's disks or checkpoint were written, so the region writes no rows until it has that change")

// awaitForgottenSwitch keeps a generation from appending by a query that may have been replaced, since no repair can take those rows
// back. A consistent one waits too, since its successor may have shown later cuts. It goes on once the shard has the cursor's Lineage, or
// every region has shown that the change is lost. A region that is only cut off knows the Lineage of its own cursors, and never waits here.
func (r *runner) awaitForgottenSwitch(ctx context.Context, st *shard.State, g *shard.OutletView, found []string) error {
	last, _ := lastCursor(found) // resumePoint has read them
	appends := slices.ContainsFunc(g.Plan.Emit.SinksOf(r.sink), sinks.Appends)
	if (!appends && !g.Plan.Consistent) || !forgotLineage(st, g, last) || r.e.c.AwaitCatalog == nil {
		return nil
	}
	if err := r.e.c.AwaitCatalog(ctx); err != nil {
		return fmt.Errorf("%w: %w", errOutdatedJob, err)
	}
	now := r.e.c.Replica.State()
	if current := r.in(now); current == nil || lineageID(now, current) != lineageID(st, g) {
		return errRenewed
	}
	return nil
}

// forgotLineage reports whether a cursor, which may be nil, names a later Lineage than the shard knows.
func forgotLineage(st *shard.State, g *shard.OutletView, c *cursor) bool {
	return c != nil && c.Lineage != (crdt.GenerationID{}) && catalog.Earlier(lineageID(st, g), c.Lineage)
}

// summarizeCursor publishes the cursor for the siblings, and reports whether it must be read or written again first.
func (r *runner) summarizeCursor(st *shard.State, g *shard.OutletView) (outdated bool) {
	if !dividesTopic(g) {
		return false
	}
	if c := &r.cursor; r.outlet.IsOpen() {
		summary := cursorSummary{lineage: c.Lineage, doubtful: max(c.Unaccounted, c.Vanished)}
		if r.appended.loaded {
			summary.asked = r.appended.asked
		}
		r.summary.Store(&summary)
	}
	summary := r.summary.Load()
	return summary == nil || summary.lineage != lineageID(st, g)
}

// siblingDoubt is what an outlet knows of the rows that its siblings' outboxes don't account for.
type siblingDoubt struct {
	windows windowsUpTo // by their cursors
	// unbounded says that a sibling has yet to read the topic, or can't open it. Such rows may then be in any window.
	unbounded bool
	// awaited says that a sibling is about to read or write its cursor. No batch may go before that.
	awaited bool
}

func (r *runner) siblingDoubt(st *shard.State, g *shard.OutletView) (d siblingDoubt) {
	for _, sibling := range st.SinkSiblings(g) {
		if !dividesTopic(sibling) || !st.Emits(sibling) {
			continue
		}
		id, pending := outletID{sibling.ID, r.sink}, &sibling.Outbox.PendingRepair
		var summary *cursorSummary
		if other, runs := r.e.runners.Runner(id); runs {
			summary = other.summary.Load()
		}
		switch {
		case summary != nil && summary.lineage == lineageID(st, sibling):
			d.windows = max(d.windows, summary.doubtful)
			d.unbounded = d.unbounded || (pending.Lacks() && summary.asked != pending.Asked)
		case r.e.reasons.of(id) != "": // a generation that is stuck must not stop the one that replaces it
			d.unbounded = true
		default:
			d.awaited = true
		}
	}
	return d
}

// doubt decides in which windows the batch looks up its new rows. Its cursor keeps those of the siblings, which may be deleted.
func (w *writer) doubt(siblings siblingDoubt) {
	w.cursor.Unaccounted = max(w.cursor.Unaccounted, siblings.windows)
	w.doubtful, w.vanishing = max(w.cursor.Unaccounted, w.cursor.Vanished), newNameSet(0)
	if siblings.unbounded {
		w.doubtful = allWindows
	}
}
