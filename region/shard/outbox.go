package shard

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// Emits reports whether this region sends the rows of an outlet by its outbox. A fold has none.
func (s *State) Emits(g *OutletView) bool { return s.EmitsBy(g.Generation, &g.Outbox) }

// EmitsBy is Emits for one of a generation's Outboxes.
func (s *State) EmitsBy(g *Generation, box *outbox.State) bool {
	return box.Role != outbox.Standby && s.writes(g, box)
}

// writes reports whether this region writes the sink of an outbox, by any generation.
func (s *State) writes(g *Generation, box *outbox.State) bool {
	return (s.Owns() || box.EveryRegion(g.Plan) && !s.removed) && g.Sends() && !g.Dormant()
}

// EmitsAny reports whether this region Emits for any outlet of a generation.
func (s *State) EmitsAny(g *Generation) bool {
	return g.anyOutbox(func(box *outbox.State) bool { return s.EmitsBy(g, box) })
}

// EmitsAll reports whether it does for all of them.
func (s *State) EmitsAll(g *Generation) bool { return s.EmitsAny(g) && (s.Owns() || !g.NeedsOwner()) }

// NeedsOwner reports whether only the shard's owner writes some sink of the generation.
func (g *Generation) NeedsOwner() bool {
	return g.anyOutbox(func(box *outbox.State) bool { return !box.EveryRegion(g.Plan) })
}

// sentByEveryRegion reports whether every region writes some sink of the generation.
func (g *Generation) sentByEveryRegion() bool {
	return g.anyOutbox(func(box *outbox.State) bool { return box.EveryRegion(g.Plan) })
}

// OwnerWrites reports whether only the shard's owner writes an outlet, which may be that of a fold.
func (g *Generation) OwnerWrites(outlet string) bool {
	if box := g.outboxes.Find(outlet); box != nil {
		return !box.EveryRegion(g.Plan)
	}
	return !g.Plan.Emit.FromEveryRegion(outlet)
}

// EveryRegion reports whether every region writes the outlet, and not only the shard's owner.
func (g *OutletView) EveryRegion() bool { return g.Outbox.EveryRegion(g.Plan) }

// SendsBeside reports whether other regions send the same rows at the same time, perhaps to the same target.
func (g *OutletView) SendsBeside() bool { return g.EveryRegion() && !g.Regional() }

// Sends reports whether any region sends the rows of a generation to sinks.
func (g *Generation) Sends() bool { return len(g.Plan.Emit.Sinks) > 0 && g.Plan.Needs().Queries }

// outbox returns this command's Step on an outbox of a generation.
func (a *applier) outbox(whole *Generation, box *outbox.State) *outbox.Step {
	g := whole.Stage(whole.readBy(box))
	return &outbox.Step{Shard: a, State: box, Generation: g.ID, Stage: g.Spec, Seams: a.st.seams(g.Source()), Sources: g, Index: a.index, Horizon: g.Horizon,
		Watermark: g.Watermark, PartialWatermark: g.Partial, Emits: box.Feeds > 0 || a.st.EmitsBy(whole, box) && !box.Unused, Owns: a.st.Owns(), Epoch: a.st.Epoch(),
		Format: a.st.Format, Delivery: g.Plan.DeliveryOf(box.Outlet), Held: a.st.Held(whole), AwaitsCutover: a.st.AwaitsCutover(whole)}
}

// changeOwner adapts the outboxes when the region becomes the shard's owner or ceases to be it. former is the owner before.
func (a *applier) changeOwner(former crdt.RegionID) {
	for _, g := range a.st.Generations() {
		a.changeOwnerOf(g, former)
	}
}

func (a *applier) changeOwnerOf(g *Generation, former crdt.RegionID) {
	if !g.Sends() || !g.NeedsOwner() {
		return
	}
	g = a.edit(g.ID)
	for _, box := range g.Outboxes() {
		if box.EveryRegion(g.Plan) {
			continue
		}
		switch s := a.outbox(g, box); {
		case box.Role == outbox.Prepared || box.Role == outbox.Standby:
			s.StandBy()
		case a.st.Owns():
			s.Succeed(former, former == a.cfg.Self)
		default:
			s.Cede()
		}
	}
}

// tracksDirtyRows reports whether an outbox tracks changed rows, for the sink or for the next owner.
func tracksDirtyRows(box *outbox.Step) bool {
	return box.Until > 0 || box.Emits
}

// Settled returns the window end up to which rows are final, given a shard at the points at that has sent everything up to
// sent. Every source had passed those windows by more than the job's allowed lateness, so none of their rows is sent again.
func (g *StageView) Settled(sent int64, at crdt.Frontier) int64 {
	if g.Spec.Computed != nil && g.Spec.Window.Kind == keyspace.Global {
		return crdt.MinTime
	}
	if g.Spec.Computed != nil {
		return min(sent, g.edges[0].link.watermark(g.Source().Settled(g.Source().Partial, g.Points())))
	}
	sent = min(sent, g.fedTo(g.Number()).settled)
	if !g.Spec.ReadsTopics() { // the shard's own sources tell nothing
		return sent
	}
	final := g.Spec.Window.FinalAt(0, g.Spec.Lateness) // so long after its end
	stage := g.Spec
	// A record before the points may wait in an inbox. Its time there is no later than the watermark that has judged it, or than its own.
	if waits := g.steps.oldest.Earliest(); waits != crdt.MaxTime {
		sent = min(sent, stage.Closed(saturatingSub(waits, final)))
	}
	for _, origin := range g.origins {
		for st := range origin.sources.all() {
			p, ok := at[st.Source]
			over := st.superseded
			switch {
			case st.clock:
				continue
			case over && p.Offset == st.Point.Offset && ok:
				continue // its time stands still, and nothing has come of it since
			case !ok || over || p.Watermark < crdt.MinTime+final:
				return crdt.MinTime
			}
			sent = min(sent, stage.Closed(p.Watermark-final))
		}
	}
	return sent
}

// Settled is that of the stage. The feeders of a later one tell it as of now, and so do inboxes, so what has changed since must be sent too.
func (g *OutletView) Settled(sent int64, at crdt.Frontier) int64 {
	if g.Spec.IsFed() || g.Plan.CutsEventTime() {
		sent = min(sent, g.Outbox.Sent())
	}
	return g.StageView.Settled(sent, at)
}

// Latest returns the greatest time that a source is known to have reached, crdt.MinTime for none.
func (g *Generation) Latest() int64 {
	latest := int64(crdt.MinTime)
	for _, origin := range g.origins {
		for st := range origin.sources.all() {
			if w := st.Point.Watermark; w != crdt.MaxTime {
				latest = max(latest, w)
			}
		}
	}
	return latest
}
