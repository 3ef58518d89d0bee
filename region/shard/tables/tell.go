package tables

import (
	"bytes"

	"github.com/watershed-db/watershed/keyspace"
	tabledef "github.com/watershed-db/watershed/keyspace/table"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Tell takes the place of Update while the catalog is Copied. It lists the live tables, and any other up to At is dropped.
type Tell struct {
	At   tabledef.ID // of the catalog's last entry about a table
	Live []Live      // ascending by id
}

// NewTell returns the Tell that says what a catalog says.
func NewTell(r *catalog.Catalog) *Tell { return &Tell{At: r.TableAt(), Live: liveOf(r.Tables())} }

// AppendBody implements shard.Command.
func (c *Tell) AppendBody(b []byte) []byte {
	return appendLive(append(b, c.At[:]...), c.Live)
}

// ReadBody implements shard.Command.
func (c *Tell) ReadBody(r *catalog.Reader) {
	c.At = r.Take16()
	c.Live = readLive(r, catalog.MaxTables)
	if n := len(c.Live); n > 0 && bytes.Compare(c.At[:], c.Live[n-1].ID[:]) < 0 {
		r.Fail("a table that was added after entry %x, where the list ends", c.At)
	}
}

// Tell takes the list of live tables, and clears the values of those that were dropped.
func (s *Step) Tell(c *Tell) {
	told := s.Told
	if !catalog.Earlier(told.At(), c.At) || told.updated != (tabledef.ID{}) {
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
			s.Set(toldKey(t.ID[:]...), catalog.AppendTable([]byte{catalog.RecordVersion}, t.Def))
		}
	}
	for _, t := range told.Live() {
		if _, live := next.live[t.ID]; !live {
			s.Set(toldKey(t.ID[:]...), nil)
		}
	}
	s.Set(toldKey(), append([]byte{catalog.RecordVersion}, c.At[:]...))
	s.clearDropped(next)
	s.Told = next
}

// clearDropped clears the values of the tables that were dropped between what the shard was told and is told now. Other regions may
// have known of tables that it never did.
func (s *Step) clearDropped(next *Told) {
	if len(s.Tips) == 0 && s.Staged == nil {
		return // nothing was ever written
	}
	for _, x := range s.Told.Live() {
		if _, live := next.live[x.ID]; !live {
			s.clearValues(keyspace.PrefixRange(x.ID[:]))
		}
	}
	from := after(s.Told.at)
	for _, x := range next.Live() {
		if bytes.Compare(x.ID[:], s.Told.at[:]) > 0 {
			s.clearValues(from, x.ID[:])
			from = after(x.ID)
		}
	}
	if end := after(next.at); bytes.Compare(from, end) < 0 {
		s.clearValues(from, end)
	}
}

// after returns what is above the names of all rows of a table, and of none of a later one.
func after(id tabledef.ID) []byte {
	if _, hi := keyspace.PrefixRange(append([]byte{0}, id[:]...)); hi[0] == 0 {
		return hi[1:]
	}
	return lastRow
}
