package crdt

import (
	"bytes"
	"math/bits"
	"slices"
	"sync/atomic"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/internal/aggregate"
)

// set is the accumulator of distinct: an exact set of canonical values, as their encoded keys. It only grows.
//
// Single values go into a hash table, unless they come in order, as the records of a join's bundle do.
// Encoded sets stay encoded, as runs, and are merged as sorted streams, which takes far less time and memory.
type set struct {
	runs    [][]byte    // valid encoded sets, each under half as long as the one before; never modified
	counted atomic.Bool // it was counted; see expectGrowth

	data  []byte   // the keys, one after the other, as they came
	ends  []int    // where each key ends in data
	table []uint32 // number of a key + 1 at its hash's place, 0 for none; nil while there are few, or they ascend
	buf   []byte   // scratch

	unordered bool // some key was not greater than the one before
}

// fewKeys is how many keys are searched one by one.
const fewKeys = 8

func newSet(Op, aggregate.Param) accumulator { return new(set) }

func (s *set) key(i int) []byte {
	if i == 0 {
		return s.data[:s.ends[0]]
	}
	return s.data[s.ends[i-1]:s.ends[i]]
}

func (s *set) add(v Value, _ Order) {
	s.buf = v.AppendKey(s.buf[:0])
	s.insert(s.buf)
}

// insert adds a key, whose bytes it copies.
func (s *set) insert(k []byte) {
	n := len(s.ends)
	if !s.unordered {
		if n == 0 || bytes.Compare(s.key(n-1), k) < 0 {
			s.push(k)
			return
		}
		s.unordered = true
		if n > fewKeys {
			s.rehash(2 << bits.Len(uint(n)))
		}
	}
	if s.table == nil {
		for i := range n {
			if bytes.Equal(s.key(i), k) {
				return
			}
		}
		s.push(k)
		if n+1 > fewKeys {
			s.rehash(4 * fewKeys)
		}
		return
	}
	mask := uint32(len(s.table) - 1)
	for p := uint32(xxh3.Hash(k)) & mask; ; p = (p + 1) & mask {
		i := s.table[p]
		if i == 0 {
			s.push(k)
			s.table[p] = uint32(n + 1)
			break
		}
		if bytes.Equal(s.key(int(i-1)), k) {
			return
		}
	}
	if 4*(n+1) > 3*len(s.table) {
		s.rehash(2 * len(s.table))
	}
}

// maxDoubled is the size in bytes up to which the memory of keys doubles. append takes smaller steps, and copies more.
const maxDoubled = 64 << 10

func (s *set) push(k []byte) {
	if n := len(s.data); n+len(k) > cap(s.data) && n < maxDoubled {
		s.data = append(make([]byte, 0, 2*n+len(k)), s.data...)
	}
	s.data = append(s.data, k...)
	s.ends = append(s.ends, len(s.data))
}

func (s *set) rehash(size int) {
	s.table = make([]uint32, size)
	mask := uint32(size - 1)
	for i := range s.ends {
		p := uint32(xxh3.Hash(s.key(i))) & mask
		for s.table[p] != 0 {
			p = (p + 1) & mask
		}
		s.table[p] = uint32(i + 1)
	}
}

func (s *set) merge(o accumulator) {
	t := o.(*set)
	s.expectGrowth()
	for _, run := range t.runs {
		s.addRun(run)
	}
	for i := range t.ends {
		s.insert(t.key(i))
	}
}

// addRun adds a valid encoded set, and keeps none of its bytes. It merges runs of like sizes, so repeated keys take bounded memory, and
// each key is merged few times.
func (s *set) addRun(run []byte) {
	if s.counted.Load() {
		s.hash(run)
		return
	}
	n := len(s.runs)
	for ; n > 0 && len(s.runs[n-1]) <= 2*len(run); n-- {
		run = appendUnion(nil, s.runs[n-1], run)
	}
	if n == len(s.runs) || cap(run) > minShrunk && 2*cap(run) > 3*len(run) { // it is not ours, or the runs had many keys in common
		run = bytes.Clone(run)
	}
	clear(s.runs[n:])
	s.runs = append(s.runs[:n], run)
}

// minShrunk is the size in bytes above which a run's unused memory is worth a copy.
const minShrunk = 2 << 10

// expectGrowth moves the runs into the table if the set was counted before. A set that is counted between its merges, as that of
// a cumulative window is, would otherwise read all runs each time.
func (s *set) expectGrowth() {
	if s.counted.Load() {
		for _, run := range s.runs {
			s.hash(run)
		}
		s.runs = nil
	}
}

func (s *set) result() Value { return Int(int64(s.count())) }

// count returns the number of keys.
func (s *set) count() int {
	s.counted.Store(true)
	if len(s.runs) == 0 {
		return len(s.ends)
	}
	r := open(s.runs[0])
	if len(s.runs) > 1 || len(s.ends) > 0 {
		r = open(s.appendTo(nil))
	}
	return r.Size()
}

func (s *set) clone() extension {
	return &set{runs: slices.Clone(s.runs), data: slices.Clone(s.data), ends: slices.Clone(s.ends), table: slices.Clone(s.table), unordered: s.unordered}
}

func (s *set) size() int {
	n := 120 + cap(s.data) + 8*cap(s.ends) + 4*cap(s.table) + cap(s.buf)
	for _, run := range s.runs {
		n += len(run)
	}
	return n
}

// appendTo appends the set's encoding; see setWriter.
func (s *set) appendTo(b []byte) []byte {
	runs := s.runs
	switch {
	case len(runs) == 0:
		return s.appendTable(b)
	case len(s.ends) > 0:
		runs = append(slices.Clip(runs), s.appendTable(nil))
	case len(runs) == 1:
		return append(b, runs[0]...)
	}
	smaller := runs[len(runs)-1]
	for _, run := range slices.Backward(runs[1 : len(runs)-1]) {
		smaller = appendUnion(nil, run, smaller)
	}
	return appendUnion(b, runs[0], smaller)
}

// appendTable appends the encoding of the keys in the table.
func (s *set) appendTable(b []byte) []byte {
	var order []uint32
	if s.unordered {
		order = make([]uint32, len(s.ends))
		for i := range order {
			order[i] = uint32(i)
		}
		slices.SortFunc(order, func(i, j uint32) int { return bytes.Compare(s.key(int(i)), s.key(int(j))) })
	}
	b = appendUvarint(b, uint64(len(s.ends)))
	var last []byte
	for i := range s.ends {
		if s.unordered {
			i = int(order[i])
		}
		k := s.key(i)
		n := commonPrefix(last, k)
		b = appendUvarint(b, uint64(n))
		b = appendUvarint(b, uint64(len(k)-n))
		b = append(b, k[n:]...)
		last = k
	}
	return b
}

func commonPrefix(a, b []byte) int {
	n := min(len(a), len(b))
	for i := range n {
		if a[i] != b[i] {
			return i
		}
	}
	return n
}

func (s *set) mergeEncoded(r reader) reader {
	s.expectGrowth()
	if run := r.payload(setStreamer{}); !r.Failed() {
		s.addRun(run)
	}
	return r
}

// hash adds a valid encoded set to the table.
func (s *set) hash(run []byte) {
	r, key := open(run), s.buf[:0]
	for range r.Size() {
		key = r.keyAfter(key)
		s.insert(key)
	}
	s.buf = key
}

// keys iterates over an encoded set. Every call must get the same reader.
type keys struct {
	left    int
	key     []byte // the current one, valid until next
	buckets bool   // the keys are those of quantile, and not of values
}

func newKeys(r *reader) keys {
	k := keys{left: r.Size()}
	if k.left == 0 {
		r.Fail("empty set")
	}
	return k
}

func (k *keys) valid() bool {
	if k.buckets {
		return isBucket(k.key)
	}
	return isMember(k.key)
}

// isMember reports whether some bytes are the key of a value that is not null.
func isMember(key []byte) bool { return key[0] != tagNull && keySize(key) == len(key) }

// keyAfter takes the key that follows one in a set, and writes it over that one.
func (r *reader) keyAfter(key []byte) []byte {
	var common uint64
	var rest []byte
	if b := r.B; len(b) > 1 && b[0]|b[1] < 0x80 && len(b) >= 2+int(b[1]) { // nearly always
		common, rest, r.B = uint64(b[0]), b[2:2+b[1]], b[2+b[1]:]
	} else {
		common, rest = r.Uvarint(), r.bytes()
	}
	if n := uint64(len(key)); common > n || len(rest) == 0 || common < n && key[common] >= rest[0] {
		r.Fail("set out of order")
		return key
	}
	return append(key[:common], rest...)
}

// next advances to the next key. It returns false after the last one and on failure.
func (k *keys) next(r *reader) bool {
	if k.left == 0 || r.Failed() {
		return false
	}
	k.left--
	k.key = r.keyAfter(k.key)
	if !r.Failed() && !k.valid() {
		r.Fail("set of no keys")
	}
	return !r.Failed()
}
