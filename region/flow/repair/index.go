package repair

import (
	"slices"
	"unsafe"
)

// Index finds the versions and retractions of a target by name. They lie on disk, and memory holds one name for each block of them. It must be closed.
type Index struct {
	spool  Spool
	blocks []indexBlock
	bytes  int // of those

	// The last block that was read, since names mostly come in order.
	cached  int
	entries []Entry
}

type indexBlock struct {
	first Entry
	run   Run
}

// NewIndex drains a Sorter that has no sweeps, in the order ByWindow.
func NewIndex(dir string, versions *Sorter) (*Index, error) {
	x := &Index{spool: Spool{Dir: dir}, cached: -1}
	var first *Entry
	endBlock := func() {
		x.blocks = append(x.blocks, indexBlock{*first, *x.spool.Cut()})
		x.bytes += int(unsafe.Sizeof(indexBlock{})) + len(first.Key)
		first = nil
	}
	err := versions.Drain(func(e *Entry) error {
		if first == nil {
			first = new(*e)
			first.Key = slices.Clone(e.Key)
		}
		err := x.spool.Add(e)
		if len(x.spool.blocks) > 0 {
			endBlock()
		}
		return err
	})
	if err != nil {
		x.Close()
		return nil, err
	}
	if first != nil {
		endBlock()
	}
	return x, nil
}

// Bytes returns about how much memory it holds: a name for each block, the last block, and the one that was read.
func (x *Index) Bytes() int { return x.bytes + 2*blockBytes + cap(x.entries)*entryBytes }

// Find returns the entry of a name and a kind, or nil. It is valid until the next call.
func (x *Index) Find(n Name, kind Kind) (*Entry, error) {
	e, err := x.Seek(n, kind)
	if e == nil || ByWindow(e, &Entry{Name: n, Kind: kind}) != 0 {
		return nil, err
	}
	return e, nil
}

// Seek is Find for the first entry that is not before a name and a kind.
func (x *Index) Seek(n Name, kind Kind) (*Entry, error) {
	want := &Entry{Name: n, Kind: kind}
	block, isFirst := slices.BinarySearchFunc(x.blocks, want, func(b indexBlock, e *Entry) int { return ByWindow(&b.first, e) })
	if !isFirst && block > 0 {
		if err := x.load(block - 1); err != nil {
			return nil, err
		}
		if i, _ := slices.BinarySearchFunc(x.entries, want, func(a Entry, b *Entry) int { return ByWindow(&a, b) }); i < len(x.entries) {
			return &x.entries[i], nil
		}
	}
	if block == len(x.blocks) {
		return nil, nil
	}
	return &x.blocks[block].first, nil
}

func (x *Index) load(block int) error {
	if x.cached == block {
		return nil
	}
	x.cached, x.entries = -1, x.entries[:0]
	for run := x.blocks[block].run; run.More(); {
		e, err := run.Next()
		if err != nil {
			return err
		}
		x.entries = append(x.entries, e)
	}
	x.cached = block
	return nil
}

// Close frees the file.
func (x *Index) Close() { x.spool.Close() }
