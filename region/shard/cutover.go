package shard

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// AwaitsCutover reports whether a switch by offset is being decided. No row of this state may go to a shared sink, since its record may
// lie beyond the offsets that the shard has reported.
func (s *State) AwaitsCutover(g *Generation) bool {
	l := s.Lineage(g)
	return l != nil && l.Hold != nil && l.Hold.ByOffset
}

// heldUnder returns the id of the Lineage under which the shard reports its offsets for a cutover, or zero.
func (s *State) heldUnder(g *Generation, self crdt.RegionID) crdt.GenerationID {
	if l := s.Lineage(g); s.AwaitsCutover(g) && !slices.Contains(l.Hold.Without, self) {
		return l.At
	}
	return crdt.GenerationID{}
}

// ofEarlierRecords returns the outbox's next Assignment for the records whose rows the shard may have sent. If it has taken part in the
// last cutover, none of them lies beyond that.
func (x sibling) ofEarlierRecords() catalog.Assignment {
	next, _ := x.share.Assignment(x.id).WithoutCutover(x.held)
	return next
}

// firstGain returns the time after which the outbox takes over rows that may have been sent, or crdt.MaxTime. One that only loses rows
// keeps its cursors, since it still has others in the same windows.
func (x sibling) firstGain(e outbox.Edit) int64 {
	// A cutover goes by the serving generation's offsets. A former owner may have gone beyond them, and so may the shard itself, before
	// it went back to an older state or while it missed an earlier cutover.
	const beyond = outbox.NewOwner | outbox.OldState | outbox.Corrected
	next := x.ofEarlierRecords()
	if e.Causes.Has(beyond) || e.Away || e.Doubt != 0 {
		next = x.share.Assignment(x.id)
	}
	return x.was.Share.Assignment(x.id).FirstGain(next, x.id)
}

// awaitsNewTopic reports whether a replay reads events that the serving generation does not. A cutover gives it all of them, however old.
func (s *State) awaitsNewTopic(g *Generation) bool {
	l := s.Lineage(g)
	replay, _ := l.Replay()
	serving := s.generations[l.Serving().ID]
	if replay.ID != g.ID || serving == nil || !g.Sends() || !plan.SwitchesByOffset(serving.Plan, g.Plan) {
		return false
	}
	served := serving.Plan.Provenance()
	for _, topic := range g.Plan.Provenance() {
		if !served.Has(topic) {
			return true
		}
	}
	return false
}

// ShortOf returns by how many offsets a generation is short of some, in the partitions that it can still read. It counts only some regions'.
func (g *Generation) ShortOf(goal catalog.Offsets, regions []crdt.RegionID) (short int64) {
	regions = g.Among(regions)
	inputs := g.Plan.Sources()
	for _, at := range goal {
		for i := range inputs {
			source := at.Log
			source.Input = uint16(i)
			if inputs[i].Topic == source.Topic && slices.Contains(regions, source.Region) && !g.Superseded(source) {
				point, _ := g.Point(source)
				short += max(at.Offset-point.Offset, 0)
			}
		}
	}
	return short
}
