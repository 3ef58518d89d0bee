package shard

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// This file serves the jobs that do some work only for queries; see plan.Plan.WorksForQueries.

// Queried reports whether the shard does that work. It does from the region's first query of the job on.
func (g *Generation) Queried() bool { return g.queried && g.Plan.WorksForQueries() }

// FirstQuery returns the command that tells a shard of a query. Its feeders tell the other shards.
func FirstQuery(id crdt.GenerationID) Command { return &Feed{Generation: id, Edge: 1, Queried: true} }

// ForQueries returns the view that a query of a stage reads. It is nil if g is.
func (g *StageView) ForQueries() *StageView {
	if g == nil {
		return nil
	}
	return g.Stage(g.Plan.Queried(g.Spec.Original().Number).Number)
}

// inUse reports whether an edge has feeders.
func (g *Generation) inUse(e plan.Edge) bool {
	switch to := g.Plan.StageAt(e.To); {
	case to.IsPreview():
		return g.Queried()
	case to.Helps != nil:
		return to.IsIndex() || g.Shards.Count > 1
	default:
		return to.Virtual == nil || to.Join() != nil
	}
}

// withPreviews adds to some stages those of their previews that are fed.
func (g *Generation) withPreviews(stages []*plan.Stage) []*plan.Stage {
	for _, preview := range g.Plan.Previews() {
		if g.Queried() && slices.Contains(stages, preview.Original()) {
			stages = append(stages, preview)
		}
	}
	return stages
}

// expectsQueries reports whether a new generation need not wait for its first query: nothing else reads it, or it may replace one
// that is queried.
func (s *State) expectsQueries(g *Generation) bool {
	isQueried := func(other *Generation) bool { return other.queried && other.Plan.Name == g.Plan.Name }
	return g.Plan.WorksForQueries() && (!g.Sends() || slices.ContainsFunc(s.Generations(), isQueried))
}

// setQueried begins the work for queries in an edited generation.
func (a *applier) setQueried(g *Generation) {
	g.queried = true
	a.Set(queriedKey(g.ID), []byte{catalog.RecordVersion})
	a.fitOutlets(g)
}

// dropPreviews empties the previews of an edited generation.
func (a *applier) dropPreviews(g *Generation) {
	own := len(g.Plan.Edges())
	for _, e := range g.edges[own:] {
		a.Clear(keyspace.PrefixRange(name(namePart, g.ID[:], []byte{byte(e.Number)})))
		a.Drops = append(a.Drops, Drop{Generation: g.ID, Origin: fedOrigin, Copy: uint32(e.Number), UpTo: crdt.MaxTime})
	}
	g.edges = g.edges[:own]
	g.setPlan(g.Plan, a.cfg)
}

func queriedKey(id crdt.GenerationID) []byte { return name(nameQueried, id[:]) }

func (l *loader) queried(name, value *catalog.Reader) {
	value.RecordVersion()
	l.of(name).queried = true
}

// tellsOfQuery reports whether a command says that its job has been queried.
func tellsOfQuery(c Command) bool {
	switch c := c.(type) {
	case *Feed:
		return c.Queried
	case *Feeds:
		return slices.ContainsFunc(c.List, func(f *Feed) bool { return f.Queried })
	}
	return false
}
