package catalog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace/table"
)

// TableID returns the id of the table that the entry is about.
func (e *Entry) TableID() table.ID { return table.ID(e.Generation) }

// Tables lists the live tables by name, each as it was added.
func (r *Catalog) Tables() []Entry {
	return lists.Map(lists.SortedKeys(r.tables), func(name string) Entry { return r.tables[name] })
}

// Table returns a live table.
func (r *Catalog) Table(name string) (Entry, bool) {
	e, ok := r.tables[name]
	return e, ok
}

// GoneTables lists the ids of the tables whose values shards may drop, in order.
func (r *Catalog) GoneTables() (ids []crdt.GenerationID) {
	for _, e := range r.entries {
		if e.Op == TableAdded && r.Gone(e.Generation, e.Name) {
			ids = append(ids, e.Generation)
		}
	}
	slices.SortFunc(ids, compareIDs)
	return ids
}

// TableAt returns the stamp of the last entry about a table.
func (r *Catalog) TableAt() table.ID { return r.tableAt }

// enterTable applies an entry about a table; the catalog must be a clone.
func (r *Catalog) enterTable(e Entry) {
	r.tableAt = table.ID(e.stamp())
	if e.Op == TableAdded {
		r.tables[e.Name] = e
	} else {
		delete(r.tables, e.Name)
		r.shelve(e.Generation, e)
	}
}

// hasParts is added to the type of a table with parts.
const hasParts = 0x80

// AppendTable appends a table's definition.
func AppendTable(b []byte, d table.Def) []byte {
	b = wire.AppendBytes(b, d.Name)
	if d.Parts > 0 {
		b = binary.AppendUvarint(append(b, byte(d.Type)|hasParts), uint64(d.Parts-1))
	} else {
		b = append(b, byte(d.Type))
	}
	b = append(b, byte(d.Durability))
	return binary.AppendUvarint(binary.AppendUvarint(b, uint64(d.TTL)), uint64(d.MaxBytes))
}

// Table decodes what AppendTable wrote.
func (r *Reader) Table() (d table.Def) {
	d.Name, d.Type = r.Text(table.MaxName), table.Type(r.Byte())
	if d.Type&hasParts != 0 {
		d.Type, d.Parts = d.Type&^hasParts, 1+int(r.UvarintTo(table.MaxParts-1))
	}
	d.Durability = table.Durability(r.Byte())
	d.TTL, d.MaxBytes = int64(r.UvarintTo(1<<63-1)), int(r.UvarintTo(table.MaxValueBytes))
	if r.Err != nil {
		return table.Def{}
	}
	r.Check(d.Check())
	return d
}

// MaxTables bounds the tables that are live at a time.
const MaxTables = 1024

// RegisterTable adds a table to the catalog.
type RegisterTable struct {
	Epoch uint64 // of the owner
	File  []byte
	Def   table.Def // what the file says
}

func (c *RegisterTable) AppendBody(b []byte) []byte {
	return AppendTable(wire.AppendBytes(binary.AppendUvarint(b, c.Epoch), c.File), c.Def)
}

func (c *RegisterTable) ReadBody(r *Reader) {
	c.Epoch, c.File, c.Def = r.Uvarint(), r.Bytes(table.MaxFileBytes), r.Table()
}

// Parted reports whether the command is about a table with parts.
func (c *RegisterTable) Parted() bool { return c.Def.Parts > 0 }

// Prepare checks the table's file.
func (c *RegisterTable) Prepare(o Owner) (Command, error) {
	if d, err := table.Parse(c.Def.Name, c.File); err != nil || d != c.Def {
		return nil, errors.New("the table file is invalid on this node, or is read differently than on the node that submitted it: check that all nodes run the same version of watershed, and submit the file again")
	}
	c.Epoch = o.Epoch
	return c, nil
}

// Raise implements Command.
func (c *RegisterTable) Raise(epoch uint64) { c.Epoch = max(c.Epoch, epoch) }

// Entry adds the table. A table's meaning never changes.
func (c *RegisterTable) Entry(r *Catalog, _ Deployment) (Entry, error) {
	switch live, there := r.Table(c.Def.Name); {
	case there && live.Table != c.Def:
		return live, errors.New("a table with this name already exists with a different definition, and a table's definition can't be changed: apply the file under another table name")
	case there:
		return live, NoChange{}
	case len(r.tables) >= MaxTables:
		return Entry{}, fmt.Errorf("the deployment already has %d tables, which is the limit: delete one first", MaxTables)
	}
	e := r.Next(c.Epoch, TableAdded)
	e.Name, e.File, e.Table = c.Def.Name, bytes.Clone(c.File), c.Def
	return e, nil
}

// UnregisterTable removes a table from the catalog, with all its values.
type UnregisterTable struct {
	Epoch uint64
	Name  string
}

func (c *UnregisterTable) AppendBody(b []byte) []byte {
	return wire.AppendBytes(binary.AppendUvarint(b, c.Epoch), c.Name)
}

func (c *UnregisterTable) ReadBody(r *Reader) {
	c.Epoch, c.Name = r.Uvarint(), r.Text(MaxName)
}

// Prepare implements Command.
func (c *UnregisterTable) Prepare(o Owner) (Command, error) {
	c.Epoch = o.Epoch
	return c, nil
}

// Raise implements Command.
func (c *UnregisterTable) Raise(epoch uint64) { c.Epoch = max(c.Epoch, epoch) }

// Entry drops the table if it is live.
func (c *UnregisterTable) Entry(r *Catalog, _ Deployment) (Entry, error) {
	live, ok := r.Table(c.Name)
	if !ok {
		return Entry{}, NoChange{"there is no such table"}
	}
	return r.ending(live, c.Epoch, TableDropped), nil
}
