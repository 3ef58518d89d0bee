package captured

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
)

// Rank orders the snapshots of a table. A sweep deletes the rows with a lower one. The zero Rank is that of a record which has none.
type Rank struct {
	Epoch  uint64 // rises when another region begins to capture
	Number uint64 // rises with each snapshot and TRUNCATE
}

// Compare orders ranks.
func (r Rank) Compare(o Rank) int {
	return cmp.Or(cmp.Compare(r.Epoch, o.Epoch), cmp.Compare(r.Number, o.Number))
}

// Position is that of a record among all of its table.
type Position struct {
	Rank
	Count uint64 // of the records with that rank, up to this one
}

// Each of a position's three numbers is written with 56 bits.
const numberBytes, positionDigits = 7, 2 * 3 * numberBytes

// AppendTo appends the position as a text. Such texts sort as positions do.
func (p Position) AppendTo(b []byte) []byte {
	var space [8]byte
	for _, n := range [...]uint64{p.Epoch, p.Number, p.Count} {
		binary.BigEndian.PutUint64(space[:], n)
		b = hex.AppendEncode(b, space[8-numberBytes:])
	}
	return b
}

// CutPosition reads the position that a text begins with. It returns the zero Position if there is none.
func CutPosition(text string) (_ Position, rest string) {
	if len(text) < positionDigits {
		return Position{}, text
	}
	var numbers [3]uint64
	for i := range numbers {
		var space [8]byte
		if _, err := hex.Decode(space[8-numberBytes:], []byte(text[2*numberBytes*i:][:2*numberBytes])); err != nil {
			return Position{}, text
		}
		numbers[i] = binary.BigEndian.Uint64(space[:])
	}
	return Position{Rank{numbers[0], numbers[1]}, numbers[2]}, text[positionDigits:]
}

// The end of a transaction announces each changed table's position, followed by one of these. A table may pass all three at one
// position, and only in this order, which is also that of the texts. So the greatest announcement is the latest.
const (
	Reading   = " reading"   // a snapshot is under way
	Streaming = " streaming" // the records up to the position give the table as it was at that commit
	Waiting   = " waiting"   // the table needs a snapshot, which has not begun
)
