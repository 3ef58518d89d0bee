package crdt

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/mutant"
)

// counts is the accumulator of topk and quantile: how often each key was added. The keys of topk are those of its values, and the keys
// of quantile are buckets.
type counts struct {
	op    Op
	param aggregate.Param
	// overflowed says that the keys took more than maxCountedBytes, and are gone. Dropping only some would depend on the grouping.
	overflowed bool

	keyTable
	times []uint64 // by key
	buf   []byte   // scratch
}

// maxCountedBytes bounds the keys of counts. All buckets together take less.
const maxCountedBytes = 4 << 20

func newCounts(op Op, p aggregate.Param) accumulator { return &counts{op: op, param: p} }

func (c *counts) add(v Value, _ Order) {
	if c.op == OpQuantile {
		var bucket [bucketBytes]byte
		c.count(appendBucket(bucket[:0], v), 1)
		return
	}
	c.buf = v.AppendKey(c.buf[:0])
	c.count(c.buf, 1)
}

// count adds a key n times.
func (c *counts) count(key []byte, n uint64) {
	if c.overflowed {
		return
	}
	switch i := c.insert(key); {
	case i < len(c.times):
		c.times[i] = addCounts(c.times[i], n)
	case len(c.data) > maxCountedBytes:
		c.overflow()
	default:
		c.times = append(c.times, n)
	}
}

func (c *counts) overflow() { *c = counts{op: c.op, param: c.param, overflowed: true} }

func (c *counts) merge(o accumulator) {
	d := o.(*counts)
	if d.overflowed && !mutant.On("overflow-forgotten") {
		c.overflow()
	}
	for i, n := range d.times {
		c.count(d.key(i), n)
	}
}

func (c *counts) mergeEncoded(r reader) reader {
	k := newCounted(&r, c.op)
	if k.overflowed {
		c.overflow()
	}
	for k.next(&r) {
		c.count(k.key, k.times)
	}
	return r
}

// appendTo appends the keys as those of a set, each with its count behind it. Overflowed counts have no keys.
func (c *counts) appendTo(b []byte) []byte {
	w := newSetWriter(b)
	for _, i := range c.inOrder() {
		w.putCounted(c.key(int(i)), c.times[i])
	}
	return w.end()
}

func (w *setWriter) putCounted(key []byte, times uint64) {
	w.put(key)
	w.b = appendUvarint(w.b, times)
}

func (c *counts) result() Value {
	switch {
	case c.overflowed:
		return Null()
	case c.op == OpQuantile:
		return c.quantile()
	}
	return c.top()
}

// top returns the most frequent values, each in a list with its count. Those of one count are in the order of values.
func (c *counts) top() Value {
	var items []Value
	order := c.sorted(func(i, j uint32) int {
		if d := cmp.Compare(c.times[j], c.times[i]); d != 0 {
			return d
		}
		return bytes.Compare(c.key(int(i)), c.key(int(j)))
	})
	for _, i := range order[:min(len(order), c.param.Length())] {
		v, _, _ := CutKey(c.key(int(i))) // keys are checked when they are read
		items = append(items, ListOf(v, Int(int64(min(c.times[i], math.MaxInt64)))))
	}
	return ListOf(items...)
}

// quantile returns the least bucket that holds, with those below it, at least the fraction of all values.
func (c *counts) quantile() Value {
	var all, below uint64
	for _, n := range c.times {
		all = addCounts(all, n)
	}
	order, rank := c.inOrder(), c.param.Of(all)
	i := slices.IndexFunc(order, func(i uint32) bool {
		below = addCounts(below, c.times[i])
		return below >= rank
	})
	return Float(bucketValue(c.key(int(order[i]))))
}

func (c *counts) clone() extension {
	return &counts{op: c.op, param: c.param, overflowed: c.overflowed, keyTable: c.keyTable.clone(), times: slices.Clone(c.times)}
}

func (c *counts) size() int { return 128 + c.keyTable.size() + 8*cap(c.times) + cap(c.buf) }

// A bucket is a float that is rounded to 7 bits behind its first one, so it is off by less than 2^-8 of the float. Rounding, where
// cutting would leave a range, keeps zero and all integers up to 256 as they are. Its key is ordered as the floats are.
const (
	bucketShift = 52 - 7 // the bits that it lacks
	bucketBytes = 3
	bucketZero  = 1 << (63 - bucketShift) // the key of 0; other keys lie by their magnitude above or below it
	maxBucket   = 0x7ff<<7 - 1            // the magnitude of the largest one that is finite
)

func appendBucket(b []byte, v Value) []byte {
	f := v.NearestFloat()
	magnitude := uint32(min((math.Float64bits(math.Abs(f))+1<<(bucketShift-1))>>bucketShift, maxBucket))
	if f < 0 {
		return append24(b, bucketZero-magnitude)
	}
	return append24(b, bucketZero+magnitude)
}

// signedBucket returns the magnitude of a bucket, with its sign.
func signedBucket(key []byte) int { return int(get24(key)) - bucketZero }

func bucketValue(key []byte) float64 {
	n := signedBucket(key)
	return math.Copysign(math.Float64frombits(uint64(max(n, -n))<<bucketShift), float64(n))
}

func isBucket(key []byte) bool {
	return len(key) == bucketBytes && max(signedBucket(key), -signedBucket(key)) <= maxBucket
}

// counted iterates over encoded counts. Every call must get the same reader.
type counted struct {
	keys
	overflowed bool
	times      uint64 // of the current key
	bytes      int    // of the keys so far
}

func newCounted(r *reader, op Op) counted {
	k := counted{keys: keys{left: r.Size(), buckets: op == OpQuantile}}
	k.overflowed = k.left == 0
	if k.overflowed && k.buckets {
		r.Fail("a quantile of no buckets")
	}
	return k
}

// next advances to the next key. It returns false after the last one and on failure.
func (k *counted) next(r *reader) bool {
	if !k.keys.next(r) {
		return false
	}
	k.times, k.bytes = r.count(), k.bytes+len(k.key)
	if k.bytes > maxCountedBytes {
		r.Fail("counts that have not overflowed")
	}
	return !r.Failed()
}

// countStreamer is the streamer of an aggregate's encoded counts.
type countStreamer struct{ op Op }

func (c countStreamer) skip(r reader) reader {
	for k := newCounted(&r, c.op); k.next(&r); {
	}
	return r
}

func (c countStreamer) merge(dst []byte, r, s reader) ([]byte, reader, reader) {
	w, size := newSetWriter(dst), 0
	x, y := newCounted(&r, c.op), newCounted(&s, c.op)
	for xs, ys := x.next(&r), y.next(&s); xs || ys; {
		switch d := bytes.Compare(x.key, y.key); {
		case !ys || xs && d < 0:
			w.putCounted(x.key, x.times)
			xs = x.next(&r)
		case !xs || d > 0:
			w.putCounted(y.key, y.times)
			ys = y.next(&s)
		default:
			w.putCounted(x.key, addCounts(x.times, y.times))
			xs, ys = x.next(&r), y.next(&s)
		}
		size += len(w.last)
	}
	if x.overflowed || y.overflowed || size > maxCountedBytes {
		w = newSetWriter(dst)
	}
	return w.end(), r, s
}

// split cuts between keys.
func (c countStreamer) split(s *splitter, col int, payload []byte) {
	r := open(payload)
	k := newCounted(&r, c.op)
	if k.overflowed {
		s.putWhole(col, payload)
		return
	}
	w := pieceWriter{s, col, newSetWriter(nil)}
	for s.each != nil && k.next(&r) {
		w.makeRoom(k.key)
		w.putCounted(k.key, k.times)
	}
	w.flush()
}
