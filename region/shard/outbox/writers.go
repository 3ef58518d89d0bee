package outbox

import (
	"github.com/watershed-db/watershed/processor/plan"
)

// EveryRegion reports whether every region sends the outbox's rows, and not only the shard's owner.
func (o *State) EveryRegion(p *plan.Plan) bool {
	return p.Emit.FromEveryRegion(o.Outlet) && !(o.SharedTarget && p.FallsBackToOwner(o.Outlet))
}

// SharesTarget reports whether an entry of a shard's log leaves a sink to the owner.
func SharesTarget(c Body) bool {
	repair, ok := bare(c).(*Repair)
	return ok && repair.Step == RepairShared
}

// leaveToOwner applies RepairShared. The owner can't know what the other region has written, so it begins as after a takeover.
func (s *Step) leaveToOwner() {
	if s.SharedTarget || !s.Stage.Plan.FallsBackToOwner(s.Outlet) {
		s.Duplicate("the sink's writer is chosen already")
		return
	}
	s.Changed, s.SharedTarget = true, true
	if s.Owns {
		s.succeedUnsure()
	} else {
		s.Cede()
	}
}

// FollowWriters adapts the outbox of a sink to a new file, which may name other regions to write it.
func (s *Step) FollowWriters(before *plan.Plan) {
	if s.Feeds > 0 || s.Unused {
		return
	}
	s.SharedTarget = s.SharedTarget && s.Stage.Plan.FallsBackToOwner(s.Outlet)
	if HasMarks(before.Last(), s.Outlet, s.Delivery) != HasMarks(s.Stage, s.Outlet, s.Delivery) { // batches would miss the changes that wait
		s.Revise()
	}
}
