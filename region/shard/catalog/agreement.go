package catalog

import (
	"encoding/binary"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace/table"
)

// maxAgreed bounds each list of an Agreement in one entry.
const maxAgreed = 1 << 12

// Agreement is what follows once every region with data has a catalog's entries, and no others. Its lists are sorted.
type Agreement struct {
	Versions []crdt.GenerationID // the last entries of jobs and tables, which no start from old disks may displace
	Purged   []crdt.GenerationID // shelved generations and tables, which shards may drop
}

// Empty reports whether there is nothing to agree on.
func (a Agreement) Empty() bool { return len(a.Versions)+len(a.Purged) == 0 }

func (a Agreement) appendTo(b []byte) []byte { return AppendIDs(AppendIDs(b, a.Versions), a.Purged) }

func (r *Reader) agreement() Agreement { return Agreement{r.IDs(), r.IDs()} }

// agreement returns that of an entry, which is empty unless its op is Agreed.
func (e Entry) agreement() Agreement {
	if e.Op != Agreed {
		return Agreement{}
	}
	value := Reader{wire.Reader{B: e.File}}
	return value.agreement() // it was checked when it was read
}

// Unagreed returns what no entry has recorded yet.
func (r *Catalog) Unagreed() Agreement {
	a := Agreement{Purged: r.purgeable()}
	for _, tip := range r.tips {
		if !r.agreed[tip] {
			a.Versions = append(a.Versions, tip)
		}
	}
	slices.SortFunc(a.Versions, compareIDs)
	return a
}

func (r *Catalog) enterAgreement(e Entry) {
	a := e.agreement()
	for _, id := range a.Versions {
		r.agreed[id] = true
	}
	for _, id := range a.Purged {
		delete(r.shelved, id)
		r.purged[id] = true
		if at := r.PositionOf(id); at > 0 && r.entries[at-1].Op == TableAdded {
			r.tableAt = table.ID(e.stamp())
		}
	}
}

// Agree records an Agreement. Its proposer has asked the regions.
type Agree struct {
	Epoch     uint64 // of the owner
	Agreement Agreement
}

// AppendBody implements Body.
func (c *Agree) AppendBody(b []byte) []byte {
	return c.Agreement.appendTo(binary.AppendUvarint(b, c.Epoch))
}

// ReadBody implements Body.
func (c *Agree) ReadBody(r *Reader) { c.Epoch, c.Agreement = r.Uvarint(), r.agreement() }

// Prepare implements Command.
func (c *Agree) Prepare(o Owner) (Command, error) {
	c.Epoch = o.Epoch
	return c, nil
}

// Raise implements Command.
func (c *Agree) Raise(epoch uint64) { c.Epoch = max(c.Epoch, epoch) }

// Entry records what is still Unagreed of it, or as much as one entry holds.
func (c *Agree) Entry(r *Catalog, _ Deployment) (Entry, error) {
	common := func(asked, open []crdt.GenerationID) []crdt.GenerationID {
		ids := lists.Filter(open, func(id crdt.GenerationID) bool {
			_, found := slices.BinarySearchFunc(asked, id, compareIDs)
			return found
		})
		return ids[:min(len(ids), maxAgreed)]
	}
	open := r.Unagreed()
	a := Agreement{common(c.Agreement.Versions, open.Versions), common(c.Agreement.Purged, open.Purged)}
	if a.Empty() {
		return Entry{}, NoChange{}
	}
	e := r.Next(c.Epoch, Agreed)
	e.File = a.appendTo(nil)
	return e, nil
}
