package shard

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// SinkSiblings lists the other generations that write to an outlet's sink, each as that outlet sees it. g is from Generation.For.
func (s *State) SinkSiblings(g *OutletView) []*OutletView { return s.siblings(g.ID, &g.Outbox) }

func (s *State) siblings(id crdt.GenerationID, box *outbox.State) (list []*OutletView) {
	if box.Share == nil {
		return nil
	}
	for _, g := range s.Generations() {
		if g.Shards != s.generations[id].Shards { // it has other keys here; see handoff.go
			continue
		}
		if other := g.outboxes.Find(box.Outlet); g.ID != id && other != nil && other.Share != nil && other.Share.Began == box.Share.Began {
			list = append(list, g.For(box.Outlet))
		}
	}
	return list
}

// AwaitsSibling reports whether an outlet may plan nothing yet. A sibling's cancelled batch could still be committed after its correction,
// and a sibling that has no handover yet does not know what the sink holds.
func (s *State) AwaitsSibling(g *OutletView) bool { return s.awaitsSibling(g.ID, &g.Outbox) }

func (s *State) awaitsSibling(id crdt.GenerationID, box *outbox.State) bool {
	return slices.ContainsFunc(s.siblings(id, box), func(g *OutletView) bool {
		return g.Outbox.Void || g.Outbox.From != "" && s.Emits(g)
	})
}

// Yielded returns an epoch below which this region will send no more rows of a generation, so that its Shown and points cover all
// that it has sent. It is 0 while the region may send. With stages the owner returns the epoch that it sends under.
func (s *State) Yielded(g *Generation) uint64 {
	switch staged := outbox.Sweeps(g.Plan.Last()); {
	case staged && s.Owns():
		return uint64(s.Epoch())
	case !staged && s.Owns():
		return 0
	}
	for _, box := range g.Outboxes() {
		if box.Open != nil && !(box.EveryRegion(g.Plan) && g.NeedsOwner()) { // the next owner does not continue such a sink
			return 0
		}
	}
	return uint64(s.Epoch())
}

// neededByOthers returns the event time from which a generation keeps its windows for the sake of its job's other generations. A switch
// may give it all that the serving one has not closed, and a correction reads it to find the rows to retract.
func (s *State) neededByOthers(g *StageView) int64 {
	l, needed := s.Lineage(g.Generation), int64(crdt.MaxTime)
	if l == nil || !g.Spec.Needs().Queries {
		return needed
	}
	if s.Held(g.Generation) { // the horizons that the switch was told must stand
		return crdt.MinTime
	}
	if s.awaitsNewTopic(g.Generation) {
		return crdt.MinTime
	}
	if !g.Spec.IsLast() { // switches are about the last stage, whose floor comes up the edges
		return needed
	}
	if serving := s.generations[l.Serving().ID].Result(); serving != nil && serving.ID != g.ID {
		needed = serving.Watermark
	}
	for _, box := range g.Outboxes() {
		for _, sibling := range s.siblings(g.ID, box) {
			if s.Emits(sibling) {
				needed = min(needed, sibling.Outbox.Retracted(g.Spec))
			}
		}
	}
	return needed
}

// sibling is an outbox of a shared sink, with the Share that it is to have.
type sibling struct {
	id    crdt.GenerationID
	place int // in the generation's outboxes
	was   outbox.State
	share *outbox.Share
	held  crdt.GenerationID // see State.heldUnder
}

// fresh reports whether the outbox joins the sink, and has sent nothing.
func (x sibling) fresh() bool { return x.was.Share == nil && x.was.MayHaveShown() == crdt.MinTime }

// followTimelines gives each outbox the Share that the shard was told of. It must follow every command that brings a Lineage or an outbox.
// before has the Lineages from before the command.
func (a *applier) followTimelines(before *State) {
	a.followRescales()
	a.followServing(before)
	type sink struct {
		began  crdt.GenerationID
		outlet string
		shards keyspace.ShardRange
	}
	var stale []sink
	siblings := map[sink][]sibling{}
	for _, g := range a.st.Generations() {
		for i, box := range g.outboxes {
			share := a.st.shareOf(g, &box)
			if share == nil && box.Share == nil {
				continue
			}
			k := sink{cmp.Or(share, box.Share).Began, box.Outlet, g.Shards}
			siblings[k] = append(siblings[k], sibling{g.ID, i, box, share, before.heldUnder(g, a.cfg.Self)})
			if !share.Equal(box.Share) && !slices.Contains(stale, k) {
				stale = append(stale, k)
			}
		}
	}
	for _, k := range stale {
		common := editOf(siblings[k])
		for _, x := range siblings[k] {
			e := common
			if x.was.Share.ByOffset() || x.share.ByOffset() {
				e.After = x.firstGain(common)
			}
			if x.was.Share.ByTime() || x.share.ByTime() { // one that only loses rows keeps its cursors, since it has others in the window
				e.After = crdt.MaxTime
				if x.share.GainsOver(x.was.Share, x.id) {
					e.After = crdt.MinTime
				}
			}
			if x.fresh() { // the shard may have followed the switch to it before it had the generation
				e.After = min(e.After, x.share.Skip(crdt.MinTime))
			}
			for _, sibling := range siblings[k] {
				if sibling.id != x.id {
					e.Shown = max(e.Shown, sibling.was.MayHaveShown())
				}
			}
			// A restored shard may meet a generation only after those before it are deleted. The sink has their rows all the same.
			if x.fresh() && k.began != x.id && e.Shown == crdt.MinTime {
				e.Causes |= outbox.Corrected
			}
			g := a.edit(x.id)
			a.outbox(g, &g.outboxes[x.place]).Follow(x.share, e)
		}
	}
}

// editOf returns what new Shares mean for all outboxes of a sink.
func editOf(siblings []sibling) outbox.Edit {
	e, corrects := outbox.Edit{After: crdt.MaxTime, Shown: crdt.MinTime}, false
	for _, x := range siblings {
		e.Count, e.Doubt = max(e.Count, x.was.Count), max(e.Doubt, x.was.Doubt)
		if !x.was.Unused {
			e.From = cmp.Or(e.From, x.was.From)
			e.Causes |= x.was.PendingRepair.Causes
			e.Away = e.Away || x.was.Away
		}
		for before, next := range x.was.Share.Assignment(x.id).Pairs(x.ofEarlierRecords()) {
			after, changed := before.FirstChange(next)
			if !changed || x.fresh() {
				continue
			}
			e.After = min(e.After, after)
			for _, segment := range before {
				i := slices.IndexFunc(siblings, func(o sibling) bool { return o.id == segment.Generation })
				for _, upTo := range before.Stretches(segment.Generation) { // nobody knows how far a deleted generation had come
					corrects = corrects || upTo > after && (i < 0 || siblings[i].was.MayHaveShown() > after)
				}
			}
		}
	}
	if corrects {
		e.Count++
	}
	return e
}

// loadShares derives the Shares of a state that was read from the store.
func (s *State) loadShares(g *Generation) {
	for i := range g.outboxes {
		g.outboxes[i].Share = s.shareOf(g, &g.outboxes[i])
	}
}

// shareOf returns the Share that an outbox is to have. A feeder has none: it feeds all windows.
func (s *State) shareOf(g *Generation, box *outbox.State) *outbox.Share {
	if box.Feeds > 0 {
		return nil
	}
	return outbox.ShareOf(s.Lineage(g), g.ID, g.Plan, box.Outlet)
}
