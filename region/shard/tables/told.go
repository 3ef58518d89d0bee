package tables

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	tabledef "github.com/watershed-db/watershed/keyspace/table"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Live is a live table.
type Live struct {
	ID  tabledef.ID
	Def tabledef.Def
}

func compareLive(a, b Live) int { return bytes.Compare(a.ID[:], b.ID[:]) }

// Update tells the shard of tables. It does not override a later one, and leaves a table that it does not name as it is.
type Update struct {
	At      tabledef.ID         // the stamp of the catalog's last entry about a table
	Live    []Live              // ascending by id. A shelved table is among them, so that regions go on exchanging its values
	Dropped []crdt.GenerationID // ascending
}

// NewUpdate returns the Update that says what a catalog says.
func NewUpdate(r *catalog.Catalog) *Update {
	return &Update{At: r.TableAt(), Live: liveOf(append(r.Tables(), r.Shelved(catalog.TableAdded)...)), Dropped: r.GoneTables()}
}

func liveOf(added []catalog.Entry) []Live {
	list := lists.Map(added, func(e catalog.Entry) Live { return Live{e.TableID(), e.Table} })
	slices.SortFunc(list, compareLive)
	return list
}

// AppendBody implements shard.Command.
func (c *Update) AppendBody(b []byte) []byte {
	return catalog.AppendIDs(appendLive(append(b, c.At[:]...), c.Live), c.Dropped)
}

// ReadBody implements shard.Command.
func (c *Update) ReadBody(r *catalog.Reader) {
	c.At, c.Live, c.Dropped = r.Take16(), readLive(r, catalog.MaxSources), r.IDs()
}

func appendLive(b []byte, list []Live) []byte {
	return wire.AppendList(b, list, func(t Live, b []byte) []byte { return catalog.AppendTable(append(b, t.ID[:]...), t.Def) })
}

func readLive(r *catalog.Reader, most int) []Live {
	return wire.List(&r.Reader, most, func() Live { return Live{r.Take16(), r.Table()} }, compareLive)
}

// Told are the tables that a shard was told of. It is immutable.
type Told struct {
	at      tabledef.ID // of the last Tell
	updated tabledef.ID // of the last Update
	live    map[tabledef.ID]tabledef.Def
	dropped map[tabledef.ID]bool // by an Update
}

// At returns how far the shard was told.
func (t *Told) At() tabledef.ID { return cmp.Or(t.updated, t.at) }

// Get returns a live table. A write to any other is refused.
func (t *Told) Get(id tabledef.ID) (tabledef.Def, bool) {
	d, ok := t.live[id]
	return d, ok
}

// Dropped reports whether a table was dropped. One that is neither live nor dropped, the shard has yet to be told of.
func (t *Told) Dropped(id tabledef.ID) bool {
	_, live := t.live[id]
	return !live && (t.dropped[id] || !catalog.Earlier(t.at, id))
}

// Live lists the live tables, ascending by id.
func (t *Told) Live() []Live {
	list := lists.Map(slices.Collect(maps.Keys(t.live)), func(id tabledef.ID) Live { return Live{id, t.live[id]} })
	slices.SortFunc(list, compareLive)
	return list
}

func toldKey(id ...byte) []byte { return keyspace.MetaKey([]byte{nameTold}, id) }

// updatedName follows nameTold in the record of the last Update.
const updatedName = 'u'

// Update takes new tables, and clears the values of those that were dropped.
func (s *Step) Update(c *Update) {
	told := s.Told
	if !catalog.Earlier(told.At(), c.At) {
		s.Duplicate("")
		return
	}
	next := &Told{at: told.at, updated: c.At, live: map[tabledef.ID]tabledef.Def{}, dropped: map[tabledef.ID]bool{}}
	maps.Copy(next.live, told.live)
	maps.Copy(next.dropped, told.dropped)
	for _, t := range c.Live {
		if _, known := told.live[t.ID]; !known {
			next.live[t.ID] = t.Def
			delete(next.dropped, t.ID)
			s.Set(toldKey(t.ID[:]...), catalog.AppendTable([]byte{catalog.RecordVersion}, t.Def))
		}
	}
	for _, x := range c.Dropped {
		if id := tabledef.ID(x); !told.Dropped(id) {
			next.dropped[id] = true
			delete(next.live, id)
			s.Set(toldKey(id[:]...), []byte{catalog.RecordVersion})
			s.clearValues(keyspace.PrefixRange(id[:]))
		}
	}
	s.Set(toldKey(updatedName), append([]byte{catalog.RecordVersion}, c.At[:]...))
	s.Told = next
}

// clearValues clears a range of row names.
func (s *Step) clearValues(from, to []byte) {
	s.Clear(nameOf(kindValue, from), nameOf(kindValue, to))
	s.Clear(nameOf(kindBeside, from), nameOf(kindBeside, to))
}

// load takes a record of what the shard was told, by what its name has after nameTold.
func (t *Told) load(name, value *catalog.Reader) {
	value.RecordVersion()
	if t.live == nil {
		t.live, t.dropped = map[tabledef.ID]tabledef.Def{}, map[tabledef.ID]bool{}
	}
	switch {
	case len(name.B) == 0:
		t.at = value.Take16()
	case bytes.Equal(name.B, []byte{updatedName}):
		name.Byte()
		t.updated = value.Take16()
	case len(value.B) == 0:
		t.dropped[name.Take16()] = true
	default:
		t.live[name.Take16()] = value.Table()
	}
}
