package table

import (
	"encoding/binary"
	"math/bits"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
)

// In a table with parts, each part of a set is an ordinary set in a row of its own. The row's key is the set's key, partMark, and the
// part's number in two bytes. No key goes on with that byte, so the parts of a set follow each other in order.
const (
	// MaxParts bounds the parts of a table's sets.
	MaxParts = 1 << 16

	partMark  = 0
	partBytes = 3
)

// RowKey returns the key of the row that holds an element of a key's set. Without parts that is the key itself.
func (d Def) RowKey(key, element []byte) []byte {
	if d.Parts == 0 {
		return key
	}
	part, _ := bits.Mul64(xxh3.Hash(element), uint64(d.Parts))
	return PartKey(key, uint16(part))
}

// PartKey returns the key of the row of one part.
func PartKey(key []byte, part uint16) []byte {
	b := append(make([]byte, 0, len(key)+partBytes), key...)
	return binary.BigEndian.AppendUint16(append(b, partMark), part)
}

// AfterParts returns what is above the rows of all parts of a set, and below those of every later key.
func AfterParts(key []byte) []byte { return append(key[:len(key):len(key)], partMark+1) }

// CutPart takes the key of a row apart. If it names no part, key is all of it.
func CutPart(row []byte) (key []byte, part uint16, ok bool) {
	n := len(row) - partBytes
	if n < 1 || row[n] != partMark {
		return row, 0, false
	}
	if _, rest, err := crdt.CutKey(row); err != nil || len(rest) != partBytes {
		return row, 0, false
	}
	return row[:n], binary.BigEndian.Uint16(row[n+1:]), true
}
