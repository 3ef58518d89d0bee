package crdt

import (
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

// setStreamer is the streamer of encoded sets.
type setStreamer struct{}

func (setStreamer) skip(r reader) reader {
	key := make([]byte, 0, 64)
	for left := newKeys(&r).left; left > 0 && !r.Failed(); left-- {
		if key = r.keyAfter(key); !r.Failed() && !isMember(key) {
			r.Fail("set of no keys")
		}
		if len(key) == numberKeySize && key[0] == tagNumber {
			left -= r.skipNumbers((*[numberKeySize]byte)(key), left-1)
		}
	}
	return r
}

// skipNumbers passes over up to most keys of a set, as long as they are valid and floats alone, as ids are. key is the one before them, and
// becomes the last. It returns how many there were.
func (r *reader) skipNumbers(key *[numberKeySize]byte, most int) (n int) {
	b, last := r.B, binary.BigEndian.Uint64(key[1:])
	for ; n < most && len(b) >= 2+numberKeySize; n++ {
		shared, own := int(b[0]), int(b[1])
		if shared < 1 || shared > 8 || shared+own != numberKeySize || b[own]|b[own+1] != 0 {
			break
		}
		kept := 8 * (shared - 1) // bits of the float
		next := last&^(math.MaxUint64>>kept) | binary.BigEndian.Uint64(b[2:])>>kept
		if b[2] <= byte(last>>(56-kept)) || !isKeyFloat(fromOrderedBits(next)) {
			break
		}
		b, last = b[2+own:], next
	}
	if n > 0 {
		binary.BigEndian.PutUint64(key[1:], last)
		clear(key[9:])
		r.B = b
	}
	return n
}

func (setStreamer) merge(dst []byte, r, s reader) ([]byte, reader, reader) {
	a, b := r.payload(setStreamer{}), s.payload(setStreamer{})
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

// appendUnion appends the encoding of the union of two valid encoded sets.
//
// Of two keys above the last one written, the one that shares more with it is the lesser. So most keys are not compared at all.
func appendUnion(dst, a, b []byte) []byte {
	x, y := new(setCursor), new(setCursor)
	n, start := x.start(a)+y.start(b), len(dst)
	dst = slices.Grow(dst, len(a)+len(b)) // the union is no larger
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
		dst = x.write(dst)
	}
	if x.own == nil {
		x = y
	}
	if rest := x.ahead; x.own != nil {
		dst = append(x.write(dst), rest...)
	}
	var head [binary.MaxVarintLen64]byte
	return slices.Insert(dst, start, appendUvarint(head[:0], n)...)
}
