package crdt

import (
	"encoding/binary"
	"math/bits"
	"slices"
)

// A plain number is one that a float64 holds, as nearly all ids are. Its key is tagNumber, its orderedBits and two zeros, so those bits
// stand for it. They are never 0.

// maxExactInt is the integer up to which all are plain numbers.
const maxExactInt = 1 << 53

// plainNumber returns the bits of a key, if it has the form of a plain number's.
func plainNumber(key []byte) (number uint64, ok bool) {
	if len(key) != numberKeySize || key[0] != tagNumber || key[9]|key[10] != 0 {
		return 0, false
	}
	return binary.BigEndian.Uint64(key[1:]), true
}

// appendPlainNumber appends the key of a plain number, but for its first bytes, of which it skips at most 8.
func appendPlainNumber(b []byte, number uint64, skip int) []byte {
	if skip == 0 {
		b = append(b, tagNumber)
	} else {
		skip--
	}
	b = append(binary.BigEndian.AppendUint64(b, number<<(8*skip)), 0, 0)
	return b[:len(b)-skip]
}

// numberTable is a hash set of plain numbers.
type numberTable struct {
	len   int
	few   [4]uint64 // the numbers, until there is a table
	table []uint64  // open addressing, a power of two
}

// places returns the numbers, in no order and with zeros among them.
func (t *numberTable) places() []uint64 {
	if t.table == nil {
		return t.few[:t.len]
	}
	return t.table
}

func (t *numberTable) insert(number uint64) {
	if t.table == nil {
		if slices.Contains(t.few[:], number) {
			return
		}
		if t.len < len(t.few) {
			t.few[t.len] = number
			t.len++
			return
		}
		t.rehash(4 * len(t.few))
	}
	if place := t.find(number); *place == 0 {
		*place = number
		t.len++
		if 4*t.len > 3*len(t.table) {
			t.rehash(2 * len(t.table))
		}
	}
}

// find returns the place that has a number, or else the free one that is for it.
//
// The hash depends on the table's size. Otherwise the numbers of a larger table, taken in its order, would crowd together here.
func (t *numberTable) find(number uint64) *uint64 {
	const odd = 0x9e3779b97f4a7c15
	mask := uint64(len(t.table) - 1)
	hi, lo := bits.Mul64(number^mask, odd)
	hi, lo = bits.Mul64(hi^lo, odd)
	for i := hi ^ lo; ; i++ {
		if place := &t.table[i&mask]; *place == number || *place == 0 {
			return place
		}
	}
}

func (t *numberTable) rehash(size int) {
	old := t.places()
	t.table = make([]uint64, size)
	for _, number := range old {
		if number != 0 {
			*t.find(number) = number
		}
	}
}

func (t *numberTable) merge(o *numberTable) {
	for _, number := range o.places() {
		if number != 0 {
			t.insert(number)
		}
	}
}

// appendTo appends the numbers as an encoded set.
func (t *numberTable) appendTo(b []byte) []byte {
	sorted := slices.Grow(make([]uint64, 0, 32), t.len)
	for _, number := range t.places() {
		if number != 0 {
			sorted = append(sorted, number)
		}
	}
	slices.Sort(sorted)
	b = appendUvarint(b, uint64(t.len))
	for i, number := range sorted {
		shared := 0
		if i > 0 {
			shared = 1 + bits.LeadingZeros64(number^sorted[i-1])/8
		}
		b = appendPlainNumber(append(b, byte(shared), byte(numberKeySize-shared)), number, shared)
	}
	return b
}
