package upkeep

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// followOwners moves the cursors of the last stages that another region sends, as far as that one has sent. They hold this region's floor.
// The first stage's shards have other owners, and would else go by floors that were told before a change of owner.
func (d *Decider) followOwners(s *Observation) (list []shard.Command) {
	if !d.reached(s.Now, d.followed.Add(horizonEvery)) {
		return nil
	}
	for _, g := range s.State.Generations() {
		if !outbox.Sweeps(g.Plan.Last()) || s.State.EmitsAll(g) {
			continue
		}
		sent := min(s.ownerSent(g), g.Result().Watermark)
		for outlet, box := range g.Outboxes() {
			if !s.State.EmitsBy(g, box) && box.Open == nil && sent > s.State.SentBy(g, box) && sent < outbox.GlobalEnd-1 {
				c := &outbox.Inherit{Generation: g.ID, Epoch: s.State.Epoch(), Step: outbox.InheritCursors, Full: sent, Partial: sent}
				list, d.followed = append(list, outbox.To(outlet, c)), s.Now
			}
		}
	}
	return list
}

// ownerSent returns the window end up to which the present owner has told that it has sent and swept all rows. An earlier owner does not
// know what later ones have put in their place.
func (s *Observation) ownerSent(g *shard.Generation) int64 {
	sent := int64(crdt.MinTime)
	for i := range s.Peers {
		told := s.Peers[i].Told[g.ID]
		if told != nil && told.Yielded == uint64(s.State.Epoch()) {
			sent = max(sent, told.Sent)
		}
	}
	return sent
}
