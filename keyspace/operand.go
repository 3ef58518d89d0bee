package keyspace

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
)

// ErrCorrupt marks stored bytes that this package did not write, or spans of applied indexes that overlap: the store
// can't be trusted and the replica is to be rebuilt from another.
var ErrCorrupt = errors.New("corrupt store")

// The first byte of a stored operand is its version. Only that of a slot with parts has the newest.
const wholeVersion, operandVersion = 1, 2

// operand is a slot's stored value: a cell, and the applied indexes of the first and the last command in it, which keep a
// replay from adding it twice.
type operand struct {
	lo, hi uint64 // 1 <= lo <= hi
	cell   []byte // encoded
	// replaces says that older layers don't count. Only a memtable says so: the database is told to set or delete the key.
	replaces bool
	parted   bool // its sets have more members in parts. Only the database says so
}

// deletes reports whether the operand says that there is no such slot.
func (o *operand) deletes() bool { return o.replaces && len(o.cell) == 0 }

// appendHead appends what precedes the cell: the version, lo, and hi - lo.
func (o *operand) appendHead(b []byte) []byte {
	version := byte(wholeVersion)
	if o.parted {
		version = operandVersion
	}
	return binary.AppendUvarint(binary.AppendUvarint(append(b, version), o.lo), o.hi-o.lo)
}

// decodeOperand decodes a stored operand's header. The cell shares b's bytes and is not decoded. It fails with ErrCorrupt.
func decodeOperand(b []byte) (o operand, err error) {
	if len(b) == 0 || b[0] == 0 {
		return o, fmt.Errorf("%w: a stored value of %d bytes has no format version; a replica with this damage must be rebuilt with `watershed shard rebuild`", ErrCorrupt, len(b))
	}
	if b[0] > operandVersion {
		return o, fmt.Errorf("%w: a stored value has version %d, and this build reads up to %d; upgrade watershed", ErrFormat, b[0], operandVersion)
	}
	parted, b := b[0] > wholeVersion, b[1:]
	lo, n := binary.Uvarint(b)
	if n <= 0 || lo == 0 {
		return o, fmt.Errorf("%w: the header of a stored value has an invalid first Raft index; a replica with this damage must be rebuilt with `watershed shard rebuild`", ErrCorrupt)
	}
	b = b[n:]
	width, n := binary.Uvarint(b)
	if n <= 0 || lo+width < lo {
		return o, fmt.Errorf("%w: the header of a stored value has an invalid last Raft index; a replica with this damage must be rebuilt with `watershed shard rebuild`", ErrCorrupt)
	}
	return operand{lo: lo, hi: lo + width, cell: b[n:], parted: parted}, nil
}

// mergerName is stored in every database; a database with another name fails to open.
const mergerName = "watershed.cell.v1"

// cellMerger adds cells. It is associative over operands whose spans ascend; an operand of a span that is already merged is
// dropped, and one that overlaps partly fails with ErrCorrupt, so that nothing is ever added twice. It notes the large slots that it sees.
func cellMerger(large *largeSlots) *pebble.Merger {
	return &pebble.Merger{Name: mergerName, Merge: func(key, value []byte) (pebble.ValueMerger, error) {
		o, err := decodeOperand(value)
		if err != nil {
			return nil, err
		}
		m := idleMergers.Get().(*valueMerger)
		m.large, m.hash = large, xxh3.Hash(key)
		m.begin(o, value)
		return m, nil
	}}
}

// valueMerger is one merge in progress.
type valueMerger struct {
	lo, hi  uint64
	parted  bool
	one     []byte   // the first operand; at the end, the result
	sum     crdt.Sum // of all operands, if there are several
	several bool

	large *largeSlots
	hash  uint64 // of the key
}

func (m *valueMerger) begin(o operand, value []byte) {
	m.lo, m.hi, m.parted, m.several = o.lo, o.hi, o.parted, false
	m.one = append(m.one[:0], value...)
	m.sum.Reset(m.one[len(value)-len(o.cell):])
}

// maxIdleBytes bounds the buffer of an idle merger, which no budget counts.
const maxIdleBytes = 4 << 20

// idleMergers keeps the memory of merges that are over: the database begins one for every slot that it reads or compacts.
var idleMergers = sync.Pool{New: func() any { return new(valueMerger) }}

// MergeNewer implements pebble.ValueMerger.
func (m *valueMerger) MergeNewer(value []byte) error {
	o, err := decodeOperand(value)
	switch {
	case err != nil:
		return err
	case o.hi <= m.hi:
		return nil
	case o.lo <= m.hi:
		return m.overlap(o)
	}
	m.hi = o.hi
	return m.add(o)
}

// MergeOlder implements pebble.ValueMerger.
func (m *valueMerger) MergeOlder(value []byte) error {
	o, err := decodeOperand(value)
	switch {
	case err != nil:
		return err
	case m.hi <= o.hi: // what is here repeats what the older one holds
		m.begin(o, value)
		return nil
	case m.lo <= o.hi:
		return m.overlap(o)
	}
	m.lo = o.lo
	return m.add(o)
}

func (m *valueMerger) overlap(o operand) error {
	return fmt.Errorf("%w: two updates of one state entry cover the overlapping Raft index ranges %d..%d and %d..%d; a replica with this damage must be rebuilt with `watershed shard rebuild`", ErrCorrupt, m.lo, m.hi, o.lo, o.hi)
}

func (m *valueMerger) add(next operand) error {
	m.parted = m.parted || next.parted
	m.several = true
	if err := m.sum.Add(next.cell); err != nil {
		return fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	return nil
}

// Finish implements pebble.ValueMerger.
func (m *valueMerger) Finish(bool) ([]byte, io.Closer, error) {
	if m.several {
		head := operand{lo: m.lo, hi: m.hi, parted: m.parted}
		m.one = append(head.appendHead(m.one[:0]), m.sum.Encoded()...)
	}
	value := m.one
	if m.parted || len(value) >= m.large.bytes {
		m.large.add(m.hash)
	}
	return value, m, nil
}

// Close is called by the database when it no longer needs what Finish returned.
func (m *valueMerger) Close() error {
	m.sum.Reset(nil)
	if cap(m.one) > maxIdleBytes {
		m.one = nil
	}
	m.large = nil
	idleMergers.Put(m)
	return nil
}
