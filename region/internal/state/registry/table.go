package registry

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace/table"
)

// TableID returns the id of the table that the entry is about.
func (e *Entry) TableID() table.ID { return table.ID(e.Generation) }

// Tables lists the live tables by name, each as it was added.
func (r *Registry) Tables() []Entry {
	return lists.Map(slices.Sorted(maps.Keys(r.tables)), func(name string) Entry { return r.tables[name] })
}

// Table returns a live table.
func (r *Registry) Table(name string) (Entry, bool) {
	e, ok := r.tables[name]
	return e, ok
}

// TableAt returns the id of the last entry about a table.
func (r *Registry) TableAt() table.ID { return r.tableAt }

// enterTable applies an entry about a table; the registry must be a clone.
func (r *Registry) enterTable(e Entry) {
	r.tableAt = table.IDOf(e.Epoch, e.Position)
	if e.Op == TableAdded {
		r.tables[e.Name] = e
	} else {
		delete(r.tables, e.Name)
	}
}

// AppendTable appends a table's definition.
func AppendTable(b []byte, d table.Def) []byte {
	b = append(wire.AppendBytes(b, d.Name), byte(d.Type), byte(d.Durability))
	return binary.AppendUvarint(binary.AppendUvarint(b, uint64(d.TTL)), uint64(d.MaxBytes))
}

// Table decodes what AppendTable wrote.
func (r *Reader) Table() (d table.Def) {
	d.Name, d.Type, d.Durability = r.Text(table.MaxName), table.Type(r.Byte()), table.Durability(r.Byte())
	d.TTL, d.MaxBytes = int64(r.UvarintTo(1<<63-1)), int(r.UvarintTo(table.MaxValueBytes))
	if r.Err != nil {
		return table.Def{}
	}
	r.Check(d.Check())
	return d
}
