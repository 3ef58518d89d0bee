package shard

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// Nodes ask their replica of shard 0 about any job. This file derives the answers for a generation that is Keyless there.

// impliedProgress returns the times that a stage gets on the generation's shards, once those of its sources have come down all edges.
func (g *Generation) impliedProgress(number int) progress {
	horizons := g.atTopics(crdt.MinTime, crdt.MinTime)
	for _, stage := range g.Plan.TopicStages() {
		horizons[stage.Number] = g.horizonOf(stage)
	}
	for _, e := range g.edges {
		horizons[e.To] = max(horizons[e.To], e.link.down(horizons[e.From]))
	}
	return progress{watermark: g.WatermarkOf(number, g.Watermark), partial: g.WatermarkOf(number, g.Partial), horizon: horizons[number]}
}

// impliedFloor returns the highest horizon that the later stages would allow, if their sinks had all rows.
func (s *Snapshot) impliedFloor(g *Generation) int64 {
	floors, least := slices.Repeat([]int64{crdt.MaxTime}, g.Stages()), int64(crdt.MaxTime)
	for _, e := range slices.Backward(g.Plan.Edges()) {
		needed := min(floors[e.To], s.laterFloor(s.cfg, g.Stage(e.To)))
		floors[e.From] = min(floors[e.From], g.edges[e.Number-1].link.up(needed))
	}
	for _, stage := range g.Plan.TopicStages() {
		least = min(least, floors[stage.Number])
	}
	return least
}

// Sinks returns the views of the outlets of a generation's sinks. If it is Keyless, they have the outboxes of a shard that has sent nothing.
func (s *State) Sinks(g *Generation) (list []*OutletView) {
	for _, outlet := range g.Plan.Emit.Outlets() {
		view := g.For(outlet)
		if g.Keyless {
			view = &OutletView{g.Result(), outbox.New()}
			view.Outbox.Outlet = outlet
			view.Outbox.Share = s.shareOf(g, &view.Outbox)
		}
		list = append(list, view)
	}
	return list
}
