package crdt

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
	"unsafe"

	"github.com/zeebo/xxh3"
)

// countTable is a hash table of how often each key was added. It only grows.
type countTable struct {
	slots []keyCount // a power of two
	used  int
	data  []byte // the keys, one after the other
}

// keyCount is a slot of a countTable. A short key is found and sorted without a look at the table's data.
type keyCount struct {
	head     uint64 // the first eight bytes of the key, filled up with zeros
	times    uint64 // 0 where the slot is free
	from, to uint32 // where the key is in data
}

func headOf(key []byte) uint64 {
	var head [8]byte
	copy(head[:], key)
	return binary.BigEndian.Uint64(head[:])
}

func (t *countTable) key(c keyCount) []byte { return t.data[c.from:c.to] }

// add counts a key n times, with n above 0. It copies the bytes of a new key.
func (t *countTable) add(key []byte, n uint64) {
	if 4*t.used >= 3*len(t.slots) {
		t.grow()
	}
	head := headOf(key)
	c := t.find(key, head)
	if c.times == 0 {
		*c = keyCount{head: head, from: uint32(len(t.data)), to: uint32(len(t.data) + len(key))}
		t.data, t.used = append(t.data, key...), t.used+1
	}
	c.times = addCounts(c.times, n)
}

// find returns the slot of a key, or the free one where it belongs.
func (t *countTable) find(key []byte, head uint64) *keyCount {
	for i := xxh3.Hash(key); ; i++ {
		c := &t.slots[i&uint64(len(t.slots)-1)]
		if c.times == 0 || c.head == head && int(c.to-c.from) == len(key) && (len(key) <= 8 || bytes.Equal(t.key(*c), key)) {
			return c
		}
	}
}

// grow takes larger steps while the table is small, since each batch begins with empty ones.
func (t *countTable) grow() {
	old, size := t.slots, 2*len(t.slots)
	if size < 64 {
		size = max(2*size, 4)
	}
	t.slots = make([]keyCount, size)
	for _, c := range old {
		if c.times > 0 {
			*t.find(t.key(c), c.head) = c
		}
	}
}

// sorted returns the counts in an order.
func (t *countTable) sorted(compare func(a, b keyCount) int) []keyCount {
	all := make([]keyCount, 0, t.used)
	for _, c := range t.slots {
		if c.times > 0 {
			all = append(all, c)
		}
	}
	slices.SortFunc(all, compare)
	return all
}

func (t *countTable) byKey(a, b keyCount) int {
	if a.head != b.head {
		return cmp.Compare(a.head, b.head)
	}
	return bytes.Compare(t.key(a), t.key(b))
}

func (t *countTable) clone() countTable {
	return countTable{slices.Clone(t.slots), t.used, slices.Clone(t.data)}
}

func (t *countTable) size() int { return int(unsafe.Sizeof(keyCount{}))*cap(t.slots) + cap(t.data) }
