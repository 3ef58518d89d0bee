package shard

import (
	"maps"
	"sync"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Caveats has by rows.Caveat the end of the last window that it is true of, but at least 1; or 0 if there is none.
//
// A caveat shows only when rows are made. A Feed carries those of its rows to every shard, which stores them. So any replica that
// answers for a later stage knows what the earlier ones lack.
type Caveats [rows.CaveatKinds]int64

// With returns the caveats of both.
func (c Caveats) With(other Caveats) Caveats {
	for i := range c {
		c[i] = max(c[i], other[i])
	}
	return c
}

// After lists the caveats of the windows that end after a time.
func (c Caveats) After(end int64) (list []rows.Caveat) {
	for i, last := range c {
		if last > max(end, 0) {
			list = append(list, rows.Caveat(i))
		}
	}
	return list
}

func (c Caveats) appendTo(b []byte) []byte {
	for _, end := range c[:rows.StoredCaveats] {
		b = appendUvarint(b, uint64(end))
	}
	return b
}

func readCaveats(r *catalog.Reader) (c Caveats) {
	for i := range rows.StoredCaveats {
		c[i] = int64(r.UvarintTo(uint64(crdt.MaxTime)))
	}
	return c
}

// fed returns caveats of the feeding stage in the windows of the fed one.
func (l link) fed(c Caveats) Caveats {
	for i, end := range c {
		switch {
		case end == 0:
		case l.to.Kind == keyspace.Global:
			c[i] = crdt.MaxTime
		default:
			c[i] = l.to.EndOfLast(end - 1)
		}
	}
	return c
}

// Inherited returns the caveats that the stage has from all stages that its rows are made of.
func (g *StageView) Inherited() Caveats {
	of := make([]Caveats, g.Plan.CountAllStages())
	for _, e := range g.edges {
		to := e.To
		if index := g.Plan.StageAt(to); index.IsIndex() { // it gets the rows in place of its join
			to = index.Helps.Join.Number
		}
		of[to] = of[to].With(e.link.fed(of[e.From].With(e.caveats)))
	}
	return of[g.Number()]
}

// foundCaveats has those of the rows that a snapshot, or a replica since it started, has made.
type foundCaveats struct {
	mu sync.Mutex
	of map[stageID]Caveats
}

type stageID struct {
	generation crdt.GenerationID
	number     int
}

func (f *foundCaveats) add(g *StageView, c Caveats) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.of == nil {
		f.of = map[stageID]Caveats{}
	}
	id := stageID{g.ID, g.Spec.Number}
	f.of[id] = f.of[id].With(c)
}

// NoteCaveat remembers a caveat of a window of the stage that g shows.
func (s *Snapshot) NoteCaveat(g *StageView, kind rows.Caveat, end int64) {
	if kind.Cuts() { // see NoteWithheld
		return
	}
	var c Caveats
	c[kind] = max(end, 1)
	if kind < rows.StoredCaveats {
		s.found.add(g, c)
	}
	s.everFound.add(g, c)
}

// shardSpan returns a span as the shard sees it: with its horizon, and with what notes the rows' flaws.
func (s *Snapshot) shardSpan(g *StageView, span rows.Span) rows.Span {
	span.Horizon = g.Horizon
	if g.Spec.Prefix != "" || g.Plan.TTL > 0 { // the horizon is shared with stages that may start earlier, or knows no start
		span.Horizon = max(span.Horizon, s.Started(g.Generation).StageAt(g.Number()).FirstHorizon())
	}
	span.Withheld = func(row rows.Withheld) { s.NoteWithheld(g, row) }
	span.Derived, span.Lenient = s.noteFailures(g), s.isLenient()
	span.Caveat = func(kind rows.Caveat, end int64) { s.NoteCaveat(g, kind, end) }
	return span
}

// Found returns the caveats of the rows that the snapshot has made of a stage so far.
func (s *Snapshot) Found(g *StageView) Caveats {
	s.found.mu.Lock()
	defer s.found.mu.Unlock()
	return s.found.of[stageID{g.ID, g.Spec.Source().Number}]
}

// Caveats returns those that this replica knows of any stage of a generation, as a bit for each. Windows that have expired don't count.
func (m *Machine) Caveats(id crdt.GenerationID) (bits uint32) {
	f, st := &m.everFound, m.state.Load()
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.of, func(s stageID, _ Caveats) bool { return st.Generation(s.generation) == nil })
	for g := st.Generation(id).First(); g != nil; g = g.Stage(g.Spec.Number + 1) {
		for _, kind := range g.Inherited().With(f.of[stageID{id, g.Spec.Number}]).After(g.Horizon) {
			bits |= 1 << kind
		}
	}
	return bits
}
