package shard

import (
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
)

// This file takes a job's outboxes through the phases of a rescale. region/flow/emission/DESIGN.md describes the handoff.

// EpochStep returns what a rescale adds to the epoch of rows, so that every new shard outranks every old one, also under fixed epochs.
func EpochStep(highestOld, lowestNew uint64) uint64 {
	gap := func(old, next election.Epoch) uint64 { return old.Counter() - min(old.Counter(), next.Counter()) }
	old, next := election.Epoch(highestOld), election.Epoch(lowestNew)
	return uint64(election.EpochOf(1+max(gap(old, next), gap(ownedlog.FirstEpoch(old), ownedlog.FirstEpoch(next))), 0))
}

// EpochLift returns what a job's rescales have added to the epoch of its rows.
func (s *State) EpochLift(g *Generation) election.Epoch {
	if l := s.Lineage(g); l != nil {
		return election.Epoch(l.EpochLift)
	}
	return 0
}

// NextRelease returns the Release of a plan that is made now.
func (g *OutletView) NextRelease() outbox.Release {
	switch {
	case !g.Delivery.ByRow:
		return outbox.Release{}
	case g.Spec.Window.Kind == keyspace.Global && !g.Plan.Freezes(): // its rows are never complete
		return g.Outbox.Release.To(g.Partial, g.Partial)
	}
	return g.Outbox.Release.To(g.Watermark, g.Partial)
}

// AllSent returns the Position at which a sink's outlet has nothing left to send.
func (g *OutletView) AllSent() outbox.Position {
	p := outbox.Position{Full: outbox.LastEnd(g.Spec, g.Watermark), Partial: outbox.LastEnd(g.Spec, g.Partial), Release: g.NextRelease()}
	if g.Delivery.Ahead() {
		p.Partial = max(p.Partial, g.NewestEnd())
	}
	p.Partial = max(p.Partial, p.Full)
	if g.Delivery.ByRow {
		p.Full = p.Partial
	}
	return p
}

// AwaitsHandoff says what a generation's sinks wait for on this shard before its rescale can go on, or returns "".
func (s *State) AwaitsHandoff(g *Generation) string {
	r := s.Rescale(g)
	if !r.Pending() || !g.Sends() {
		return ""
	}
	for outlet := range g.Outboxes() {
		if what := s.missingForHandoff(g.For(outlet), r); what != "" {
			return fmt.Sprintf("%s, in the sink %s", what, outlet)
		}
	}
	return ""
}

func (s *State) missingForHandoff(g *OutletView, r *catalog.Rescale) string {
	switch o := &g.Outbox; {
	case s.Emits(g) && o.Unsettled() != "":
		return o.Unsettled()
	case s.Emits(g) && o.Unreadable && outbox.Sweeps(g.Spec): // no sweep of a new shard would void an old one's rows
		return "a `watershed job repair` that may read the rows back"
	case s.Emits(g) && g.withheld && !o.Role.Waits(): // a job that is stopped could never send what it owes
		return "the watermark to pass the windows that a source was left out of"
	case r.Phase < catalog.HandingOver:
		return ""
	case o.Role == outbox.Draining:
		return "the old shards' last rows"
	case !o.Role.Waits() || (s.Emits(g) && (o.Pending > 0 || !g.standsAt(g.AllSent()))):
		return "a moment without changes"
	}
	return ""
}

// standsAt reports whether no row is due that the outbox does not count as sent. Cursors that are ahead of the events may differ.
func (g *OutletView) standsAt(p outbox.Position) bool {
	o := &g.Outbox
	if g.Delivery.ByRow {
		return !g.Delivery.Holds || p.Full == crdt.MinTime || o.Release == p.Release
	}
	return o.Full >= p.Full || (o.Serves() && o.Share.Skip(o.Full) >= p.Full)
}

// followRescales gives each outbox its role. One that gains or loses its sink gets its Share here, so that this is no correction.
func (a *applier) followRescales() {
	for _, g := range a.st.Generations() {
		r := a.st.Rescale(g)
		for i := range g.outboxes {
			box := &g.outboxes[i]
			share := a.st.shareOf(g, box)
			role, attempt := roleIn(r, g.ID)
			if share == nil || box.Unused || hasRole(box, role, attempt) {
				continue
			}
			if attempt.To == g.ID && share.Began == g.ID { // the sink was added after the rescale
				continue
			}
			g = a.edit(g.ID)
			s := a.outbox(g, &g.outboxes[i])
			s.Share, s.Emits = share, a.st.writes(g, s.State)
			switch role {
			case outbox.Standby:
				s.StandBy()
			case outbox.Prepared:
				s.Release = outbox.Release{}
				s.Prepare(attempt, g.For(s.Outlet).AllSent())
			case outbox.Draining:
				a.resumeWriting(g, s, nil)
				s.Drain(attempt)
			default:
				a.resumeWriting(g, s, r)
			}
			s.Attempt = attempt
		}
	}
}

// roleIn returns the role with which a generation's outboxes begin the present phase of a rescale, which may be nil.
func roleIn(r *catalog.Rescale, id crdt.GenerationID) (outbox.Role, outbox.Attempt) {
	if r == nil {
		return outbox.Writing, outbox.Attempt{}
	}
	switched := r.Phase == catalog.Switched || r.Phase == catalog.Done
	switch attempt := (outbox.Attempt{To: r.To, Number: r.Attempt}); {
	case r.Phase == catalog.HandingOver && id == r.From:
		return outbox.Draining, attempt
	case r.Phase == catalog.HandingOver:
		return outbox.Prepared, attempt
	case switched && id == r.To:
		return outbox.Writing, attempt
	case switched || id == r.To:
		return outbox.Standby, outbox.Attempt{}
	}
	return outbox.Writing, outbox.Attempt{}
}

// hasRole reports whether an outbox has begun a phase already.
func hasRole(box *outbox.State, role outbox.Role, attempt outbox.Attempt) bool {
	switch role {
	case outbox.Writing:
		return box.Role == role && (attempt == outbox.Attempt{} || box.Attempt.To == attempt.To)
	case outbox.Standby:
		return box.Role == role && box.Attempt == attempt
	}
	return box.Attempt == attempt
}

// resumeWriting ends an outbox's part in a handoff. r is nil if the Lineage no longer tells of it.
func (a *applier) resumeWriting(g *Generation, s *outbox.Step, r *catalog.Rescale) {
	switch {
	case r != nil && r.To == g.ID:
		prepared := s.Role == outbox.Prepared && s.Attempt.Number == r.Attempt && !r.Forced
		s.TakeSink(outbox.Predecessors{Generation: r.From, Shards: r.FromShards.Count}, prepared)
		if !r.Copies() { // a replay may have judged records differently
			s.Verify()
		}
	case s.Role == outbox.Prepared || s.Role == outbox.Standby:
		s.TakeSink(outbox.Predecessors{}, false)
	default:
		s.Role = outbox.Writing
	}
}
