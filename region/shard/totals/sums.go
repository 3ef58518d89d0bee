package totals

import (
	"bytes"
	"maps"
	"slices"
	"sync"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
)

// sums has the accumulators of an entry's keys. A key that it lacks has no slots in any open view. Readers take its lock before the Cache's.
type sums struct {
	mu     sync.Mutex
	empty  func() rows.Accumulator
	floor  int64              // windows up to this end may lack slots
	sorted []*keySum          // by key
	fresh  map[string]*keySum // those that have come out of order since all were last read
	bytes  int
	// corrupt says that a cell could not be merged. Readers then read the slots, and meet the error there.
	corrupt bool
}

// keySum is what a key's slots add up to.
type keySum struct {
	key   []byte
	sum   rows.Accumulator // nil if the slots must be read again
	from  uint64           // it is that of the views from this index up to the key's next gain
	past  []version        // for the earlier views that are open
	bytes int
}

// keyBytes is about what a keySum takes besides its key and its totals.
const keyBytes = 128

// version is a key's total in the views of [from, to). It is nil if that is not known.
type version struct {
	from, to uint64
	total    *rows.Total
}

// views is the indexes of the open views, in order.
type views []uint64

func (v views) anyIn(from, to uint64) bool {
	i, _ := slices.BinarySearch(v, from)
	return i < len(v) && v[i] < to
}

func (k *keySum) compare(key []byte) int { return bytes.Compare(k.key, key) }

func (s *sums) find(key []byte) *keySum {
	if i, found := slices.BinarySearchFunc(s.sorted, key, (*keySum).compare); found {
		return s.sorted[i]
	}
	return s.fresh[string(key)]
}

func (s *sums) findOrAdd(key []byte) *keySum {
	if k := s.find(key); k != nil {
		return k
	}
	k := &keySum{key: bytes.Clone(key), sum: s.empty()}
	switch n := len(s.sorted); {
	case n == 0 || s.sorted[n-1].compare(key) < 0:
		s.sorted = append(s.sorted, k)
	case s.fresh == nil:
		s.fresh = map[string]*keySum{string(key): k}
	default:
		s.fresh[string(key)] = k
	}
	return k
}

// measure follows a change of a key.
func (s *sums) measure(k *keySum) {
	size := keyBytes + len(k.key)
	if k.sum != nil {
		size += k.sum.Size()
	}
	for _, v := range k.past {
		if v.total != nil {
			size += v.total.Size()
		}
	}
	s.bytes += size - k.bytes
	k.bytes = size
}

// load adds a stored cell.
func (s *sums) load(slot crdt.Slot, cell []byte) error {
	k := s.findOrAdd(slot.Key)
	defer s.measure(k)
	return k.sum.Add(slot, cell)
}

// adopt takes the accumulators of stale keys from what a view has loaded, unless a later gain has passed them meanwhile.
func (s *sums) adopt(loaded *sums, keys [][]byte, view uint64) {
	for _, key := range keys {
		if k := s.find(key); k != nil && k.sum == nil && k.from <= view {
			k.sum = loaded.findOrAdd(key).sum
			s.measure(k)
		}
	}
}

// add merges gains, and keeps the totals that the open views have without them.
func (s *sums) add(gains []gain, open views) {
	for i := 0; i < len(gains) && !s.corrupt; i++ {
		g := &gains[i]
		k := s.findOrAdd(g.Slot.Key)
		k.dropClosed(open)
		if open.anyIn(k.from, g.index) {
			k.past = append(k.past, version{k.from, g.index, s.newest(k)})
		}
		k.from = g.index
		if g.Cell == nil {
			k.sum = nil
		} else if k.sum != nil && k.sum.Add(g.Slot, g.Cell) != nil {
			s.corrupt = true
		}
		s.measure(k)
	}
}

func (k *keySum) dropClosed(open views) {
	k.past = slices.DeleteFunc(k.past, func(v version) bool { return !open.anyIn(v.from, v.to) })
}

// newest returns a key's total after its last gain, or nil if that is not known.
func (s *sums) newest(k *keySum) *rows.Total {
	if k.sum == nil {
		return nil
	}
	total, err := k.sum.Total(s.floor)
	s.corrupt = s.corrupt || err != nil
	return total
}

// totalAt returns a key's total in an open view, or nil if that is not known.
func (s *sums) totalAt(k *keySum, view uint64) *rows.Total {
	for _, v := range k.past {
		if view < v.to {
			return v.total
		}
	}
	return s.newest(k)
}

// totals returns the totals of a read that are not empty, and the keys whose slots it must load first.
func (s *sums) totals(r *Read, open views) (list []rows.KeyTotal, stale [][]byte, err error) {
	if s.corrupt || r.After < s.floor {
		return nil, nil, errUncached
	}
	s.floor = max(s.floor, r.Floor)
	wanted := s.wanted(r.Keys)
	list = make([]rows.KeyTotal, 0, len(wanted))
	for _, k := range wanted {
		k.dropClosed(open)
		total := s.totalAt(k, r.View)
		s.measure(k)
		switch {
		case s.corrupt || (total == nil && r.View < k.from):
			return nil, nil, errUncached
		case total == nil:
			stale = append(stale, k.key)
		case !total.Empty():
			list = append(list, rows.KeyTotal{Key: k.key, Total: total})
		}
	}
	if r.Keys == nil && len(list) < len(wanted) {
		s.dropEmpty()
	}
	return list, stale, nil
}

// wanted returns those of some sorted keys that are there, or all for nil.
func (s *sums) wanted(keys [][]byte) (list []*keySum) {
	if keys == nil {
		if s.fresh != nil {
			s.sorted, s.fresh = slices.AppendSeq(s.sorted, maps.Values(s.fresh)), nil
			slices.SortFunc(s.sorted, func(a, b *keySum) int { return a.compare(b.key) })
		}
		return s.sorted
	}
	for _, key := range keys {
		if k := s.find(key); k != nil {
			list = append(list, k)
		}
	}
	return list
}

// dropEmpty drops the keys whose slots have all expired.
func (s *sums) dropEmpty() {
	s.sorted = slices.DeleteFunc(s.sorted, func(k *keySum) bool {
		if len(k.past) > 0 {
			return false
		}
		if total := s.newest(k); total == nil || !total.Empty() {
			return false
		}
		s.bytes -= k.bytes
		return true
	})
}
