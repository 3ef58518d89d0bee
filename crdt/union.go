package crdt

import (
	"bytes"
	"slices"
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
	for k := newKeys(&r); k.next(&r); {
	}
	return r
}

// merge merges the keys in order, without hashing.
func (setStreamer) merge(dst []byte, r, s reader) ([]byte, reader, reader) {
	w := newSetWriter(dst)
	x, y := newKeys(&r), newKeys(&s)
	xs, ys := x.next(&r), y.next(&s)
	for xs && ys {
		c := bytes.Compare(x.key, y.key)
		if c <= 0 {
			w.put(x.key)
			xs = x.next(&r)
		} else {
			w.put(y.key)
		}
		if c >= 0 {
			ys = y.next(&s)
		}
	}
	for ; xs; xs = x.next(&r) {
		w.put(x.key)
	}
	for ; ys; ys = y.next(&s) {
		w.put(y.key)
	}
	return w.end(), r, s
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

// setCursor stands at a key of an encoded set.
type setCursor struct {
	from reader
	keys
}

// union calls each with the keys of valid encoded sets, in order and each once. The key is valid during the call.
func union(sets [][]byte, each func(key []byte)) {
	var heap []*setCursor // the least key first
	for _, b := range sets {
		c := &setCursor{from: open(b)}
		c.keys = newKeys(&c.from)
		if c.next(&c.from) {
			heap = append(heap, c)
		}
	}
	slices.SortFunc(heap, func(a, b *setCursor) int { return bytes.Compare(a.key, b.key) })
	for len(heap) > 0 {
		c := heap[0]
		// If another set has the key too, it is at a child of the root, and passes the key on in its turn.
		if !slices.ContainsFunc(heap[1:min(3, len(heap))], func(o *setCursor) bool { return bytes.Equal(o.key, c.key) }) {
			each(c.key)
		}
		if !c.next(&c.from) {
			heap[0], heap = heap[len(heap)-1], heap[:len(heap)-1]
		}
		siftDown(heap)
	}
}

// siftDown moves the root of a heap down to its place.
func siftDown(heap []*setCursor) {
	for i, child := 0, 1; child < len(heap); i, child = child, 2*child+1 {
		if child+1 < len(heap) && bytes.Compare(heap[child+1].key, heap[child].key) < 0 {
			child++
		}
		if bytes.Compare(heap[child].key, heap[i].key) >= 0 {
			return
		}
		heap[i], heap[child] = heap[child], heap[i]
	}
}

// appendUnion appends the encoding of the union of valid encoded sets.
func appendUnion(b []byte, sets [][]byte) []byte {
	if len(sets) == 1 {
		return append(b, sets[0]...)
	}
	total, _ := sizes(sets) // the union is no larger
	w := newSetWriter(slices.Grow(b, total))
	union(sets, w.put)
	return w.end()
}

// sizes returns the bytes of all sets, and of the largest.
func sizes(sets [][]byte) (total, largest int) {
	for _, b := range sets {
		total, largest = total+len(b), max(largest, len(b))
	}
	return total, largest
}
