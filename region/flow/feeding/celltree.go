package feeding

import (
	"bytes"
	"slices"
	"unsafe"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
)

// cellTree is a multiset of encoded cells that knows their merge. It is a hash trie in which each node keeps the merge of all below it, so
// removing a cell costs the merges along one path, whatever the aggregates are. Methods add the memory that they take or free to *size.
type cellTree struct {
	children *[fanout]cellTree // nil in a leaf
	members  []member
	merged   []byte // nil if it is out of date
}

type member struct {
	cell   []byte
	copies int
}

const (
	fanoutBits = 2
	fanout     = 1 << fanoutBits
	maxDepth   = 64 / fanoutBits
	leafSize   = 16

	memberBytes = 2 * int(unsafe.Sizeof(member{})) // a slice has room to grow
)

func (t *cellTree) child(hash uint64, depth int) *cellTree {
	return &t.children[hash>>(depth*fanoutBits)%fanout]
}

// add adds one copy of a cell if sign is 1, and removes one if it is -1. It returns false if there is none to remove.
func (t *cellTree) add(cell []byte, sign int, size *int) bool {
	hash := xxh3.Hash(cell)
	for depth := 0; ; depth++ {
		*size -= cap(t.merged)
		t.merged = nil
		if len(t.members) >= leafSize && depth < maxDepth {
			t.split(depth, size)
		}
		if t.children == nil {
			return t.addToLeaf(cell, sign, size)
		}
		t = t.child(hash, depth)
	}
}

func (t *cellTree) addToLeaf(cell []byte, sign int, size *int) bool {
	switch i := slices.IndexFunc(t.members, func(m member) bool { return bytes.Equal(m.cell, cell) }); {
	case i < 0 && sign < 0:
		return false
	case i < 0:
		t.members = append(t.members, member{bytes.Clone(cell), 1})
		*size += memberBytes + len(cell)
	case t.members[i].copies+sign == 0:
		t.members = slices.Delete(t.members, i, i+1)
		*size -= memberBytes + len(cell)
	default:
		t.members[i].copies += sign
	}
	return true
}

func (t *cellTree) split(depth int, size *int) {
	t.children = new([fanout]cellTree)
	*size += int(unsafe.Sizeof(*t.children))
	for _, m := range t.members {
		child := t.child(xxh3.Hash(m.cell), depth)
		child.members = append(child.members, m)
	}
	t.members = nil
}

// merge returns the merge of all cells, or nil if there is none. Its bytes never change.
func (t *cellTree) merge(size *int) (sum []byte, err error) {
	if t.merged != nil {
		return t.merged, nil
	}
	for _, m := range t.members {
		if sum, err = mergeCopies(sum, m.cell, m.copies); err != nil {
			return nil, err
		}
	}
	for i := 0; t.children != nil && i < fanout; i++ {
		cell, err := t.children[i].merge(size)
		if err != nil {
			return nil, err
		}
		if sum, err = mergeCells(sum, cell); err != nil {
			return nil, err
		}
	}
	t.merged = sum
	*size += cap(sum)
	return sum, nil
}

// mergeCopies merges n > 0 copies of a cell into a sum, by doubling.
func mergeCopies(sum, cell []byte, n int) (_ []byte, err error) {
	for ; n > 1; n /= 2 {
		if n%2 == 1 {
			if sum, err = mergeCells(sum, cell); err != nil {
				return nil, err
			}
		}
		if cell, err = mergeCells(cell, cell); err != nil {
			return nil, err
		}
	}
	return mergeCells(sum, cell)
}

// mergeCells is crdt.MergeCells for cells that may be nil.
func mergeCells(a, b []byte) ([]byte, error) {
	switch {
	case a == nil:
		return b, nil
	case b == nil:
		return a, nil
	}
	return crdt.MergeCells(make([]byte, 0, max(len(a), len(b))), a, b)
}
