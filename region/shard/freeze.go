package shard

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// In a job that Freezes, the watermark up to which sinks have their rows goes up the edges as a floor, and holds the horizon back. The
// horizons come down the edges with the changes that they cause, and tell the last stage which rows expiry may have touched.

// expiredUpTo returns the time up to which the stage's rows may lack events, on whichever shard those were.
func (g *StageView) expiredUpTo() int64 {
	expired := g.Generation.Horizon
	if g.hidden != nil {
		expired = max(expired, g.hidden.upTo)
	}
	for _, e := range g.edgesInto(g.Number()) {
		for i := range e.parts {
			expired = max(expired, e.parts[i].offered)
		}
	}
	return expired
}

// Expiring reports whether the horizon has begun to move.
func (g *StageView) Expiring() bool { return g.expiredUpTo() > crdt.MinTime }

// Frozen reports whether sinks must keep the version that they have of one of the last stage's rows. That is true of every
// retraction and sweep.
func (g *StageView) Frozen(row *rows.Row) bool {
	return g.Plan.Freezes() && (row.Hidden || saturatingSub(row.Time, g.Plan.Freeze) <= g.expiredUpTo())
}

// countFrozen counts as expired the records whose rows may be frozen before sinks have them. That is an upper bound. It goes by the
// watermark before their Advance, since batches that lack them may yet let any shard's horizon follow that far.
func (a *applier) countFrozen(g *Generation, c *Advance) {
	if !g.Plan.Freezes() {
		return
	}
	horizon := max(g.Horizon, saturatingSub(g.Watermark, g.Plan.TTL+1))
	for _, d := range c.Deltas {
		time := rows.ExpiryOf(g.Plan, d.Slot)
		if c.Expiry != nil && time <= c.Expiry.Horizon { // its worker has counted it
			continue
		}
		oldestRow := saturatingSub(time, g.Plan.Freeze)
		if saturatingSub(oldestRow, g.Plan.Freeze) <= horizon {
			a.countLost(g, 1)
		}
	}
}

// SentBy returns how far a sink's outbox has sent its rows: a window end, or a watermark if the job Freezes.
func (s *State) SentBy(g *Generation, box *outbox.State) int64 {
	if g.Plan.Freezes() {
		return box.SentWatermark(g.Result().Watermark, s.EmitsBy(g, box))
	}
	return box.Sent()
}

// SentToAll is SentBy for all sinks.
func (s *State) SentToAll(g *Generation) int64 {
	sent := int64(crdt.MaxTime)
	for _, box := range g.Outboxes() {
		sent = min(sent, s.SentBy(g, box))
	}
	return sent
}

// delivered returns the watermark up to which all sinks have what a stage's rows give them.
func (s *State) delivered(g *StageView) int64 {
	if !g.Fed() || g.Keyless {
		return crdt.MinTime
	}
	delivered := g.Watermark
	if g.Spec.IsLast() && g.Sends() {
		delivered = min(delivered, s.SentToAll(g.Generation))
	}
	for _, box := range g.readers() {
		delivered = min(delivered, box.Floor)
	}
	return delivered
}
