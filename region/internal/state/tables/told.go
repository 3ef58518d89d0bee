package tables

import (
	"bytes"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	tabledef "github.com/watershed-db/watershed/keyspace/table"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// Live is a live table.
type Live struct {
	ID  tabledef.ID
	Def tabledef.Def
}

func compareLive(a, b Live) int { return bytes.Compare(a.ID[:], b.ID[:]) }

// Tell tells the shard which tables are live, as of a registry entry about a table. It does not override a later list. A
// table that is no longer listed is dropped, with all its rows.
type Tell struct {
	At   tabledef.ID // of the registry's last entry about a table
	Live []Live      // ascending by id
}

// NewTell returns the command that tells shards about tables.
func NewTell(r *registry.Registry) *Tell {
	c := &Tell{At: r.TableAt()}
	c.Live = lists.Map(r.Tables(), func(e registry.Entry) Live { return Live{e.TableID(), e.Table} })
	slices.SortFunc(c.Live, compareLive)
	return c
}

// AppendBody implements shard.Command.
func (c *Tell) AppendBody(b []byte) []byte {
	return wire.AppendList(append(b, c.At[:]...), c.Live, func(t Live, b []byte) []byte {
		return registry.AppendTable(append(b, t.ID[:]...), t.Def)
	})
}

// ReadBody implements shard.Command.
func (c *Tell) ReadBody(r *registry.Reader) {
	c.At = r.Take16()
	c.Live = wire.List(&r.Reader, registry.MaxTables, func() Live { return Live{r.Take16(), r.Table()} }, compareLive)
	if n := len(c.Live); n > 0 && bytes.Compare(c.At[:], c.Live[n-1].ID[:]) < 0 {
		r.Fail("a table that was added after entry %x, where the list ends", c.At)
	}
}

// Told are the tables that a shard was told of. It is immutable.
type Told struct {
	at   tabledef.ID
	live map[tabledef.ID]tabledef.Def
}

// At returns how far the shard was told: every table of this id or a lower one is live or was dropped.
func (t *Told) At() tabledef.ID { return t.at }

// Get returns a live table. A write to any other is refused.
func (t *Told) Get(id tabledef.ID) (tabledef.Def, bool) {
	d, ok := t.live[id]
	return d, ok
}

// Dropped reports whether a table was dropped. One that is neither live nor dropped, the shard has yet to be told of.
func (t *Told) Dropped(id tabledef.ID) bool {
	_, live := t.live[id]
	return !live && bytes.Compare(id[:], t.at[:]) <= 0
}

// Live lists the live tables, ascending by id.
func (t *Told) Live() []Live {
	list := lists.Map(slices.Collect(maps.Keys(t.live)), func(id tabledef.ID) Live { return Live{id, t.live[id]} })
	slices.SortFunc(list, compareLive)
	return list
}

func toldKey(id ...byte) []byte { return keyspace.MetaKey([]byte{nameTold}, id) }

// Tell takes the list of live tables, and clears the values of those that were dropped.
func (s *Step) Tell(c *Tell) {
	told := s.Told
	if bytes.Compare(told.at[:], c.At[:]) >= 0 {
		s.Duplicate("")
		return
	}
	next := &Told{at: c.At, live: make(map[tabledef.ID]tabledef.Def, len(c.Live))}
	for _, t := range c.Live {
		if d, ok := told.live[t.ID]; ok && d != t.Def || !ok && told.Dropped(t.ID) {
			s.Malformed("table %s is another than was told", t.ID)
			return
		}
		next.live[t.ID] = t.Def
	}
	for _, t := range c.Live {
		if _, known := told.live[t.ID]; !known {
			s.Set(toldKey(t.ID[:]...), registry.AppendTable([]byte{registry.RecordVersion}, t.Def))
		}
	}
	for _, t := range told.Live() {
		if _, live := next.live[t.ID]; !live {
			s.Set(toldKey(t.ID[:]...), nil)
		}
	}
	s.Set(toldKey(), append([]byte{registry.RecordVersion}, c.At[:]...))
	s.clearDropped(next)
	s.Told = next
}

// clearDropped clears the values of the tables that were dropped between what the shard was told and is told now. Other regions may
// have known of tables that it never did.
func (s *Step) clearDropped(next *Told) {
	if len(s.Tips) == 0 && s.Staged == nil {
		return // nothing was ever written
	}
	clear := func(from, to []byte) {
		s.Clear(nameOf(kindValue, from), nameOf(kindValue, to))
		s.Clear(nameOf(kindBeside, from), nameOf(kindBeside, to))
	}
	for _, x := range s.Told.Live() {
		if _, live := next.live[x.ID]; !live {
			clear(keyspace.PrefixRange(x.ID[:]))
		}
	}
	from := after(s.Told.at)
	for _, x := range next.Live() {
		if bytes.Compare(x.ID[:], s.Told.at[:]) > 0 {
			clear(from, x.ID[:])
			from = after(x.ID)
		}
	}
	if end := after(next.at); bytes.Compare(from, end) < 0 {
		clear(from, end)
	}
}

// after returns what is above the names of all rows of a table, and of none of a later one.
func after(id tabledef.ID) []byte {
	if _, hi := keyspace.PrefixRange(append([]byte{0}, id[:]...)); hi[0] == 0 {
		return hi[1:]
	}
	return lastRow
}

// load takes a record of what the shard was told, by what its name has after nameTold.
func (t *Told) load(name, value *registry.Reader) {
	value.RecordVersion()
	if len(name.B) == 0 {
		t.at = value.Take16()
		return
	}
	if t.live == nil {
		t.live = map[tabledef.ID]tabledef.Def{}
	}
	t.live[name.Take16()] = value.Table()
}
