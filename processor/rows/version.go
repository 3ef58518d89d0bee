package rows

import (
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/record"
)

// VersionsTime is the time of the slots of a table. No horizon reaches it.
//
// They are record slots. A lookup has one for each primary key and time: see AppendVersionKey. Any other stage has one for each
// primary key, which is named by its hash.
const VersionsTime = crdt.MaxTime

// AppendVersionKey appends to a primary key what makes it the key of a lookup's slot for the version of a time. Newer versions come first,
// so the first slot at or after this key is the row as of that time, if it has the primary key.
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

var errVersionKey = fmt.Errorf("%w: that of a version ends with no time", crdt.ErrKey)

// anySource stands in the order of every version. So sources don't decide between versions, and no topic's name takes room in each row.
var anySource = crdt.AppendSource(nil, crdt.Source{Region: "-", Topic: "-"})

// VersionCell returns the cell of a version. Merged cells keep the version with the greatest (major, minor): time and offset, or the rank
// of another job's row. minor is in [0, 1<<62). A cell keeps the first in order, so both are inverted. The order also says whether the
// version is a delete, which has no values.
func VersionCell(major, minor int64, deletes bool, values []byte) record.Cell {
	if minor <<= 1; deletes {
		minor++
	}
	return record.Cell{Copies: 1, Values: values, Time: ^major, Offset: ^minor, Source: anySource}
}

// Deletes reports whether a cell of a first stage holds the delete of a table's row. No record's offset is negative.
func Deletes(c *record.Cell) bool { return c.Offset < 0 && ^c.Offset&1 != 0 }

// Version is the newest of the versions that the origins hold in one slot of a table. The zero Version has none.
type Version struct {
	cell  record.Cell // without Copies, none
	bytes []byte
}

// Reset empties v for another slot.
func (v *Version) Reset() { v.cell.Copies = 0 }

// Merge takes one origin's cell of the slot, and does not keep its bytes. Of equal versions the first stays, so origins must come in order.
func (v *Version) Merge(cell []byte) error {
	var c record.Cell
	if err := c.Read(cell); err != nil {
		return fmt.Errorf("read a version: %w", err)
	}
	if v.cell.Copies == 0 || c.Time < v.cell.Time || c.Time == v.cell.Time && c.Offset < v.cell.Offset {
		v.bytes = append(v.bytes[:0], c.Values...)
		v.cell = record.Cell{Copies: 1, Values: v.bytes, Time: c.Time, Offset: c.Offset}
	}
	return nil
}

// Exists reports whether there is a version, and it is no delete.
func (v *Version) Exists() bool { return v.cell.Copies > 0 && !Deletes(&v.cell) }

// AppendValues appends what is kept of a row that exists. The values are valid until v changes.
func (v *Version) AppendValues(values []crdt.Value) ([]crdt.Value, error) {
	return v.cell.AppendValues(values)
}
