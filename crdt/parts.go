package crdt

import (
	"fmt"

	"github.com/zeebo/xxh3"
)

// SetParts is into how many parts the sets of a cell are divided. A member's hash picks its part, alike in every cell and every build.
// So a union can be counted one part at a time.
const SetParts = 256

// Parts reads a part of the sets that PartCell took from some cells, as a cell without records; nil if it is empty. The result is
// valid until the next call.
type Parts func(part int) ([]byte, error)

// PartCell takes the sets of distinct out of an encoded cell. It returns the rest, and a cell for each part; nil for an empty one.
// All of them add up to the cell. Without sets, the rest is the cell itself and there are no parts. It fails with ErrEncoding.
func PartCell(cell []byte) (rest []byte, parts [][]byte, err error) {
	var whole splitter
	if err := whole.read(cell); err != nil {
		return nil, nil, fmt.Errorf("cell: %w", err)
	}
	sets := make([][]setWriter, len(whole.columns)) // by column and part
	for i, payload := range whole.payloads {
		if payload != nil && whole.columns[i].op == OpDistinct {
			sets[i], whole.payloads[i], parts = partSet(payload), nil, make([][]byte, SetParts)
		}
	}
	if parts == nil {
		return cell, nil, nil
	}
	rest = whole.appendCell(nil, whole.payloads)
	whole.head.Records = 0
	for part := range parts {
		empty := true
		for i, set := range sets {
			whole.piece[i] = nil
			if set != nil && set[part].n > 0 {
				whole.piece[i], set[part].b, empty = set[part].end(), nil, false
			}
		}
		if !empty {
			parts[part] = whole.appendCell(nil, whole.piece)
		}
	}
	return rest, parts, nil
}

// partSet divides a valid encoded set.
func partSet(set []byte) []setWriter {
	parts, share := make([]setWriter, SetParts), len(set)/SetParts
	r, key := open(set), make([]byte, 0, 64)
	for range r.Size() {
		key = r.keyAfter(key)
		w := &parts[xxh3.Hash(key)%SetParts]
		if w.b == nil {
			w.b = make([]byte, 0, share+share/4)
		}
		w.put(key)
	}
	return parts
}

// SumParts calls each with every part that is not empty of the union of a cell's sets and of more. So it never holds a whole union.
// The sum is valid during the call. SumParts returns the cell without its sets.
func SumParts(cell []byte, more []Parts, each func(part int, sum *Cell) error) (rest []byte, err error) {
	rest, own, err := PartCell(cell)
	if err != nil || own == nil && len(more) == 0 {
		return rest, err
	}
	sum, err := DecodeCell(rest)
	if err != nil {
		return nil, err
	}
	if own != nil {
		more = append([]Parts{func(part int) ([]byte, error) { return own[part], nil }}, more...)
	}
	for part := range SetParts {
		sum.Reset()
		found, err := sum.mergePart(part, more)
		if found && err == nil {
			err = each(part, sum)
		}
		if err != nil {
			return nil, err
		}
	}
	return rest, nil
}

// mergePart adds one part of several cells, and reports whether any has it.
func (c *Cell) mergePart(part int, of []Parts) (found bool, err error) {
	for _, read := range of {
		b, err := read(part)
		if b != nil && err == nil {
			found, err = true, c.MergeEncoded(b)
		}
		if err != nil {
			return false, fmt.Errorf("merge part %d of a stored set: %w", part, err)
		}
	}
	return found, nil
}

// JoinParts returns the encoding of a cell together with the parts of its sets. That takes twice their memory.
func JoinParts(cell []byte, parts Parts) ([]byte, error) {
	sum, err := DecodeCell(cell)
	for part := 0; part < SetParts && err == nil; part++ {
		_, err = sum.mergePart(part, []Parts{parts})
	}
	if err != nil {
		return nil, err
	}
	return sum.AppendTo(nil), nil
}
