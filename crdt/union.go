package crdt

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/watershed-db/watershed/crdt/wire"
)

// setWriter appends a set's encoding: the number of keys, then each key as the length of the prefix that it shares with the
// key before, the length of the rest, and the rest.
type setWriter struct {
	b     []byte
	start int // where the set begins in b
	n     int
	last  []byte
}

func newSetWriter(b []byte) setWriter { return setWriter{b: b, start: len(b)} }

// put appends a key, which must be above the last one.
func (w *setWriter) put(k []byte) {
	c := commonPrefix(w.last, k)
	w.b = append(appendUvarint(appendUvarint(w.b, uint64(c)), uint64(len(k)-c)), k[c:]...)
	w.last = append(w.last[:c], k[c:]...)
	w.n++
}

// end returns the bytes with the whole set.
func (w *setWriter) end() []byte {
	var head [10]byte
	return slices.Insert(w.b, w.start, appendUvarint(head[:0], uint64(w.n))...)
}

// appendKeyAfter appends a key of a set, given the one before it.
func appendKeyAfter(b, last, key []byte) []byte {
	shared := commonPrefix(last, key)
	return wire.AppendBytes(appendUvarint(b, uint64(shared)), key[shared:])
}

// AppendWithSet appends the encoding that a cell of empty columns would have, had one of OpDistinct taken some values. These are given
// as keys, at least one, in a slice that it overwrites.
func (c *Cell) AppendWithSet(b []byte, col int, keys [][]byte) []byte {
	b = c.appendHead(b, len(c.cols))
	slices.SortFunc(keys, bytes.Compare)
	keys = slices.CompactFunc(keys, bytes.Equal)
	for i := range c.cols {
		b = c.cols[i].appendHead(b, i != col)
		if i != col {
			continue
		}
		b = appendUvarint(b, uint64(len(keys)))
		var last []byte
		for _, key := range keys {
			b = appendKeyAfter(b, last, key)
			last = key
		}
	}
	return b
}

// setStreamer is the streamer of encoded sets.
type setStreamer struct{}

func (setStreamer) skip(r reader) reader {
	r.set()
	return r
}

// set takes and checks an encoded set. The result shares the buffer's bytes.
func (r *reader) set() []byte {
	whole := r.B
	n := r.Size()
	if n == 0 {
		r.Fail("empty set")
	}
	if size := plainNumbersSize(r.B, n); size > 0 {
		r.B = r.B[size:]
	} else {
		r.skipKeys(n)
	}
	return whole[:len(whole)-len(r.B)]
}

// skipKeys checks all n keys of a set.
func (r *reader) skipKeys(n int) {
	key := make([]byte, 0, 320) // room for a record of a bundle
	for ; n > 0 && !r.Failed(); n-- {
		if key = r.keyAfter(key); !r.Failed() && !isMember(key) {
			r.Fail("set of no keys")
		}
	}
}

// plainNumbersSize returns how many bytes of b are the n keys of a set, if they are valid and all plain numbers. Else it returns 0.
func plainNumbersSize(b []byte, n int) int {
	const minusZero = math.MaxInt64 // as ordered bits
	size := 2 + numberKeySize
	if len(b) < size || b[0] != 0 || b[1] != numberKeySize {
		return 0
	}
	last, ok := plainNumber(b[2:size])
	if !ok || !isKeyFloat(fromOrderedBits(last)) {
		return 0
	}
	for ; n > 1; n-- {
		if size+2 > len(b) {
			return 0
		}
		shared, own := int(b[size]), int(b[size+1])
		size += 2 + own
		if shared < 1 || shared > 8 || shared+own != numberKeySize || size > len(b) {
			return 0
		}
		tail := b[size-10 : size] // it ends as the key does
		ownBits := uint64(math.MaxUint64) >> (8 * uint(shared-1))
		next := (last &^ ownBits) | (binary.BigEndian.Uint64(tail) & ownBits)
		ascends := next > last|(ownBits>>8) // in the first byte of its own
		if !ascends || next == minusZero || tail[8]|tail[9] != 0 {
			return 0
		}
		last = next
	}
	if !isKeyFloat(fromOrderedBits(last)) { // all between two finite ones are finite
		return 0
	}
	return size
}

func (setStreamer) merge(dst []byte, r, s reader) ([]byte, reader, reader) {
	a, b := r.set(), s.set()
	if !r.Failed() && !s.Failed() {
		dst = appendUnion(dst, a, b)
	}
	return dst, r, s
}

// split cuts between keys.
func (setStreamer) split(s *splitter, col int, set []byte) {
	r, w := open(set), pieceWriter{s, col, newSetWriter(nil)}
	for k := newKeys(&r); s.each != nil && k.next(&r); {
		w.makeRoom(k.key)
		w.put(k.key)
	}
	w.flush()
}

// pieceWriter writes the keys of one column into as many of a splitter's pieces as it takes.
type pieceWriter struct {
	s   *splitter
	col int
	setWriter
}

// makeRoom begins another piece if a key doesn't fit into the current one.
func (w *pieceWriter) makeRoom(key []byte) {
	if w.s.held+len(w.b)+len(key) > w.s.size {
		w.flush()
		w.s.makeRoom(len(key))
	}
}

// flush gives the keys so far to the current piece.
func (w *pieceWriter) flush() {
	if w.n > 0 {
		w.s.put(w.col, w.end())
		w.setWriter = newSetWriter(nil)
	}
}

// setCursor stands at a key of a valid encoded set, without putting that key together.
type setCursor struct {
	shared int    // how many of its bytes are those of the key that was written last
	own    []byte // the others; nil at the end of the set
	ahead  []byte // the keys after it
}

// start moves to the first key of a set, and returns how many there are.
func (c *setCursor) start(set []byte) uint64 {
	n, size := binary.Uvarint(set)
	c.ahead = set[size:]
	c.next()
	return n
}

// next moves on from a key that was written.
func (c *setCursor) next() {
	b := c.ahead
	if len(b) == 0 {
		c.own = nil
		return
	}
	if b[0]|b[1] < 0x80 { // nearly always
		end := 2 + int(b[1])
		c.shared, c.own, c.ahead = int(b[0]), b[2:end], b[end:]
		return
	}
	r := open(b)
	c.shared, c.own = int(r.Uvarint()), r.bytes()
	c.ahead = r.B
}

// write appends the key, and moves on.
func (c *setCursor) write(b []byte) []byte {
	b = wire.AppendBytes(appendUvarint(b, uint64(c.shared)), c.own)
	c.next()
	return b
}

// writeBelow is write, and goes on with the keys whose first bytes show that they are below that of o. They keep their encoding.
func (c *setCursor) writeBelow(b []byte, o *setCursor) []byte {
	b = wire.AppendBytes(appendUvarint(b, uint64(c.shared)), c.own)
	ahead, size := c.ahead, 0
	for len(o.own) > 0 && size < len(ahead) && ahead[size]|ahead[size+1] < 0x80 {
		if shared := int(ahead[size]); shared < o.shared || (shared == o.shared && ahead[size+2] >= o.own[0]) {
			break
		}
		size += 2 + int(ahead[size+1])
	}
	if size > 0 {
		b = append(b, ahead[:size]...)
		c.ahead = ahead[size:]
	}
	c.next()
	return b
}

// appendUnion appends the encoding of the union of two valid encoded sets.
//
// Of two keys above the last one written, the one that shares more with it is the lesser. So most keys are not compared at all.
func appendUnion(dst, a, b []byte) []byte {
	x, y := new(setCursor), new(setCursor)
	n, start := x.start(a)+y.start(b), len(dst)
	dst = slices.Grow(dst, len(a)+len(b)) // the union is no larger
	dst = appendUvarint(dst, n)           // for now; the true number mostly takes as many bytes
	first := len(dst)
	for x.own != nil && y.own != nil {
		if x.shared != y.shared {
			if x.shared < y.shared {
				x, y = y, x
			}
		} else if same := commonPrefix(x.own, y.own); same == len(x.own) && same == len(y.own) {
			y.next()
			n--
		} else {
			if same == len(y.own) || same < len(x.own) && y.own[same] < x.own[same] {
				x, y = y, x
			}
			y.shared, y.own = y.shared+same, y.own[same:]
		}
		dst = x.writeBelow(dst, y)
	}
	if x.own == nil {
		x = y
	}
	if rest := x.ahead; x.own != nil {
		dst = append(x.write(dst), rest...)
	}
	var head [binary.MaxVarintLen64]byte
	return slices.Replace(dst, start, first, appendUvarint(head[:0], n)...)
}
