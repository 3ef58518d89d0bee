package outbox

import (
	"iter"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
)

// Sweeps reports whether the outboxes of a stage send to sinks, and need sweeps: it is the last of a job that Revises. Regions feed
// it, or let it expire, at different moments, so no owner can tell which rows another one has sent.
func Sweeps(stage *plan.Stage) bool { return stage.IsLast() && stage.Plan.Revises() }

// Swept yields the stretches that the open plan has to sweep, each as (after, upTo]: its windows beyond the cursors, if the sink may have
// rows of them. The plan sends all rows of these windows, so a sweep voids only those that don't exist.
func (o *State) Swept(id crdt.GenerationID, horizon int64) iter.Seq2[int64, int64] {
	return func(yield func(after, upTo int64) bool) {
		timeline := o.Share.Assignment(id).Undivided()
		for after, upTo := range timeline.Stretches(id) {
			after, upTo = max(after, o.Partial, o.PendingRepair.Skipped(), horizon), min(upTo, o.Open.To)
			shown := o.Shown > after || o.Doubt != 0
			if after < upTo && shown && !yield(after, upTo) {
				return
			}
		}
	}
}

// beginAgain makes an outbox that Sweeps send all rows. As an owner's it is in Doubt, since earlier owners may still send.
func (s *Step) beginAgain() {
	s.Rewind(s.Horizon)
	if !s.EveryRegion(s.Stage.Plan) {
		s.Doubt = uint64(s.Epoch)
	}
}

// inheritSwept is Inherit for an outbox that Sweeps, which takes no handover.
func (s *Step) inheritSwept(c *Inherit) {
	switch {
	case s.Epoch != c.Epoch || s.Emits == (c.Step == InheritCursors) || c.Step == InheritDirty || c.Step == InheritEnd:
		s.Refuse("step %d under epoch %v does not fit a region that sends: %v", c.Step, c.Epoch, s.Emits)
		return
	case c.Step == InheritReturned && c.Corrections.Doubt != s.Doubt:
		s.Refuse("the owners before epoch %v are in doubt", s.Doubt)
		return
	case c.Step == InheritCursors && s.Open != nil:
		s.Refuse("plan %d is open", s.Last)
		return
	}
	s.Changed = true
	shown := c.Shown
	switch c.Step {
	case InheritCursors: // they follow the owner's, and hold the horizon for it
		s.Rewind(crdt.MinTime)
		s.Repairs = Repairs{Unreadable: s.Unreadable}
		s.Full, s.Partial = c.Full, c.Full
		return
	case InheritNothing:
		s.beginAgain()
	case InheritLost:
		s.Rewind(s.Horizon)
	case InheritShown:
		if s.Doubt == 0 && shown > s.Theirs && s.Planned() > s.Theirs {
			s.rewindAbove(s.Theirs)
		}
	case InheritReturned: // a region that was removed or restored can't say what it has sent
		s.Doubt, shown = 0, max(shown, s.Sources.Latest())
	}
	s.Shown, s.Theirs = max(s.Shown, shown), max(s.Theirs, shown)
}
