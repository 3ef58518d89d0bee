package shard

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// part returns a generation's part in its job's Lineage, if the job has one.
func (s *State) part(g *Generation) (catalog.Generation, bool) {
	if l := s.Lineage(g); l != nil {
		return l.Generation(g.ID)
	}
	return catalog.Generation{}, false
}

// Paused reports whether the shard was told that a generation reads nothing.
func (s *State) Paused(g *Generation) bool {
	part, ok := s.part(g)
	return ok && part.Rate == 0
}

// Retired reports whether the shard was told that a replaced generation has done its work.
func (s *State) Retired(g *Generation) bool {
	part, ok := s.part(g)
	return ok && part.StoppedForGood()
}

// RateLimit returns how many records a second a generation may read in each region, or 0 if it has no limit or is paused.
func (s *State) RateLimit(g *Generation) int64 {
	part, _ := s.part(g)
	return max(part.Rate, 0)
}

// Started returns a generation's job with the generation's start. Whoever judges its records must use this one.
func (s *State) Started(g *Generation) *plan.Plan {
	if part, ok := s.part(g); ok {
		return g.Plan.From(part.Start)
	}
	return g.Plan
}

// KindWholeFrom is the kind of WholeFrom.
const KindWholeFrom Kind = 140

// WholeFrom records on shard 0 that a generation may lack records in windows that begin before a time. The time only rises.
type WholeFrom struct {
	Generation crdt.GenerationID
	From       int64
}

func (c *WholeFrom) AppendBody(b []byte) []byte {
	return appendVarint(append(b, c.Generation[:]...), c.From)
}

func (c *WholeFrom) ReadBody(r *catalog.Reader) { c.Generation, c.From = r.Take16(), r.Varint() }

func wholeKey(id crdt.GenerationID) []byte { return name(nameWhole, id[:]) }

func (a *applier) wholeFrom(c *WholeFrom) {
	if !a.holdsCatalog() {
		return
	}
	if from, _ := a.st.catalog.WholeFrom(c.Generation); c.From <= from {
		a.end(Duplicate, "")
		return
	}
	a.editCatalog().SetWholeFrom(c.Generation, c.From)
	a.Set(wholeKey(c.Generation), appendVarint([]byte{catalog.RecordVersion}, c.From))
	a.end(Applied, "")
}

func (l *loader) whole(name, value *catalog.Reader) {
	value.RecordVersion()
	l.st.catalog.SetWholeFrom(name.Take16(), value.Varint())
}
