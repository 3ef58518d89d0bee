package emission

import (
	"errors"
	"slices"
	"sync/atomic"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/shard"
)

// After a switch, a late row is contested if another generation may have appended it: as a version with a later time, or while the two
// both append the late rows of a global window. That generation has another query, so no state of this one tells. The row is looked up
// in the topic. Siblings run on one node, and tell each other the names that they append, so one read serves until such a name is sought.
// They take turns in the order of their plans.

// errContested ends a batch that has to wait for its turn.
var errContested = errors.New("another version of the job may be appending the same late row, and goes first; this happens automatically")

// exchange is what a runner and its siblings tell each other.
type exchange struct {
	appending atomic.Pointer[nameSet] // nil, or the rows of a batch whose commit has not been confirmed
	unsure    atomic.Pointer[nameSet] // nil, or appendIndex.unsure
}

// isContested reports whether a late row is so.
func isContested(g *shard.OutletView, row *rows.Row) bool {
	share := g.Outbox.Share
	if share.ByTime() {
		due := dueOf(g, row)
		return share.OnlyAppends() || !share.HasAll(due, latestAfter(g.Spec, row, due))
	}
	return !share.HasAll(driftedEnd(g.Spec, row.End, -1), lastEndOf(g.Spec, row))
}

// settleContested looks up those of some late rows that still seem new, and are contested.
func (w *writer) settleContested(late []*rows.Row) error {
	for _, row := range late {
		if row.Change != rows.Added || !isContested(w.g, row) {
			continue
		}
		if w.outOfTurn {
			return errContested
		}
		intact := row.Intact
		found, err := w.lookUp(row)
		if err != nil {
			return err
		}
		if !found {
			continue
		}
		// A repair will miss the row's name in the topic. The cursor that tells it so is committed only with a row.
		w.cursor.Vanished = max(w.cursor.Vanished, endingBy(row.End))
		if row.Change == rows.Corrected && isIntact(w.g, row) {
			row.Change, row.Intact = rows.Restated, intact
		}
	}
	return nil
}

// awaitsTurn reports whether a batch with contested rows waits for an earlier one of a sibling.
func (r *runner) awaitsTurn(st *shard.State, g *shard.OutletView) bool {
	return r.appended.forBatch == g.Outbox.Last && r.isOutOfTurn(st, g)
}

// isOutOfTurn reports whether a sibling has an earlier batch open. One whose sink fails must not stop the generation that replaces it.
func (r *runner) isOutOfTurn(st *shard.State, g *shard.OutletView) bool {
	own := g.Outbox.Open
	return own != nil && slices.ContainsFunc(st.SinkSiblings(g), func(sibling *shard.OutletView) bool {
		open := sibling.Outbox.Open
		other, runs := r.e.runners.Runner(outletID{sibling.ID, r.sink})
		return open != nil && open.Index < own.Index && st.Emits(sibling) && runs && !other.failing.Load()
	})
}

// siblingRunners returns those that share the outlet's sinks.
func (r *runner) siblingRunners(g *shard.OutletView) (all []*runner) {
	for _, sibling := range r.e.c.Replica.State().SinkSiblings(g) {
		if other, runs := r.e.runners.Runner(outletID{sibling.ID, r.sink}); runs {
			all = append(all, other)
		}
	}
	return all
}

// noteAppending notes the gathered rows that go to a sink which takes each row once, under both names that identityOf may give them.
func (w *writer) noteAppending() {
	if w.appending == nil {
		return
	}
	var once uint64
	for place, sink := range w.g.Plan.Emit.SinksOf(w.g.Outbox.Outlet) {
		if sinks.TraitsOf(sink).Once {
			once |= 1 << place
		}
	}
	for i := range w.rows {
		if row := &w.rows[i]; !row.Hidden && !emit.IsSweep(row) && row.Intact&once != once {
			w.appending.add(nameOf(row))
			w.appending.add(repair.Name{Key: record.Identity(row.Key)})
		}
	}
}

// announce tells the siblings the rows of a batch before it is committed.
func (r *runner) announce(w *writer) {
	r.exchange.appending.Store(w.appending)
	if w.appending == nil {
		return
	}
	for _, other := range r.siblingRunners(w.g) {
		if unsure := other.exchange.unsure.Load(); unsure != nil {
			unsure.merge(w.appending)
		}
	}
}

// listen returns the set that gets what the siblings append from now on, or are committing already. It precedes a read of the topic.
func (r *runner) listen(g *shard.OutletView) *nameSet {
	unsure := newNameSet(0)
	r.exchange.unsure.Store(unsure)
	for _, other := range r.siblingRunners(g) {
		if appending := other.exchange.appending.Load(); appending != nil {
			unsure.merge(appending)
		}
	}
	return unsure
}
