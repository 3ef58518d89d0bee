package tables

import (
	"bytes"
	"errors"
	"fmt"
	"maps"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/keyspace"
	tabledef "github.com/watershed-db/watershed/keyspace/table"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// View is a shard's tables at one applied index, with the values of those that all regions write.
type View struct {
	*State
	rows *keyspace.View
}

// At returns the tables with the values in a view of the store at the same index.
func (t *State) At(rows *keyspace.View) View { return View{t, rows} }

// Value returns the value of a key of a table that all regions write; the caller may keep it. A key that was never
// written has an empty value. It fails with catalog.ErrState if the table holds values of another type.
func (s View) Value(id tabledef.ID, of table.Type, key []byte) (table.Value, error) {
	row := RowName(id, key)
	x := s.besideAt(row)
	var r stored
	var err error
	r.own, r.inOwn, err = s.rows.Get(nameOf(kindValue, row))
	if err != nil {
		return nil, err
	}
	if x != nil {
		r.beside, r.inBeside, err = s.rows.Get(nameOf(kindBeside, row))
		if err != nil {
			return nil, err
		}
	}
	return s.decode(of, row, x, r)
}

func (s View) decode(of table.Type, row []byte, x *StagedCopy, r stored) (table.Value, error) {
	v, ok, err := joinRows(of, s.State, x, r)
	if err == nil && !ok {
		err = fmt.Errorf("corrupt table data: the stored value does not have the table's type, %s. Report this as a bug", of)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: a table's value: %w", catalog.ErrState, err)
	}
	return v, nil
}

// Scan calls each with the keys of a table and their values, in order of the encoded keys, from a key on, until it has seen
// limit of them; next is the key to continue with then, nil after the last. A key that was emptied may be among them. each
// may keep its arguments; its error ends the scan and is returned as it is.
func (s View) Scan(id tabledef.ID, of table.Type, from []byte, limit int,
	each func(key []byte, v table.Value) error) (next []byte, err error) {
	_, end := keyspace.PrefixRange(id[:])
	rows, err := s.rowsFrom(RowName(id, from), end, limit+1)
	if err != nil {
		return nil, err
	}
	for i, r := range rows {
		key := r.name[len(id):]
		if i == limit {
			return key, nil
		}
		v, err := s.decode(of, r.name, s.besideAt(r.name), r.stored)
		if err == nil {
			err = each(key, v)
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// named is what is stored under one name.
type named struct {
	name []byte
	stored
}

// rowsFrom lists at most limit rows in [from, to), in order, with what both copies hold of them.
func (s View) rowsFrom(from, to []byte, limit int) ([]named, error) {
	own, err := s.scanRows(kindValue, from, to, limit)
	if err != nil || s.Staged == nil {
		return own, err
	}
	theirs, err := s.scanRows(kindBeside, from, to, limit)
	if err != nil {
		return nil, err
	}
	var list []named
	for len(list) < limit && len(own)+len(theirs) > 0 {
		c := -1
		if len(own) == 0 {
			c = 1
		} else if len(theirs) > 0 {
			c = bytes.Compare(own[0].name, theirs[0].name)
		}
		var r named
		if c <= 0 {
			r, own = own[0], own[1:]
		}
		if c >= 0 {
			if x := s.besideAt(theirs[0].name); x != nil {
				r.name, r.beside, r.inBeside = theirs[0].name, theirs[0].own, true
			}
			theirs = theirs[1:]
		}
		if r.name != nil {
			list = append(list, r)
		}
	}
	return list, nil
}

func (s View) scanRows(kind byte, from, to []byte, limit int) (list []named, err error) {
	prefix := nameOf(kind)
	err = s.rows.Scan(nameOf(kind, from), nameOf(kind, to), func(key, value []byte) bool {
		if len(list) < limit {
			list = append(list, named{bytes.Clone(key[len(prefix):]), stored{own: bytes.Clone(value), inOwn: true}})
		}
		return len(list) < limit
	})
	return list, err
}

// lastRow is above the names of all rows.
var lastRow = bytes.Repeat([]byte{0xff}, 17)

// NextMerge returns the next command that merges an adopted copy into the shard's own, nil if there is nothing to merge. It covers
// about size bytes of values.
func (s View) NextMerge(size int) (*Merge, error) {
	x := s.Staged
	if x == nil || !x.Adopted {
		return nil, nil
	}
	c := &Merge{Copy: x.Copy, From: x.Merged, To: x.Merged, End: true}
	const page = 64
	rows, err := s.rowsFrom(x.Merged, lastRow, page)
	if err != nil {
		return nil, err
	}
	for i, r := range rows {
		if size -= len(r.own) + len(r.beside) + len(r.name); size < 0 && i > 0 {
			c.End = false
			return c, nil
		}
		c.Keys, c.To = append(c.Keys, r.name), r.name
	}
	c.End = len(rows) < page
	return c, nil
}

// SessionParts calls each with the encoded Sessions of the snapshot, in parts of about size bytes, each of floor 0. They
// are valid during the call.
func (s View) SessionParts(size int, each func(part []byte) error) (err error) {
	part, bytes := new(table.Sessions), 0
	flush := func() error {
		if part.Len() == 0 {
			return nil
		}
		b := part.Append(nil)
		part, bytes = new(table.Sessions), 0
		return each(b)
	}
	var failed error
	from, to := keyspace.PrefixRange(nameOf(kindSession))
	err = s.rows.Scan(from, to, func(_, value []byte) bool {
		if failed = part.Load(value); failed != nil {
			failed = fmt.Errorf("%w: %w", catalog.ErrState, failed)
			return false
		}
		if bytes += len(value); bytes >= size {
			failed = flush()
		}
		return failed == nil
	})
	if err = errors.Join(err, failed); err != nil {
		return err
	}
	return flush()
}

// Rows calls each with the values of all tables in parts of about size bytes, as they are stored: the local copy's values,
// joined with those of an adopted copy. They are valid during the call.
func (s View) Rows(size int, each func(part []Row) error) error {
	const page = 64
	var part []Row // it spans pages, since a copy has at most maxParts
	held := 0
	for from := []byte{}; from != nil; {
		rows, err := s.rowsFrom(from, lastRow, page)
		if err != nil {
			return err
		}
		from = nil
		if len(rows) == page {
			from = append(bytes.Clone(rows[page-1].name), 0)
		}
		for _, r := range rows {
			value, err := s.whole(r)
			if err != nil {
				return err
			}
			part, held = append(part, Row{r.name, value}), held+len(r.name)+len(value)
			if held >= size || len(part) == maxChunkRows {
				if err := each(part); err != nil {
					return err
				}
				part, held = nil, 0
			}
		}
	}
	if len(part) == 0 {
		return nil
	}
	return each(part)
}

// whole returns the encoded value of a row.
func (s View) whole(r named) ([]byte, error) {
	x := s.besideAt(r.name)
	if x == nil {
		return r.own, nil
	}
	of, ok := table.TypeOf(r.own)
	if !ok {
		of, _ = table.TypeOf(r.beside)
	}
	v, err := s.decode(of, r.name, x, r.stored)
	if err != nil {
		return nil, err
	}
	return v.Append(nil), nil
}

// Digest returns a hash of all that the shard holds of tables except what is specific to this region. Regions that hold the
// same operations, have raised the same floor and dropped the same tables have the same digest. It reads everything.
func (s View) Digest() (crdt.Hash, error) {
	h := xxh3.New()
	sessions := new(table.Sessions)
	sessions.Raise(s.Floor)
	if err := s.SessionParts(chunkOfDigest, func(part []byte) error {
		p, err := table.DecodeSessions(part)
		if err == nil {
			sessions.Join(p)
		}
		return err
	}); err != nil {
		return crdt.Hash{}, err
	}
	_, _ = h.Write(sessions.Append(nil))
	tips := maps.Clone(s.Tips)
	tips.Sweep(s.Floor) // each region drops them when it hears that all others may
	_, _ = h.Write(tips.Append(nil))
	err := s.Rows(chunkOfDigest, func(part []Row) error {
		for _, row := range part {
			of, ok := table.TypeOf(row.Value)
			if !ok {
				return fmt.Errorf("%w: a table's value has an unknown type. To replace a damaged replica, use `watershed shard rebuild`", catalog.ErrState)
			}
			v, err := table.Decode(of, row.Value)
			if err != nil {
				return fmt.Errorf("%w: a table's value: %w", catalog.ErrState, err)
			}
			if v.Fold(sessions); !v.Empty(sessions.Floor()) {
				_, _ = h.Write(wire.AppendBytes(wire.AppendBytes(nil, row.Row), v.Append(nil)))
			}
		}
		return nil
	})
	return h.Sum128().Bytes(), err
}

// chunkOfDigest is about how many bytes a digest reads at a time.
const chunkOfDigest = 256 << 10
