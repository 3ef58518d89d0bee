package catalog

import (
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
)

// A generation or table that is deleted, or belongs to a version that does not stand, is shelved: nobody sees it, and shards keep its
// state, since a fork may yet bring it back. They drop it only when an Agreement has purged it.

// Gone reports whether shards may drop a generation or a table. name is that of the generation, of its job, or of the table. It is
// false for one that this copy of the catalog has yet to hear of.
func (r *Catalog) Gone(id crdt.GenerationID, name string) bool {
	if r.isLive(id, name) || r.shelved[id] {
		return false
	}
	return r.purged[id] || !Earlier(r.lastCopied, id) // a copied entry that is absent was deleted
}

func (r *Catalog) isLive(id crdt.GenerationID, name string) bool {
	return r.live[name].Generation == id || r.jobOf[id] != "" || r.tables[name].Generation == id
}

// Shelved lists the entries that have added the shelved generations, or the shelved tables, by id. op is JobAdded or TableAdded.
func (r *Catalog) Shelved(op EntryOp) (list []Entry) {
	for _, id := range slices.SortedFunc(maps.Keys(r.shelved), compareIDs) {
		if at := r.PositionOf(id); at > 0 && r.entries[at-1].Op == op {
			list = append(list, r.entries[at-1])
		}
	}
	return list
}

// purgeable lists what is shelved, and no part of an open conflict, by id.
func (r *Catalog) purgeable() []crdt.GenerationID {
	ids := maps.Clone(r.shelved)
	for _, c := range r.OpenConflicts() {
		for _, id := range c.uses {
			delete(ids, id)
		}
	}
	return slices.SortedFunc(maps.Keys(ids), compareIDs)
}

// shelve notes that a generation or table is not live after an entry.
func (r *Catalog) shelve(id crdt.GenerationID, by Entry) {
	if !Drawn(by.ID()) && !Drawn(id) || r.purged[id] {
		return
	}
	r.shelved[id] = true
	if by.Op != TableDropped {
		r.changed[JobSet] = by.stamp()
	}
}

// setAside lists an entry of a version that does not stand.
func (r *Catalog) setAside(e Entry) {
	r.list(e)
	if e.Op == JobAdded || e.Op == TableAdded {
		r.shelved[e.Generation] = true
	}
}

// shelveConflicts keeps what open conflicts use, even if a copied entry has deleted it.
func (r *Catalog) shelveConflicts() {
	for _, c := range r.OpenConflicts() {
		for _, id := range c.uses {
			if at := r.PositionOf(id); at > 0 && !r.purged[id] && !r.isLive(id, r.entries[at-1].Name) {
				r.shelved[id] = true
			}
		}
	}
}
