package store

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"io"
	"os"

	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
)

// The database follows damaged pages wherever they point: it panics, faults, or returns bytes from anywhere in the process, and the
// garbage collector then ends the process. So this reader, which checks its bounds, reads a file of unknown health, and the database
// only opens files that were just written.
//
// The format is that of bbolt (go.etcd.io/bbolt, version 2 of its file; numbers in the byte order of the machine). A page
// begins with
//
//	offset  size  what
//	0       8     its number
//	8       2     its kind: boltBranch, boltLeaf
//	10      2     how many elements follow
//	12      4     how many more pages it takes
//
// An element of a branch is 16 bytes: where its key begins, seen from the element, in 4, the key's length in 4, the number of
// a page below in 8. One of a leaf is 16 bytes too: flags, where its key begins, the key's length, the length of the value
// right after it, in 4 each. A bucket is a value with the flag boltBucket: the number of its root in 8 bytes and a counter
// in 8; if the root is 0, its only page follows.
//
// The first two pages each have a head, written in turn: the one with the higher number counts.
//
//	offset  size  what
//	16      4     magic
//	20      4     version
//	24      4     size of a page
//	32      8     number of the root of the buckets
//	64      8     number of the transaction
//	72      8     FNV-1a of what stands from 16 on before
const (
	boltPageHead, boltElement, boltBucketHead = 16, 16, 16
	boltBranch, boltLeaf                      = 1, 2
	boltBucket                                = 1

	headAt, headRoot, headNumber, headSum, headSize = boltPageHead, 16, 48, 56, 64

	headMagic, headVersion = 0xED0CDAED, 2
	maxPage                = 1 << 20
	maxBolt                = 256 << 20 // of a file, which is read whole
	maxBoltDepth           = 32
)

// boltFile is a bolt file in memory.
type boltFile struct {
	bytes    []byte
	pageSize uint64
	root     uint64
	seen     map[uint64]bool // pages, each of which has one place in the tree
}

// readBolt calls take with every record of one bucket; take must not retain it. It returns whatever the file holds, and
// fails with ErrCorrupt for what can't be read. The records' checksums must show that none is missing, and that each is as
// it was written.
func readBolt(path string, bucket []byte, take func(key, value []byte) error) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if info.Size() > maxBolt {
		return fmt.Errorf("%w BoltDB file: its size of %d bytes exceeds the limit of %d", codec.ErrCorrupt, info.Size(), maxBolt)
	}
	b, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return readBoltBytes(b, bucket, take)
}

func readBoltBytes(b, bucket []byte, take func(key, value []byte) error) error {
	f := &boltFile{bytes: b, seen: map[uint64]bool{}}
	if err := f.readHeads(); err != nil {
		return err
	}
	found := false
	err := f.walk(f.root, 0, func(flags uint32, key, value []byte) error {
		if flags&boltBucket == 0 || string(key) != string(bucket) {
			return nil
		}
		found = true
		return f.walkBucket(value, take)
	})
	if err == nil && !found {
		return fmt.Errorf("%w BoltDB file: the expected bucket is missing", codec.ErrCorrupt)
	}
	return err
}

// readHeads fails if one of the heads is damaged. The database would continue from the other one: it would have forgotten the last write,
// or be about to write over it. A crash leaves both whole, since a head is smaller than a sector.
func (f *boltFile) readHeads() error {
	first, err := f.readHead(0)
	if err != nil {
		return err
	}
	root, size := f.root, f.pageSize
	second, err := f.readHead(size)
	switch {
	case err != nil:
		return err
	case f.pageSize != size, first != second+1 && second != first+1:
		return fmt.Errorf("%w BoltDB file: its two meta pages are inconsistent (transaction ids %d and %d)", codec.ErrCorrupt, first, second)
	}
	if first > second {
		f.root = root
	}
	return nil
}

// readHead takes over the head in the page at an offset, and returns its number.
func (f *boltFile) readHead(page uint64) (number uint64, err error) {
	if page+headAt+headSize > uint64(len(f.bytes)) {
		return 0, fmt.Errorf("%w BoltDB file: a meta page is truncated: %w", codec.ErrCorrupt, io.ErrUnexpectedEOF)
	}
	head, order := f.bytes[page+headAt:][:headSize], binary.NativeEndian
	sum := fnv.New64a()
	sum.Write(head[:headSum])
	f.pageSize, f.root = uint64(order.Uint32(head[8:])), order.Uint64(head[headRoot:])
	if order.Uint32(head) != headMagic || f.pageSize < headAt+headSize || f.pageSize > maxPage || sum.Sum64() != order.Uint64(head[headSum:]) {
		return 0, fmt.Errorf("%w BoltDB file: the meta page at offset %d is invalid or fails its checksum", codec.ErrCorrupt, page)
	}
	if version := order.Uint32(head[4:]); version != headVersion {
		return 0, fmt.Errorf("%w BoltDB file: its format version is %d, expected %d", codec.ErrCorrupt, version, headVersion)
	}
	return order.Uint64(head[headNumber:]), nil
}

// walkBucket yields the records of a bucket that is stored as value.
func (f *boltFile) walkBucket(value []byte, take func(key, value []byte) error) error {
	if len(value) < boltBucketHead {
		return fmt.Errorf("%w BoltDB file: a bucket of %d bytes is shorter than its header", codec.ErrCorrupt, len(value))
	}
	each := func(flags uint32, key, value []byte) error {
		if flags != 0 {
			return fmt.Errorf("%w BoltDB file: record %q has unexpected flags %#x", codec.ErrCorrupt, key, flags)
		}
		return take(key, value)
	}
	if root := binary.NativeEndian.Uint64(value); root != 0 {
		return f.walk(root, 0, each)
	}
	kind, elements, err := splitPage(value[boltBucketHead:])
	if err == nil && kind != boltLeaf {
		err = fmt.Errorf("%w BoltDB file: an inline bucket has page type %#x, expected a leaf page", codec.ErrCorrupt, kind)
	}
	if err != nil {
		return err
	}
	return eachOfLeaf(elements, value[boltBucketHead+boltPageHead:], each)
}

// walk yields the contents of the leaves below a page.
func (f *boltFile) walk(number uint64, depth int, each func(flags uint32, key, value []byte) error) error {
	page, err := f.page(number, depth)
	if err != nil {
		return err
	}
	kind, elements, err := splitPage(page)
	switch {
	case err != nil:
		return fmt.Errorf("page %d: %w", number, err)
	case kind == boltLeaf:
		return eachOfLeaf(elements, page[boltPageHead:], each)
	case kind != boltBranch:
		return fmt.Errorf("%w BoltDB file: page %d has type %#x, expected a branch or leaf page", codec.ErrCorrupt, number, kind)
	}
	for at := range elements {
		below := binary.NativeEndian.Uint64(page[boltPageHead+at*boltElement+8:])
		if err := f.walk(below, depth+1, each); err != nil {
			return err
		}
	}
	return nil
}

// page returns a page of the tree that has not been visited before.
func (f *boltFile) page(number uint64, depth int) ([]byte, error) {
	pages := uint64(len(f.bytes)) / f.pageSize
	switch {
	case number >= pages:
		return nil, fmt.Errorf("%w: page %d of %d", codec.ErrCorrupt, number, pages)
	case f.seen[number], depth > maxBoltDepth:
		return nil, fmt.Errorf("%w BoltDB file: page %d is referenced twice, or is too deep in the tree", codec.ErrCorrupt, number)
	}
	f.seen[number] = true
	page := f.bytes[number*f.pageSize:]
	order := binary.NativeEndian
	if own := order.Uint64(page); own != number {
		return nil, fmt.Errorf("%w BoltDB file: page %d has the id %d in its header", codec.ErrCorrupt, number, own)
	}
	more := uint64(order.Uint32(page[12:]))
	if more >= pages-number {
		return nil, fmt.Errorf("%w BoltDB file: page %d has %d overflow pages, which run past the file's %d pages", codec.ErrCorrupt, number, more, pages)
	}
	return page[:(more+1)*f.pageSize], nil
}

// splitPage returns what a page says of itself, the number of elements being one that there is room for.
func splitPage(page []byte) (kind, elements int, err error) {
	if len(page) < boltPageHead {
		return 0, 0, fmt.Errorf("%w BoltDB file: a page of %d bytes is shorter than its header", codec.ErrCorrupt, len(page))
	}
	kind, elements = int(binary.NativeEndian.Uint16(page[8:])), int(binary.NativeEndian.Uint16(page[10:]))
	if room := (len(page) - boltPageHead) / boltElement; elements > room {
		return 0, 0, fmt.Errorf("%w BoltDB file: a page declares %d elements, but has room for only %d", codec.ErrCorrupt, elements, room)
	}
	return kind, elements, nil
}

// eachOfLeaf yields the elements that b begins with.
func eachOfLeaf(elements int, b []byte, each func(flags uint32, key, value []byte) error) error {
	order := binary.NativeEndian
	for at := range elements {
		element := b[at*boltElement:]
		begin := uint64(order.Uint32(element[4:]))
		middle := begin + uint64(order.Uint32(element[8:]))
		end := middle + uint64(order.Uint32(element[12:]))
		if begin < boltElement || end > uint64(len(element)) {
			return fmt.Errorf("%w BoltDB file: element %d of %d is out of bounds: it ends at byte %d, and %d are available", codec.ErrCorrupt, at, elements, end, len(element))
		}
		if err := each(order.Uint32(element), element[begin:middle:middle], element[middle:end:end]); err != nil {
			return err
		}
	}
	return nil
}
