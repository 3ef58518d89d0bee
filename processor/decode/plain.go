package decode

import (
	"encoding/binary"
	"math/bits"
	"unicode/utf8"

	"github.com/watershed-db/watershed/crdt"
)

// plain scans the value at i where it is a text, or a number of at most 15 bytes without an exponent, as most are: sixteen bytes at a time,
// since a branch for each byte costs more than all else. It returns where the value ends, or 0 for another one and for what is wrong, which
// value then scans.
func (d *JSON) plain(b []byte, i int, n *node) int {
	if len(b)-i <= 16 || n != nil && (n.slot < 0 || n.digits) {
		return 0
	}
	if b[i] == '"' {
		return d.plainText(b, i+1, n)
	}
	start := i
	if b[i] == '-' {
		i++
	}
	low, high := binary.LittleEndian.Uint64(b[i:])^zeros, binary.LittleEndian.Uint64(b[i+8:])^zeros
	l, h := noDigits(low), noDigits(high)
	whole := firstOf(l, h)
	if whole == 0 || whole == 16 || whole > 1 && b[i] == '0' {
		return 0
	}
	end := whole
	if b[i+whole] == '.' {
		if l != 0 {
			l &= l - 1
		} else {
			h &= h - 1
		}
		if end = firstOf(l, h); end == 16 || end == whole+1 {
			return 0
		}
	}
	if b[i+end]|0x20 == 'e' {
		return 0
	}
	if n != nil {
		d.row.set(n.slot, plainNumber(b[start:i+end], low, high, whole, end))
	}
	return i + end
}

// plainText is plain for the text behind the quote before i. At least sixteen bytes follow.
func (d *JSON) plainText(b []byte, i int, n *node) int {
	low, high := binary.LittleEndian.Uint64(b[i:]), binary.LittleEndian.Uint64(b[i+8:])
	size := firstOf(textEnds(low), textEnds(high))
	end := i + size
	switch {
	case size == 16:
		var escaped bool
		if end, escaped = d.textFrom(b, i, end, low|high); end < 0 || escaped && n != nil {
			return 0
		}
	case b[end] != '"' || (low|high)&highs != 0 && !utf8.Valid(b[i:end]):
		return 0
	}
	if n != nil {
		d.row.set(n.slot, crdt.Text(borrow(b[i:end])))
	}
	return end + 1
}

// plainNumber returns the value of a number's text. low and high are what stands behind its sign, as digits; whole of them stand before the
// point, which is one of the bytes up to end.
func plainNumber(text []byte, low, high uint64, whole, end int) crdt.Value {
	mantissa := digitsOf(low, high, whole)
	if whole == end {
		if text[0] == '-' {
			return crdt.Int(-int64(mantissa))
		}
		return crdt.Int(int64(mantissa))
	}
	places := end - whole - 1
	skip := uint(whole+1) * 8
	low, high = low>>skip|high<<(64-skip)|high>>(skip-64), high>>skip
	mantissa = mantissa*tens[places] + digitsOf(low, high, places)
	f, _ := float(text, mantissa, end-1, places, false) // never out of range
	return crdt.Float(f)
}

const zeros = '0' * ones

// textEnds flags the lowest byte of w that is a quote, a backslash or a control character, and maybe some behind it.
func textEnds(w uint64) uint64 {
	q, s := w^quotes, w^slashes
	return ((q-ones)&^q | (s-ones)&^s | (w-spaces)&^w) & highs
}

// noDigits flags the bytes of w that are above 9.
func noDigits(w uint64) uint64 { return (w&^highs + (0x80-10)*ones | w) & highs }

// firstOf returns the number of the first of sixteen bytes that is flagged, 16 for none.
func firstOf(low, high uint64) int {
	if low != 0 {
		return bits.TrailingZeros64(low) / 8
	}
	return 8 + bits.TrailingZeros64(high)/8
}

var tens = [...]uint64{1e0, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15}

// digitsOf returns the number that the first n of sixteen digits form.
func digitsOf(low, high uint64, n int) uint64 {
	if n <= 8 {
		return eightDigits(low << (64 - 8*uint(n)))
	}
	return eightDigits(low)*tens[n-8] + eightDigits(high<<(128-8*uint(n)))
}

// eightDigits returns the number that eight digits make, the first one in the lowest byte: neighbours are put together three times.
func eightDigits(w uint64) uint64 {
	w = w*10 + w>>8
	const pairs = 0x000000ff000000ff
	return (w&pairs*(100+1000000<<32) + w>>16&pairs*(1+10000<<32)) >> 32
}
