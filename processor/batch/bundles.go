package batch

import (
	"slices"
	"sync"
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/record"
)

// bundles holds the records of all bundles of a batch, as they came. A bundle is a linked list of them, and needs no memory of its own:
// many have a single record.
type bundles struct {
	members []member
	blocks  []*memberBlock
	used    int // bytes of the last block

	cell *crdt.Cell // scratch
	keys [][]byte   // scratch
}

// member is a record of a bundle. Members are numbered from 1.
type member struct {
	time       int64
	before     uint32 // the number of the bundle's previous one, or 0
	total      uint32 // the bytes that it and those before it take in a cell, at most
	block      uint32 // where its key is
	start, end uint16
}

// memberBlock holds the keys of members. It is far larger than one; see record.MaxBundled.
type memberBlock [8 << 10]byte

var idleBlocks = sync.Pool{New: func() any { return new(memberBlock) }}

// Bounds on the bytes of an encoding.
const (
	keyFrame    = 3  // around a text in its key, where each of its bytes takes one or two
	memberFrame = 4  // before a key in a set
	cellFrame   = 40 // of a bundle's cell, without its members
)

// add adds a record to the bundle whose last member is before. It returns the new member's number, and the bytes that it takes.
func (b *bundles) add(before uint32, time int64, v crdt.Value) (number uint32, size int) {
	if len(b.blocks) == 0 || b.used+keyFrame+2*len(v.Text()) > len(memberBlock{}) {
		b.blocks = append(b.blocks, idleBlocks.Get().(*memberBlock))
		b.used = 0
	}
	block := len(b.blocks) - 1
	size = len(v.AppendKey(b.blocks[block][b.used:b.used]))
	m := member{time: time, before: before, total: uint32(memberFrame + size), block: uint32(block), start: uint16(b.used), end: uint16(b.used + size)}
	if before != 0 {
		m.total += b.members[before-1].total
	}
	b.used += size
	if len(b.members) == cap(b.members) {
		b.members = slices.Grow(b.members, len(b.members)) // append takes smaller steps, and copies more
	}
	b.members = append(b.members, m)
	return uint32(len(b.members)), size + int(unsafe.Sizeof(m))
}

// cellSize returns a bound on what appendCell appends.
func (b *bundles) cellSize(last uint32) int { return cellFrame + int(b.members[last-1].total) }

// appendCell appends the encoded cell of the bundle with that last member.
func (b *bundles) appendCell(dst []byte, s *crdt.Schema, last uint32) []byte {
	if b.cell == nil {
		b.cell = crdt.NewCell(s)
	}
	b.cell.Reset()
	b.keys = b.keys[:0]
	for number := last; number != 0; {
		m := &b.members[number-1]
		b.cell.Touch(m.time)
		b.keys = append(b.keys, b.blocks[m.block][m.start:m.end])
		number = m.before
	}
	slices.Reverse(b.keys) // they mostly came in order
	return b.cell.AppendWithSet(dst, record.BundleColumn, b.keys)
}

func (b *bundles) reset() {
	for _, block := range b.blocks {
		idleBlocks.Put(block)
	}
	if cap(b.members) > max(4*len(b.members), keepSlots) {
		b.members = nil
	}
	*b = bundles{members: b.members[:0], cell: b.cell}
}
