package shard

import (
	"maps"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Shelved lists the generations whose state the shard only keeps, in order of their ids. They are none of its Generations, so nothing
// reads, feeds, sends or exchanges them.
func (s *State) Shelved() []*Generation { return byID(s.shelf) }

// Stored lists the live generations, and then the shelved ones.
func (s *State) Stored() []*Generation { return append(s.Generations(), s.Shelved()...) }

// setShelved puts a generation on the shelf, or with nil takes it off.
func (s *State) setShelved(id crdt.GenerationID, g *Generation) {
	shelf := map[crdt.GenerationID]*Generation{}
	maps.Copy(shelf, s.shelf)
	shelf[id] = g
	if g == nil {
		delete(shelf, id)
	}
	s.shelf = shelf
}

// shelve takes those generations out of the live ones that a Tell lists, and returns their ids. Their records stay as they are.
func (s *State) shelve(told *catalog.TellLineages) (ids []crdt.GenerationID) {
	for _, g := range s.Generations() {
		if told.Shelves(g.ID) {
			s.setGeneration(g.ID, nil)
			s.setShelved(g.ID, g)
			ids = append(ids, g.ID)
		}
	}
	return ids
}

// followShelf shelves the generations that a Tell lists, and brings back the others. The shard is told to drop a purged one first.
func (a *applier) followShelf(told *catalog.TellLineages) {
	a.change.Shelved = a.st.shelve(told)
	a.change.Whole = a.change.Whole || len(a.change.Shelved) > 0
	for _, g := range a.st.Shelved() {
		if !told.Shelves(g.ID) {
			a.unshelve(g)
		}
	}
}

// unshelve makes a generation live again. It has missed seals and changes of owner, and another may have written its sinks. So it goes
// on as after a restore: its later stages are fed again, and its sinks are repaired.
func (a *applier) unshelve(g *Generation) {
	a.st.setShelved(g.ID, nil)
	a.st.setGeneration(g.ID, g)
	g = a.edit(g.ID)
	a.dropFedOf(g)
	for box := range a.outboxes(g) {
		box.Divide()
	}
	if a.st.Owns() {
		a.changeOwnerOf(g, "")
	}
	a.discardBeyondSeals(g)
	a.tick(g)
	a.change.Whole, a.change.Restored = true, true
}
