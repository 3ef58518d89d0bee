package rows

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
	"sort"

	"github.com/watershed-db/watershed/crdt"
)

// endRange is the window ends in (after, upTo].
type endRange struct{ after, upTo int64 }

func (r endRange) has(end int64) bool { return r.after < end && end <= r.upTo }

func (r endRange) compare(o endRange) int {
	return cmp.Or(cmp.Compare(r.upTo, o.upTo), cmp.Compare(r.after, o.after))
}

func (r endRange) hull(o endRange) endRange {
	return endRange{min(r.after, o.after), max(r.upTo, o.upTo)}
}

func (r endRange) common(o endRange) endRange {
	return endRange{max(r.after, o.after), min(r.upTo, o.upTo)}
}

// pane is the encoded sum of a key's slots that feed the same windows.
type pane struct {
	endRange
	cell []byte
}

const (
	// paneFanout is the most panes of a leaf, and the most children of another node.
	paneFanout = 8
	// paneBytes and paneNodeBytes are about what an unpacked pane and a node take besides their cells.
	paneBytes, paneNodeBytes = 72, 192
)

// paneNode is a node of a B-tree of panes, with the sum of all that are below it. A window takes a few merges on each level, whatever its
// aggregates. Unlike a queue, the tree takes late panes and gives the windows in any order.
//
// A node that is sealed never changes, and is copied instead. So readers need no lock, and earlier versions share most of their memory.
type paneNode struct {
	children []*paneNode // nil in a leaf
	panes    []pane      // of a leaf that is not sealed
	least    endRange    // of its first pane

	// These are set by seal.
	packed      []byte // the panes of a leaf
	sum         []byte
	some, every endRange // the windows that may read some of its panes, and those that read all
	bytes       int      // with its children
}

func (n *paneNode) sealed() bool { return n.sum != nil }

// unsealed returns the node, or a copy that may be changed.
func (n *paneNode) unsealed() *paneNode {
	if !n.sealed() {
		return n
	}
	c := &paneNode{children: slices.Clone(n.children), least: n.least}
	if n.children == nil {
		c.panes = slices.AppendSeq(make([]pane, 0, paneFanout), n.unpack)
	}
	return c
}

// add merges a pane into a node that is not sealed, and counts the bytes that this takes. If the node splits, it returns the later part.
func (n *paneNode) add(p pane, size *int) (later *paneNode, err error) {
	if p.compare(n.least) < 0 {
		n.least = p.endRange
	}
	if n.children == nil {
		return n.addToLeaf(p, size)
	}
	i := sort.Search(len(n.children)-1, func(i int) bool { return p.compare(n.children[i+1].least) < 0 })
	n.children[i] = n.children[i].unsealed()
	if later, err = n.children[i].add(p, size); later == nil {
		return nil, err
	}
	if rest := insertOrSplit(&n.children, i+1, later); rest != nil {
		return &paneNode{children: rest, least: rest[0].least}, nil
	}
	return nil, nil
}

func (n *paneNode) addToLeaf(p pane, size *int) (later *paneNode, err error) {
	i, found := slices.BinarySearchFunc(n.panes, p.endRange, pane.compare)
	if found {
		held := n.panes[i].cell
		n.panes[i].cell, err = crdt.MergeCells(make([]byte, 0, len(held)), held, p.cell)
		*size += len(n.panes[i].cell) - len(held)
		return nil, err
	}
	*size += paneBytes + len(p.cell)
	if rest := insertOrSplit(&n.panes, i, p); rest != nil {
		return &paneNode{panes: rest, least: rest[0].endRange}, nil
	}
	return nil, nil
}

// insertOrSplit inserts an item into a node's list, and returns what it cuts off if that is full. Items that come in order leave full lists.
func insertOrSplit[T any](list *[]T, at int, item T) (rest []T) {
	if at == paneFanout {
		return []T{item}
	}
	*list = slices.Insert(*list, at, item)
	if len(*list) > paneFanout {
		rest = slices.Clone((*list)[paneFanout/2:])
		*list = slices.Delete(*list, paneFanout/2, len(*list))
	}
	return rest
}

// after returns the tree without the sealed leaves that feed no window after an end, or nil if nothing is left.
func (n *paneNode) after(end int64) *paneNode {
	if n.sealed() && n.some.upTo <= end {
		return nil
	}
	for n.children != nil {
		first := n.children[0].after(end)
		switch {
		case len(n.children) == 1:
			return first
		case first == n.children[0]:
			return n
		}
		n = n.unsealed()
		n.children[0] = first
		if first == nil {
			n.children = n.children[1:]
		}
	}
	return n
}

// seal computes the sums that a tree lacks, and returns the bytes of their nodes.
func (n *paneNode) seal(w *workspace) (fresh int, err error) {
	if n.sealed() {
		return 0, nil
	}
	for _, c := range n.children {
		size, err := c.seal(w)
		if err != nil {
			return 0, err
		}
		fresh += size
	}
	w.cell.Reset()
	w.bytes = w.bytes[:0]
	n.some, n.every = endRange{crdt.MaxTime, crdt.MinTime}, endRange{crdt.MinTime, crdt.MaxTime}
	for _, c := range n.children {
		n.some, n.every = n.some.hull(c.some), n.every.common(c.every)
		n.bytes += c.bytes
		err = cmp.Or(err, w.cell.MergeEncoded(c.sum))
	}
	for _, p := range n.panes {
		n.some, n.every = n.some.hull(p.endRange), n.every.common(p.endRange)
		w.bytes = n.pack(w.bytes, p)
		err = cmp.Or(err, w.cell.MergeEncoded(p.cell))
	}
	if err != nil {
		return 0, err
	}
	packed := len(w.bytes)
	w.bytes = w.cell.AppendTo(w.bytes)
	both := bytes.Clone(w.bytes)
	n.panes, n.packed, n.sum = nil, both[:packed], both[packed:]
	n.bytes += paneNodeBytes + cap(both)
	return fresh + paneNodeBytes + cap(both), nil
}

func (n *paneNode) pack(b []byte, p pane) []byte {
	b = binary.AppendVarint(b, p.after-n.least.after)
	b = binary.AppendVarint(b, p.upTo-n.least.upTo)
	return append(binary.AppendVarint(b, int64(len(p.cell))), p.cell...)
}

// unpack yields the panes of a sealed leaf.
func (n *paneNode) unpack(yield func(pane) bool) {
	b := n.packed
	next := func() int64 {
		v, size := binary.Varint(b)
		b = b[size:]
		return v
	}
	for len(b) > 0 {
		ends := endRange{n.least.after + next(), n.least.upTo + next()}
		size := next()
		if !yield(pane{ends, b[:size]}) {
			return
		}
		b = b[size:]
	}
}

// mergeInto merges a sealed tree's panes of one window into a cell, and reports whether there are any.
func (n *paneNode) mergeInto(cell *crdt.Cell, end int64) (found bool, err error) {
	switch {
	case !n.some.has(end):
		return false, nil
	case n.every.has(end):
		return true, cell.MergeEncoded(n.sum)
	}
	for _, c := range n.children {
		has, failed := c.mergeInto(cell, end)
		found, err = found || has, cmp.Or(err, failed)
	}
	for p := range n.unpack {
		if p.has(end) {
			found, err = true, cmp.Or(err, cell.MergeEncoded(p.cell))
		}
	}
	return found, err
}

// emptyUntil returns the time up to which the windows after an end read no pane of a sealed tree.
func (n *paneNode) emptyUntil(end int64) int64 {
	until := int64(crdt.MaxTime)
	switch {
	case n.some.upTo <= end:
		return until
	case n.every.upTo > end:
		return max(n.some.after, end)
	}
	for _, c := range n.children {
		until = min(until, c.emptyUntil(end))
	}
	for p := range n.unpack {
		if p.upTo > end {
			until = min(until, max(p.after, end))
		}
	}
	return until
}
