package outbox

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// A rescale hands a sink from the outboxes of one generation to those of another, on other shards. That is a two-phase commit, during
// which both generations have the same rows: the old outboxes send all and stop, and the new ones count all as sent.

// Role is an outbox's part in a handoff.
type Role uint8

// The roles. The numbers are stored on disk.
const (
	// Writing is the role outside a handoff.
	Writing Role = iota
	// Draining sends what is left, without waiting for any interval.
	Draining
	// Drained has sent all rows, and waits for the outcome.
	Drained
	// Lapsed writes on without the outcome, since its region is cut off. Its cursors in the sink say so.
	Lapsed
	// Prepared counts all rows as sent, and waits for the outcome. It tracks changes, since other shards may hear that first.
	Prepared
	// Standby knows nothing of the sink, which is another generation's.
	Standby
)

// Waits reports whether an outbox must leave its sink alone until it hears the outcome.
func (r Role) Waits() bool { return r == Drained || r == Prepared }

// Attempt identifies one try of a handoff.
type Attempt struct {
	To     crdt.GenerationID
	Number uint32
}

// Predecessors are the writers that a sink had before a rescale.
type Predecessors struct {
	Generation crdt.GenerationID
	Shards     int
}

// Handoff is what an outbox knows of rescales.
type Handoff struct {
	Role    Role
	Attempt Attempt // the last one that it has taken part in
	// Unfenced is set until the region has fenced those writers, which it does before its first row.
	Unfenced Predecessors
}

// Position is how far an outlet has sent its rows.
type Position struct {
	Full, Partial int64
	Release       Release
}

// Reached reports whether the cursors have passed a Position.
func (o *State) Reached(p Position) bool {
	released := !p.Release.ByRow || p.Full == crdt.MinTime || o.Release == o.Release.To(p.Release.Times())
	return released && o.Share.Skip(o.Full) >= p.Full && o.Share.Skip(o.Partial) >= p.Partial
}

// Unsettled names the work that the outbox can't hand off, or returns "".
func (o *State) Unsettled() string {
	switch {
	case o.From != "":
		return "the handover from region " + string(o.From)
	case o.PendingRepair.Owed() || o.Away || o.Doubt != 0 || o.Rescan > 0:
		return "a repair"
	case slices.ContainsFunc(o.Restatements, func(x Restatement) bool { return x.Frozen }):
		return "frozen rows to be copied"
	case len(o.Restatements) > 0:
		return "keys to be restated"
	}
	return ""
}

// HasSent reports whether the sink has all rows up to a Position, as they are now.
func (o *State) HasSent(p Position) bool {
	return o.Open == nil && o.Pending == 0 && o.Unsettled() == "" && o.Reached(p)
}

// Drain begins the first phase for an old outbox.
func (s *Step) Drain(a Attempt) {
	s.Role, s.Attempt = Draining, a
	if !s.Emits && s.Open == nil {
		s.Role = Drained
	}
}

// Prepare is the first phase for a new outbox. It has the effect of a batch up to a Position.
func (s *Step) Prepare(a Attempt, sent Position) {
	s.StandBy()
	s.Role, s.Attempt = Prepared, a
	if !s.Emits {
		return
	}
	s.Full, s.Partial, s.Release = sent.Full, sent.Partial, sent.Release
	s.Shown = max(s.Shown, sent.Partial)
	s.sealMarks()
	s.clearMarks(s.Index, s.Index)
}

// StandBy leaves the sink to another generation, whose writers end any batch that is still open.
func (s *Step) StandBy() {
	s.Rewind(crdt.MinTime)
	s.Open, s.Void = nil, false
	s.From, s.Since, s.Until = "", 0, 0
	s.Repairs, s.Restatements = Repairs{}, nil
	s.Role = Standby
}

// TakeSink is the second phase for a new outbox. Unless all outboxes have completed the first one, it begins as after a takeover.
func (s *Step) TakeSink(from Predecessors, prepared bool) {
	s.Role, s.Unfenced = Writing, from
	if s.Emits && !prepared {
		s.succeedUnsure()
	}
}

// Verify has the sink compared with the shard, beside the batches.
func (s *Step) Verify() {
	if s.compares() {
		s.owe(Rescaled, crdt.MinTime, crdt.MinTime)
	}
}

// endDrain applies RepairDrained.
func (s *Step) endDrain(c *Repair) {
	if s.Role != Draining || c.Asked != uint64(s.Attempt.Number) || !s.HasSent(Position{Full: c.Full, Partial: c.Partial}) {
		s.Refuse("the outbox has more to send")
		return
	}
	s.Changed, s.Role = true, Drained
}

// MayLapse reports whether an old outbox may stop waiting once its shard has. Only where every region writes is its successor sure to
// read its cursor.
func (o *State) MayLapse(p *plan.Plan) bool {
	return (o.Role == Draining || o.Role == Drained) && o.EveryRegion(p) && sinks.KindOf(o.Outlet).Readable
}

// lapse applies RepairLapsed.
func (s *Step) lapse() {
	if s.Held || !s.MayLapse(s.Stage.Plan) {
		s.Duplicate("the outbox has no wait to give up")
		return
	}
	s.Changed, s.Role = true, Lapsed
}

// HandsOff reports whether an entry of a shard's log is a step of a handoff.
func HandsOff(c Body) bool {
	repair, ok := bare(c).(*Repair)
	return ok && (repair.Step >= RepairDrained || repair.Causes.Has(Rescaled))
}

func (h *Handoff) append(b []byte) []byte {
	b = append(append(b, h.Attempt.To[:]...), h.Unfenced.Generation[:]...)
	return wire.AppendNumbers(b, uint64(h.Role), uint64(h.Attempt.Number), uint64(h.Unfenced.Shards))
}

func readHandoff(r *catalog.Reader) (h Handoff) {
	h.Attempt.To, h.Unfenced.Generation = r.Take16(), r.Take16()
	h.Role, h.Attempt.Number, h.Unfenced.Shards = Role(r.UvarintTo(uint64(Standby))), r.Uint32(), int(r.Uint32())
	return h
}
