package crdt

import (
	"bytes"
	"slices"
	"sync/atomic"

	"github.com/watershed-db/watershed/internal/aggregate"
)

// set is the accumulator of distinct: an exact set of canonical values, as their encoded keys. It only grows.
//
// Single values and small sets go into a hash table. Large sets stay encoded, as runs, and are merged as sorted streams when
// they are needed, which takes far less time and memory.
type set struct {
	runs    [][]byte    // valid encoded sets, which may overlap each other and the table; never modified
	counted atomic.Bool // it was counted; see expectGrowth

	keyTable
	buf []byte // scratch
}

const (
	// minRun is the size in bytes from which an encoded set becomes a run.
	minRun = 16 << 10
	// runSlack is how many times the size of the largest run all runs may have before they are merged into one. So repeated keys
	// take bounded memory, and merging takes time in proportion to what was added.
	runSlack = 4
)

func newSet(Op, aggregate.Param) accumulator { return new(set) }

func (s *set) add(v Value, _ Order) {
	s.buf = v.AppendKey(s.buf[:0])
	s.insert(s.buf)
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

// addRun adds a valid encoded set, which it may keep.
func (s *set) addRun(run []byte) {
	if len(run) < minRun || s.counted.Load() {
		r := open(run)
		s.hash(&r)
		return
	}
	s.runs = append(s.runs, run)
	if total, largest := sizes(s.runs); total > runSlack*largest {
		merged := appendUnion(nil, s.runs)
		if 2*len(merged) < cap(merged) { // the runs had most keys in common
			merged = bytes.Clone(merged)
		}
		s.runs = [][]byte{merged}
	}
}

// expectGrowth moves the runs into the table if the set was counted before. A set that is counted between its merges, as that of
// a cumulative window is, would otherwise read all runs each time.
func (s *set) expectGrowth() {
	if len(s.runs) > 0 && s.counted.Load() {
		union(s.runs, func(key []byte) { s.insert(key) })
		s.runs = nil
	}
}

// parts returns encoded sets whose union is s.
func (s *set) parts() [][]byte {
	if len(s.ends) == 0 {
		return s.runs
	}
	return append(slices.Clip(s.runs), s.appendTable(nil))
}

func (s *set) result() Value { return Int(int64(s.count())) }

// count returns the number of keys.
func (s *set) count() (n int) {
	s.counted.Store(true)
	if len(s.runs) == 0 {
		return len(s.ends)
	}
	parts := s.parts()
	if len(parts) == 1 {
		r := open(parts[0])
		return r.Size()
	}
	union(parts, func([]byte) { n++ })
	return n
}

func (s *set) clone() extension {
	return &set{runs: slices.Clone(s.runs), keyTable: s.keyTable.clone()}
}

func (s *set) size() int {
	runs, _ := sizes(s.runs)
	return 120 + runs + s.keyTable.size() + cap(s.buf)
}

// appendTo appends the set's encoding; see setWriter.
func (s *set) appendTo(b []byte) []byte {
	if len(s.runs) == 0 {
		return s.appendTable(b)
	}
	return appendUnion(b, s.parts())
}

// appendTable appends the encoding of the keys in the table.
func (s *set) appendTable(b []byte) []byte {
	order := s.inOrder()
	b = appendUvarint(b, uint64(len(order)))
	var last []byte
	for _, i := range order {
		k := s.key(int(i))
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
	if len(r.B) < minRun || s.counted.Load() {
		s.hash(&r)
	} else if run := r.payload(setStreamer{}); !r.Failed() {
		s.addRun(bytes.Clone(run))
	}
	return r
}

// hash adds an encoded set to the table.
func (s *set) hash(r *reader) {
	for k := newKeys(r); k.next(r); {
		s.insert(k.key)
	}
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
	return k.key[0] != tagNull && keySize(k.key) == len(k.key)
}

// next advances to the next key. It returns false after the last one and on failure.
func (k *keys) next(r *reader) bool {
	if k.left == 0 || r.Failed() {
		return false
	}
	k.left--
	common, rest := r.Uvarint(), r.bytes()
	if r.Failed() {
		return false
	}
	n := uint64(len(k.key))
	if common > n || len(rest) == 0 || common < n && k.key[common] >= rest[0] {
		r.Fail("set out of order")
		return false
	}
	k.key = append(k.key[:common], rest...)
	if !k.valid() {
		r.Fail("set of no keys")
		return false
	}
	return true
}
