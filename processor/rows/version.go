package rows

import (
	"fmt"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/borrowed"
	"github.com/watershed-db/watershed/processor/record"
)

// Tables: topics whose records insert, update and delete rows by a primary key.
//
// Input: the versions of rows. A delete is a version too. Several sources, that is, partitions in any region, may write the same row.
//
// State: a slot for each row, at VersionsTime. If versions have times of their own, each source has a separate one (VersionClass). The cell
// keeps the last version, and the greatest time that the row has had. A lookup's table keeps earlier versions too (join/lookup.go).
//
// Invariant: within a source the last version in the log counts. Between sources the greatest time wins. The row exists unless the version
// that counts is a delete. The exceptions are inputs with VersionsByTime, and another job's rows (VersionCell, Winner in revision.go).
//
// Example: the column n of one row, written in the regions a and b.
//
//	input                       output
//	a: n=1 at 9000 ms           +(1)
//	a: n=2 at 5 ms              -(1)  +(2): it is later in a's log
//	b: n=8 at 8999 ms           none: a's greatest time is 9000 ms
//	a: delete                   -(2)
//
// Path: Records.Next (records.go) calls mergeVersions, which gives each of the row's cells to Version.Merge, and takes the result from
// Version.Cell. Patcher.Resolve (patch.go) completes a version that leaves values out. A select (selected.go) or a join (takeNext in
// scanslots.go) then treats the version as a record, and a delete as no record. So a join of tables is an equi-join in the global window.

// VersionsTime is the time of the slots of a table. No horizon reaches it.
//
// They are record slots. A lookup has one for each primary key and time: see AppendVersionKey. Any other stage has one for each
// primary key, which is named by its hash. Sources keep apart by their VersionClass.
const VersionsTime = crdt.MaxTime

// AppendVersionKey appends to a primary key what makes it the key of a lookup's slot for the version of a time. Newer versions come first,
// so the slots that tell the row as of that time begin at this key.
func AppendVersionKey(key []byte, time int64) []byte {
	return record.Close(record.AppendHead(record.Open(key), 0, ^time))
}

// CutVersionKey is the reverse of AppendVersionKey. The primary key shares the bytes of slotKey. It fails with crdt.ErrKey.
func CutVersionKey(slotKey []byte) (key []byte, time int64, err error) {
	key, name := record.Cut(slotKey)
	if name == nil {
		return nil, 0, errVersionKey
	}
	_, time = record.Head(name)
	return key, ^time, nil
}

var errVersionKey = fmt.Errorf("%w: corrupt job state: the key of a versioned row lacks its timestamp. Check the job with `watershed audit JOB --recount`", crdt.ErrKey)

// anySource stands in the order of every version. So sources don't decide between versions, and no topic's name takes room in each row.
var anySource = crdt.AppendSource(nil, crdt.Source{Region: "-", Topic: "-"})

// VersionCell returns the cell of a version. Merged cells keep the version with the greatest (major, minor): time and offset, or the rank
// of another job's row. minor is in [0, 1<<62). A cell keeps the first in order, so both are inverted. The order also says whether the
// version is a delete, whose values, if it has any, are only for later versions to inherit.
func VersionCell(major, minor int64, deletes bool, values []byte) record.Cell {
	if minor <<= 1; deletes {
		minor++
	}
	return record.Cell{Copies: 1, Values: values, Time: ^major, Offset: ^minor, Source: anySource}
}

// Deletes reports whether a cell of a first stage holds the delete of a table's row.
func Deletes(c *record.Cell) bool { return c.IsVersion() && ^c.Offset&1 != 0 }

// MakeDelete makes a version the delete of its row, in the same place among the others.
func MakeDelete(c *record.Cell) { c.Offset &^= 1 }

// OffsetOf returns the minor of a version: its offset, unless it is another job's row.
func OffsetOf(c *record.Cell) int64 { return ^c.Offset >> 1 }

// Override is the bit in the class of a lookup's slot that says: this version is not here by its own time, so older slots may still
// count. It only overrides the versions that its source has written before it.
const Override = 1

// VersionClass returns the class of the slots of a source, in a table that has own times. Two sources with one class are ordered as
// under the first rules, which know only class 0.
func VersionClass(s *crdt.Source) uint16 {
	first := uint16(xxh3.HashStringSeed(string(s.Region), uint64(s.Incarnation)))
	return (first + uint16(s.Partition)) << 1
}

// Version finds the one that counts among some versions of a row. Within a source that is the last in the log. Between sources it
// is the Winner. The zero Version has none.
type Version struct {
	sources []lastVersion
	copies  uint64
	cells   []*record.Cell // scratch
}

// lastVersion is that of one source.
type lastVersion struct {
	class  uint16
	cell   record.Cell // owns its bytes
	source []byte      // memory for a Revision or a Place
}

// Reset empties v for another row.
func (v *Version) Reset() {
	v.sources = v.sources[:0]
	v.copies = 0
}

// Merge takes the cell of a slot, and does not keep its bytes. Of equal versions the first stays, so origins must come in order.
func (v *Version) Merge(class uint16, cell []byte) error {
	var c record.Cell
	if err := c.Read(cell); err != nil {
		return fmt.Errorf("read a version: %w", err)
	}
	v.copies += c.Copies
	class &^= Override
	i := slices.IndexFunc(v.sources, func(s lastVersion) bool { return s.class == class })
	known := i >= 0
	if !known {
		i = len(v.sources)
		v.sources = slices.Grow(v.sources, 1)[:i+1] // with the memory of an earlier row
		v.sources[i].class = class
		v.sources[i].cell.Since = c.Since
	}
	held := &v.sources[i].cell
	held.Since = max(held.Since, c.Since)
	if known && (c.Time > held.Time || (c.Time == held.Time && c.Offset >= held.Offset)) {
		inherit(held, &c, false)
		return nil
	}
	if known {
		inherit(&c, held, false)
	}
	*held = record.Cell{Values: append(borrowed.Release(held.Values), c.Values...), Patch: slices.Clone(c.Patch), Time: c.Time, Offset: c.Offset,
		Source: anySource, Since: held.Since}
	if last := &v.sources[i]; HasRevision(&c) || hasPlace(&c) {
		last.source = append(last.source[:0], c.Source...)
		held.Source = last.source
	}
	return nil
}

// Cell returns the version that counts, with the Copies of all, or nil if there is none. It is valid until v changes.
func (v *Version) Cell() *record.Cell {
	if len(v.sources) == 0 {
		return nil
	}
	v.cells = v.cells[:0]
	for i := range v.sources {
		v.cells = append(v.cells, &v.sources[i].cell)
	}
	best := v.cells[Winner(v.cells...)]
	best.Copies = v.copies
	for i := range v.sources {
		if c := &v.sources[i].cell; c != best && compareRanks(best, c) == 0 { // a lower rank may have missed changes
			inherit(best, c, false)
		}
	}
	return best
}
