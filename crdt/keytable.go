package crdt

import (
	"bytes"
	"math/bits"
	"slices"

	"github.com/zeebo/xxh3"
)

// keyTable is a hash set of encoded keys. It hashes nothing while they come in order, as the events of a fold do.
type keyTable struct {
	data  []byte   // the keys, one after the other, as they came
	ends  []int    // where each key ends in data
	table []uint32 // number of a key + 1 at its hash's place, 0 for none; nil while there are few, or they ascend
	buf   []byte   // scratch

	unordered bool // some key was not greater than the one before
}

// fewKeys is how many keys are searched one by one.
const fewKeys = 8

func (s *keyTable) key(i int) []byte {
	if i == 0 {
		return s.data[:s.ends[0]]
	}
	return s.data[s.ends[i-1]:s.ends[i]]
}

// insert adds a key, whose bytes it copies.
func (s *keyTable) insert(k []byte) {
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

func (s *keyTable) push(k []byte) {
	if n := len(s.data); n+len(k) > cap(s.data) && n < maxDoubled {
		s.data = append(make([]byte, 0, 2*n+len(k)), s.data...)
	}
	s.data = append(s.data, k...)
	s.ends = append(s.ends, len(s.data))
}

func (s *keyTable) rehash(size int) {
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

// appendTo appends the keys as an encoded set.
func (s *keyTable) appendTo(b []byte) []byte {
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
		b = appendKeyAfter(b, last, k)
		last = k
	}
	return b
}

func (s *keyTable) clone() *keyTable {
	return &keyTable{data: slices.Clone(s.data), ends: slices.Clone(s.ends), table: slices.Clone(s.table), unordered: s.unordered}
}

func (s *keyTable) size() int { return 104 + cap(s.data) + 8*cap(s.ends) + 4*cap(s.table) + cap(s.buf) }
