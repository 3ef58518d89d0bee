// Package cataloglog stores the catalog's entries as rows of the owned log of shard 0. So they are confirmed, compared in elections
// and transferred like any write to a table. It is pure.
//
// A change is a catalog.Merge, cut into parts. Each part is a row, and rows are numbered from 0. A change counts once its last part
// does. The parts that a lost leader has left are skipped.
package cataloglog

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Table holds the rows. Its id is above that of every user's table and below that of every fold's, so no build sweeps it.
var Table = ownedtable.TableID{0x7f, 0xff}

// A row begins with these flags.
const (
	firstPart = 1 << iota
	lastPart
)

const partBytes = ownedtable.MaxValue / 2

func keyOf(row uint64) []byte { return binary.BigEndian.AppendUint64(nil, row) }

// Rows reads the owned log's state at one position; *ownedtable.View is one.
type Rows interface {
	Get(t ownedtable.TableID, key []byte) (ownedtable.Row, bool, error)
}

// Cursor is a place between two rows. The zero Cursor is before the first.
type Cursor struct {
	next    uint64
	version election.EntryID // of the row before
	parts   []byte           // of a change that is not complete
}

// Valid reports whether the rows before the cursor are those that it has read.
func (c Cursor) Valid(rows Rows) (bool, error) {
	if c.next == 0 {
		return true, nil
	}
	row, _, err := rows.Get(Table, keyOf(c.next-1))
	return row.Version == c.version, err
}

// AtEnd reports whether no row follows.
func (c Cursor) AtEnd(rows Rows) (bool, error) {
	_, more, err := rows.Get(Table, keyOf(c.next))
	return !more, err
}

// Read returns the entries of the changes that follow, and the cursor after them.
func (c Cursor) Read(rows Rows) (entries []catalog.Entry, _ Cursor, _ error) {
	for {
		row, ok, err := rows.Get(Table, keyOf(c.next))
		if err != nil || !ok {
			return entries, c, err
		}
		if len(row.Value) == 0 {
			return nil, c, fmt.Errorf("%w: row %d of the catalog is empty", catalog.ErrState, c.next)
		}
		flags := row.Value[0]
		if flags&firstPart != 0 {
			c.parts = nil
		}
		c = Cursor{next: c.next + 1, version: row.Version, parts: slices.Concat(c.parts, row.Value[1:])}
		if flags&lastPart == 0 {
			continue
		}
		var change catalog.Merge
		r := catalog.Reader{Reader: wire.Reader{B: c.parts}}
		change.ReadBody(&r)
		if err := r.Done(); err != nil {
			return nil, c, fmt.Errorf("decode the change of the catalog that ends with row %d: %w", c.next-1, err)
		}
		entries, c.parts = append(entries, change.Entries...), nil
	}
}

// Write returns the entries of the owned log that append a change at the cursor, in order. Each fails its comparison if its row is taken.
func (c Cursor) Write(change catalog.Merge) (steps []ownedtable.Op) {
	parts := slices.Collect(slices.Chunk(change.AppendBody(nil), partBytes))
	for i, part := range parts {
		key := keyOf(c.next + uint64(i))
		flags := wire.Flag(i == 0, firstPart) | wire.Flag(i == len(parts)-1, lastPart)
		steps = append(steps, ownedtable.Op{
			Kind: ownedtable.Step, Table: Table, Key: key, Expect: ownedtable.Expect{Kind: ownedtable.Absent},
			Sets: []ownedtable.Set{{Key: key, Value: append([]byte{flags}, part...)}},
		})
	}
	return steps
}
