// Package wire has the decoding primitives that all encodings share. Encoders append with encoding/binary. Every value has
// exactly one encoding, so equal contents have equal bytes. The package is pure.
package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
)

// ErrEncoding marks bytes that are not a valid encoding of the expected type.
var ErrEncoding = errors.New("malformed encoding")

// AppendBytes appends length-prefixed bytes or text.
func AppendBytes[T ~[]byte | ~string](b []byte, part T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(part))), part...)
}

// AppendNumbers appends each number as a uvarint.
func AppendNumbers[T ~uint16 | ~uint32 | ~uint64 | ~int | ~int64](b []byte, list ...T) []byte {
	for _, n := range list {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return b
}

// Flag returns mask if on is true, and 0 otherwise: a part of a byte of flags.
func Flag(on bool, mask byte) byte {
	if on {
		return mask
	}
	return 0
}

// AppendBool appends a byte, 1 for true.
func AppendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

// AppendList appends the length of a list, then each element.
func AppendList[T any](b []byte, list []T, appendTo func(x T, b []byte) []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(list)))
	for _, x := range list {
		b = appendTo(x, b)
	}
	return b
}

// AppendParts appends the number of parts, then each part with a length prefix.
func AppendParts(b []byte, list [][]byte) []byte {
	return AppendList(b, list, func(part, b []byte) []byte { return AppendBytes(b, part) })
}

// List reads what AppendList wrote, at most limit elements. If compare is not nil, they must be strictly ascending.
func List[T any](r *Reader, limit int, take func() T, compare func(a, b T) int) (list []T) {
	for i, n := 0, r.Count(limit); i < n && r.Err == nil; i++ {
		x := take()
		if i > 0 && compare != nil && r.Err == nil && compare(list[i-1], x) >= 0 {
			r.Fail("out of order: %v, %v", list[i-1], x)
		}
		list = append(list, x)
	}
	return list
}

// Reader decodes an encoding from front to back. Its first failure is sticky: every later call returns zero. Results alias
// the buffer, except for strings. It is not safe for concurrent use.
type Reader struct {
	B    []byte // the unread bytes; empty after a failure
	Err  error  // the first failure
	Base error  // what failures wrap; ErrEncoding where it is nil
}

// Failed reports whether anything has failed.
func (r *Reader) Failed() bool { return r.Err != nil }

// Fail records a failure, unless there already is one.
func (r *Reader) Fail(format string, args ...any) {
	base := r.Base
	if base == nil {
		base = ErrEncoding
	}
	r.FailWith(fmt.Errorf("%w: %w", base, fmt.Errorf(format, args...)))
}

// Check records err, which another decoder returned for a part of the encoding, as a failure if it is not nil.
func (r *Reader) Check(err error) {
	if err != nil {
		r.Fail("%w", err)
	}
}

// FailWith records err as the failure, unless there already is one.
func (r *Reader) FailWith(err error) {
	if r.Err == nil {
		r.Err = err
	}
	r.B = nil
}

// Done returns the first failure. Leftover bytes are a failure.
func (r *Reader) Done() error {
	if r.Err == nil && len(r.B) > 0 {
		r.Fail("%d bytes left over", len(r.B))
	}
	return r.Err
}

// Byte reads one byte.
func (r *Reader) Byte() (c byte) {
	if len(r.B) == 0 {
		r.cutShort()
	} else {
		c, r.B = r.B[0], r.B[1:]
	}
	return
}

// cutShort is a call without arguments, which leaves Byte just small enough to be inlined.
//
//go:noinline
func (r *Reader) cutShort() { r.Fail("cut short") }

// Bool reads what AppendBool wrote.
func (r *Reader) Bool() bool {
	c := r.Byte()
	if c > 1 {
		r.Fail("bad boolean")
	}
	return c == 1
}

// Uvarint reads a varint in its shortest form.
func (r *Reader) Uvarint() uint64 {
	if len(r.B) > 0 && r.B[0] < 0x80 {
		u := r.B[0]
		r.B = r.B[1:]
		return uint64(u)
	}
	return r.longUvarint()
}

func (r *Reader) longUvarint() uint64 {
	if len(r.B) >= 8 { // most end within one word, whose groups of seven bits close up without a loop
		word := binary.LittleEndian.Uint64(r.B)
		last := bits.TrailingZeros64(^word&0x8080808080808080) / 8
		if last < 8 && r.B[last] != 0 {
			r.B = r.B[last+1:]
			word &= 0x7f7f7f7f7f7f7f7f >> (56 - 8*uint(last))
			word = word&0x007f007f007f007f | (word&0x7f007f007f007f00)>>1
			word = word&0x00003fff00003fff | (word&0x3fff00003fff0000)>>2
			return word&0x0fffffff | (word>>32)<<28
		}
	}
	u, n := binary.Uvarint(r.B)
	if n <= 0 || n > 1 && r.B[n-1] == 0 {
		r.Fail("bad varint")
		return 0
	}
	r.B = r.B[n:]
	return u
}

// UvarintTo reads a varint of at most limit.
func (r *Reader) UvarintTo(limit uint64) uint64 {
	u := r.Uvarint()
	if u > limit {
		r.Fail("%d is above %d", u, limit)
		return 0
	}
	return u
}

// Uint32 reads a varint of 32 bits.
func (r *Reader) Uint32() uint32 { return uint32(r.UvarintTo(1<<32 - 1)) }

// Varint reads a zigzag varint.
func (r *Reader) Varint() int64 {
	u := r.Uvarint()
	return int64(u>>1) ^ -int64(u&1)
}

// Take reads n bytes.
func (r *Reader) Take(n int) []byte {
	if n < 0 || n > len(r.B) {
		r.cutShort()
		return nil
	}
	b := r.B[:n:n]
	r.B = r.B[n:]
	return b
}

// Rest reads all that is left.
func (r *Reader) Rest() []byte { return r.Take(len(r.B)) }

// Take16 reads 16 bytes: an id or a hash.
func (r *Reader) Take16() (b [16]byte) {
	copy(b[:], r.Take(len(b)))
	return b
}

// Take32 reads 32 bytes.
func (r *Reader) Take32() (b [32]byte) {
	copy(b[:], r.Take(len(b)))
	return b
}

// Fixed64 reads eight bytes, big-endian.
func (r *Reader) Fixed64() uint64 {
	if b := r.Take(8); b != nil {
		return binary.BigEndian.Uint64(b)
	}
	return 0
}

// Size reads a length, or a count of elements that each take at least one of the remaining bytes.
func (r *Reader) Size() int {
	u := r.Uvarint()
	if u > uint64(len(r.B)) {
		r.cutShort()
		return 0
	}
	return int(u)
}

// Count is Size with an upper limit.
func (r *Reader) Count(limit int) int {
	n := r.Size()
	if n > limit {
		r.Fail("%d is above %d", n, limit)
		return 0
	}
	return n
}

// Bytes reads at most limit length-prefixed bytes.
func (r *Reader) Bytes(limit int) []byte { return r.Take(r.Count(limit)) }

// Text reads and copies a length-prefixed string of at most limit bytes.
func (r *Reader) Text(limit int) string { return string(r.Bytes(limit)) }

// Version reads an encoding's first byte, and fails with other unless it is known.
func (r *Reader) Version(known byte, other error) {
	if v := r.Byte(); v != known && r.Err == nil {
		r.FailWith(fmt.Errorf("%w: %d, this build reads %d", other, v, known))
	}
}
