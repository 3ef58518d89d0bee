package crdt

import (
	"bytes"
	"slices"

	"github.com/zeebo/xxh3"
)

// keyTable is a hash table that numbers keys from 0, in the order in which they came. It only grows.
type keyTable struct {
	data  []byte   // the keys, one after the other
	ends  []int    // where each key ends in data
	table []uint32 // number of a key + 1 at its hash's place, 0 for none; nil while there are few
}

// fewKeys is how many keys are searched one by one.
const fewKeys = 8

func (t *keyTable) key(i int) []byte {
	if i == 0 {
		return t.data[:t.ends[0]]
	}
	return t.data[t.ends[i-1]:t.ends[i]]
}

// insert returns the number of a key. It copies the bytes of a new one.
func (t *keyTable) insert(k []byte) int {
	n := len(t.ends)
	if t.table == nil {
		for i := range n {
			if bytes.Equal(t.key(i), k) {
				return i
			}
		}
		t.push(k)
		if n+1 > fewKeys {
			t.rehash(4 * fewKeys)
		}
		return n
	}
	mask := uint32(len(t.table) - 1)
	for p := uint32(xxh3.Hash(k)) & mask; ; p = (p + 1) & mask {
		i := t.table[p]
		if i == 0 {
			t.push(k)
			t.table[p] = uint32(n + 1)
			break
		}
		if bytes.Equal(t.key(int(i-1)), k) {
			return int(i - 1)
		}
	}
	if 4*(n+1) > 3*len(t.table) {
		t.rehash(2 * len(t.table))
	}
	return n
}

func (t *keyTable) push(k []byte) {
	t.data = append(t.data, k...)
	t.ends = append(t.ends, len(t.data))
}

func (t *keyTable) rehash(size int) {
	t.table = make([]uint32, size)
	mask := uint32(size - 1)
	for i := range t.ends {
		p := uint32(xxh3.Hash(t.key(i))) & mask
		for t.table[p] != 0 {
			p = (p + 1) & mask
		}
		t.table[p] = uint32(i + 1)
	}
}

// sorted returns the numbers of the keys in an order.
func (t *keyTable) sorted(compare func(i, j uint32) int) []uint32 {
	order := make([]uint32, len(t.ends))
	for i := range order {
		order[i] = uint32(i)
	}
	slices.SortFunc(order, compare)
	return order
}

// inOrder returns the numbers of the keys in the order of their bytes.
func (t *keyTable) inOrder() []uint32 {
	return t.sorted(func(i, j uint32) int { return bytes.Compare(t.key(int(i)), t.key(int(j))) })
}

func (t *keyTable) clone() keyTable {
	return keyTable{slices.Clone(t.data), slices.Clone(t.ends), slices.Clone(t.table)}
}

func (t *keyTable) size() int { return cap(t.data) + 8*cap(t.ends) + 4*cap(t.table) }
