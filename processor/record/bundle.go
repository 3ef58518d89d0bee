package record

import (
	"bytes"
	"fmt"
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
)

// A bundle is a slot of a join that keeps several small records of one key and source: those whose times are in one range of BundleTimes,
// and whose offsets are in one of bundleOffsets. Its name has the beginnings of both ranges. Its cell is a set, with a member for each
// record. So it is bounded, and does not depend on batches.
const (
	BundleTimes   = 1 << 10 // ms
	bundleOffsets = 1 << 12
	// MaxBundled is the greatest size of the kept values of a record in a bundle. Any other has a slot of its own.
	MaxBundled = 256
	// BundleColumn is the column of JoinSchema that has the members.
	BundleColumn = 1

	bundleMark   = '-' // ends the name of a bundle, and no other
	memberDigits = 2   // of a member's time, and of its offset
)

// BundleTime returns the time in the name of the bundle that has the records of a time.
func BundleTime(time int64) int64 { return time &^ (BundleTimes - 1) }

// AppendBundle appends the name of the bundle that keeps a row of a record.
func AppendBundle(name []byte, at crdt.Order, rank int) []byte {
	name = AppendPlace(AppendHead(name, int(at.Source.Input), BundleTime(at.Time)), at.Source, at.Offset&^(bundleOffsets-1))
	return append(AppendRank(name, rank), bundleMark)
}

// AppendMember returns a record as its bundle's cell takes it, with its bytes appended to b. values are as crdt.AppendValues writes them.
// Use the member for nothing else: its bytes are not UTF-8.
func AppendMember(b []byte, at crdt.Order, values []byte) (crdt.Value, []byte) {
	start := len(b)
	b = appendDigits(appendDigits(b, uint64(at.Time-BundleTime(at.Time)), memberDigits), uint64(at.Offset), memberDigits)
	b = append(b, values...)
	return crdt.Text(unsafe.String(&b[start], len(b)-start)), b
}

// Bundle walks over the records of a bundle, by time and offset.
type Bundle struct {
	Time, Offset int64 // of the current record

	input         int
	start, first  int64  // the time and the offset in the bundle's name
	log, rank     []byte // what stands before that offset, and after it
	set           wire.Reader
	left          int
	member, value []byte // the current one as a key, and the values in that
}

// Reset begins a walk over the Members of a cell. It keeps the memory of the last walk, and shares the bytes of its arguments.
func (b *Bundle) Reset(name, members []byte) {
	b.input, b.start = Head(name)
	log, rest := cutLog(name)
	first, rank := cutNumber(rest)
	b.log, b.first, b.rank = log, int64(first), bytes.TrimSuffix(rank, []byte{bundleMark})
	b.set, b.member = wire.Reader{B: members}, b.member[:0]
	b.left = b.set.Size()
}

// Earliest returns a time that no record of an encoded cell is before, given the time in its slot's name. It ends the current walk.
func (b *Bundle) Earliest(named int64, cell []byte) int64 {
	var c Cell
	if c.Read(cell) != nil || c.Members == nil {
		return named
	}
	*b = Bundle{start: named, set: wire.Reader{B: c.Members}, member: b.member[:0]}
	b.left = b.set.Size()
	if !b.Next() {
		return named
	}
	return b.Time
}

// Next moves to the next record, and reports whether there is one.
func (b *Bundle) Next() bool {
	if b.left == 0 {
		return false
	}
	b.left--
	shared := b.set.UvarintTo(uint64(len(b.member)))
	b.member = append(b.member[:shared], b.set.Take(b.set.Size())...)
	if len(b.member) < 1+2*memberDigits+len(textEnd) {
		b.set.Fail("a member is cut short")
	}
	if b.set.Failed() {
		return false
	}
	time, rest := cutDigits(b.member[1:len(b.member)-len(textEnd)], memberDigits)
	offset, rest := cutDigits(rest, memberDigits)
	b.Time, b.Offset, b.value = b.start+int64(time), b.first+int64(offset), rest
	return true
}

// AppendName appends the current record's name, which is what a slot of its own would have.
func (b *Bundle) AppendName(name []byte) []byte {
	return append(appendNumber(append(AppendHead(name, b.input, b.Time), b.log...), uint64(b.Offset)), b.rank...)
}

// AppendValues appends what is kept of the current record, as crdt.AppendValues writes it.
func (b *Bundle) AppendValues(dst []byte) []byte {
	for rest := b.value; ; {
		zero := bytes.IndexByte(rest, 0) // in a key, another byte follows each
		if zero < 0 {
			return append(dst, rest...)
		}
		dst, rest = append(dst, rest[:zero+1]...), rest[min(zero+2, len(rest)):]
	}
}

// Err returns what ended the walk, or nil. It wraps crdt.ErrEncoding.
func (b *Bundle) Err() error {
	if err := b.set.Done(); err != nil {
		return fmt.Errorf("bundle: %w", err)
	}
	return nil
}
