package registry

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace/table"
)

// A generation or table that is deleted, or belongs to a version that does not stand, is shelved: nobody sees it, and shards keep its
// state, since a fork may yet bring it back. Only a Purge lets them drop it.

// maxPurged bounds the ids of one entry.
const maxPurged = 1 << 12

// Gone reports whether shards may drop a generation or a table. name is that of the generation, of its job, or of the table. It is
// false for one that this copy of the registry has yet to hear of.
func (r *Registry) Gone(id crdt.GenerationID, name string) bool {
	if r.isLive(id, name) || r.shelved[id] {
		return false
	}
	return r.purged[id] || !Earlier(r.lastCopied, id) // before format.Catalog, to be absent is to be deleted
}

func (r *Registry) isLive(id crdt.GenerationID, name string) bool {
	return r.live[name].Generation == id || r.jobOf[id] != "" || r.tables[name].Generation == id
}

// Shelved lists the entries that have added the shelved generations, or the shelved tables, by id. op is JobAdded or TableAdded.
func (r *Registry) Shelved(op EntryOp) (list []Entry) {
	for _, id := range slices.SortedFunc(maps.Keys(r.shelved), compareIDs) {
		if at := r.PositionOf(id); at > 0 && r.entries[at-1].Op == op {
			list = append(list, r.entries[at-1])
		}
	}
	return list
}

// Purgeable lists what is shelved, and no part of an open conflict, by id.
func (r *Registry) Purgeable() []crdt.GenerationID {
	ids := maps.Clone(r.shelved)
	for _, c := range r.OpenConflicts() {
		for _, id := range c.uses {
			delete(ids, id)
		}
	}
	return slices.SortedFunc(maps.Keys(ids), compareIDs)
}

// shelve notes that a generation or table is not live after an entry.
func (r *Registry) shelve(id crdt.GenerationID, by Entry) {
	if !Drawn(by.ID()) && !Drawn(id) || r.purged[id] {
		return
	}
	r.shelved[id] = true
	if by.Op != TableDropped {
		r.changed[JobSet] = by.stamp()
	}
}

// setAside lists an entry of a version that does not stand.
func (r *Registry) setAside(e Entry) {
	r.list(e)
	if e.Op == JobAdded || e.Op == TableAdded {
		r.shelved[e.Generation] = true
	}
}

// shelveConflicts keeps what open conflicts use, even if a copied entry has deleted it.
func (r *Registry) shelveConflicts() {
	for _, c := range r.OpenConflicts() {
		for _, id := range c.uses {
			if at := r.PositionOf(id); at > 0 && !r.purged[id] && !r.isLive(id, r.entries[at-1].Name) {
				r.shelved[id] = true
			}
		}
	}
}

// purges lists the ids that an entry purges.
func (e Entry) purges() []crdt.GenerationID {
	if e.Op != Purged {
		return nil
	}
	value := Reader{wire.Reader{B: e.File}}
	return value.IDs() // it was checked when it was read
}

func (r *Registry) enterPurge(e Entry) {
	for _, id := range e.purges() {
		delete(r.shelved, id)
		r.purged[id] = true
		if at := r.PositionOf(id); at > 0 && r.entries[at-1].Op == TableAdded {
			r.tableAt = table.ID(e.stamp())
		}
	}
}

// Purge lets shards drop shelved generations and tables. Its proposer has found that every region with data has the entries that
// shelved them, and none that the owner lacks.
type Purge struct {
	Epoch uint64              // of the owner
	IDs   []crdt.GenerationID // sorted
}

// AppendBody implements Body.
func (c *Purge) AppendBody(b []byte) []byte {
	return AppendIDs(binary.AppendUvarint(b, c.Epoch), c.IDs)
}

// ReadBody implements Body.
func (c *Purge) ReadBody(r *Reader) { c.Epoch, c.IDs = r.Uvarint(), r.IDs() }

// Prepare implements Command.
func (c *Purge) Prepare(o Owner) (Command, error) {
	c.Epoch = o.Epoch
	return c, nil
}

// Raise implements Command.
func (c *Purge) Raise(epoch uint64) { c.Epoch = max(c.Epoch, epoch) }

// Entry purges those of the ids that are still Purgeable, or as many as one entry holds.
func (c *Purge) Entry(r *Registry, _ Deployment) (Entry, error) {
	ids := lists.Filter(r.Purgeable(), func(id crdt.GenerationID) bool {
		_, asked := slices.BinarySearchFunc(c.IDs, id, compareIDs)
		return asked
	})
	if len(ids) == 0 {
		return Entry{}, NoChange{}
	}
	e := r.Next(c.Epoch, Purged)
	e.File = AppendIDs(nil, ids[:min(len(ids), maxPurged)])
	return e, nil
}
