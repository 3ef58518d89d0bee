package tables

import (
	"slices"

	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/keyspace"
	tabledef "github.com/watershed-db/watershed/keyspace/table"
)

// A command's header says whether it mentions parts of sets.
func (c *Write) Parted() bool   { return isPart(c.Key) }
func (c *Forward) Parted() bool { return c.Op != nil && isPart(c.Op.Key) }
func (c *Merge) Parted() bool   { return slices.ContainsFunc(c.Keys, namesPart) }
func (c *Chunk) Parted() bool {
	return slices.ContainsFunc(c.Rows, func(r Row) bool { return namesPart(r.Row) })
}

func (c *Tell) Parted() bool {
	return slices.ContainsFunc(c.Live, func(t Live) bool { return t.Def.Parts > 0 })
}

func isPart(key []byte) bool {
	_, _, ok := tabledef.CutPart(key)
	return ok
}

func namesPart(row []byte) bool { return isPart(row[min(len(row), len(tabledef.ID{})):]) }

// Elements returns a page of a set with parts: the sorted elements of whole parts, from one on, until their rows have size bytes, at least 1.
// next is the part to go on with, or 0 if no later one has elements.
func (s View) Elements(id tabledef.ID, of table.Type, key []byte, from uint16, size int) (elements []string, next uint16, err error) {
	const atOnce = 64
	at, end := RowName(id, tabledef.PartKey(key, from)), RowName(id, tabledef.AfterParts(key))
	for next == 0 {
		rows, err := s.rowsFrom(at, end, atOnce)
		if err != nil {
			return nil, 0, err
		}
		for _, r := range rows {
			v, err := s.decode(of, r.name, s.besideAt(r.name), r.stored)
			if err != nil {
				return nil, 0, err
			}
			more := v.(interface{ Elements() []string }).Elements()
			if len(more) == 0 {
				continue
			}
			if size <= 0 {
				_, next, _ = tabledef.CutPart(r.name[len(id):])
				break
			}
			elements, size = append(elements, more...), size-len(r.own)-len(r.beside)
		}
		if len(rows) < atOnce {
			break
		}
		at = append(rows[atOnce-1].name, 0)
	}
	slices.Sort(elements)
	return elements, next, nil
}

// NextSet returns the least key from one on that has rows in a table with parts, or nil. Its set may have been emptied.
func (s View) NextSet(id tabledef.ID, from []byte) (key []byte, err error) {
	_, end := keyspace.PrefixRange(id[:])
	rows, err := s.rowsFrom(RowName(id, from), end, 1)
	if len(rows) > 0 {
		key, _, _ = tabledef.CutPart(rows[0].name[len(id):])
	}
	return key, err
}
