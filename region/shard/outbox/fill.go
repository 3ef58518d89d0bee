package outbox

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/sinks"
)

// A job's topics share an outlet, and so its cursors. One that joins them is Unfilled until a repair has written the rows below those.
// Every region notes that, since any may own the shard before then.

// FollowTargets adapts the outbox to a new file. before has the outlet's sinks in the last one.
func (s *Step) FollowTargets(before []sinks.Sink) {
	if s.Format < format.Newest || s.Feeds > 0 || (len(before) == 0 && s.MayHaveShown() == crdt.MinTime) {
		return
	}
	var unfilled uint64
	for place, sink := range s.Stage.Plan.Emit.SinksOf(s.Outlet) {
		was := slices.IndexFunc(before, func(old sinks.Sink) bool { return old.Target() == sink.Target() })
		if was < 0 || s.IsUnfilled(was) {
			unfilled |= 1 << place
		}
	}
	s.Unfilled = unfilled
	if unfilled != 0 && (s.PendingRepair.Owed() || (s.Emits && s.From == "")) { // a pass in progress has other topics
		s.owe(Added, crdt.MinTime, crdt.MinTime)
	}
}

// IsUnfilled reports whether the sink at a place among the outlet's is Unfilled.
func (o *State) IsUnfilled(place int) bool { return o.Unfilled>>place&1 != 0 }

// OnlyFills reports whether the pending repair is about nothing but the Unfilled topics.
func (o *State) OnlyFills() bool { return o.PendingRepair.Causes == Added }

// MustAskToFill reports whether no pending repair covers the Unfilled topics, as after a change of owner.
func (o *State) MustAskToFill() bool {
	return o.Unfilled != 0 && o.Serves() && !o.PendingRepair.Causes.Has(Added)
}

// endFill ends a pass that OnlyFills. That has learned nothing about the other topics.
func (s *Step) endFill() {
	again := s.PendingRepair.Again
	s.Unfilled, s.PendingRepair = 0, PendingRepair{}
	if again < crdt.MaxTime {
		s.owe(Overflowed, again, crdt.MinTime)
	}
}

// Fills reports whether an entry of a shard's log is a Repair for added topics.
func Fills(c Body) bool {
	repair, ok := bare(c).(*Repair)
	return ok && repair.Causes.Has(Added)
}
