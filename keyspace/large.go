package keyspace

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"sync"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
)

const (
	// defaultLargeBytes is the size of a cell from which on its sets go into parts.
	defaultLargeBytes = 1 << 20
	// maxLargeSlots bounds the large slots that a database remembers.
	maxLargeSlots = 1 << 16
)

// largeSlots remembers the slots that the writer, a read or a compaction has found large. It is only a hint: a slot's sets are the union
// of those in its own row and in its parts, wherever each member went. It is safe for concurrent use.
type largeSlots struct {
	bytes int // from which on a cell is large

	mu     sync.Mutex
	hashes map[uint64]bool // of the keys
}

func (l *largeSlots) add(hash uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.hashes == nil || len(l.hashes) == maxLargeSlots { // those that are still written are soon found again
		l.hashes = map[uint64]bool{}
	}
	l.hashes[hash] = true
}

// wantsParts reports whether the sets of a cell that is added under a key should go into parts.
func (l *largeSlots) wantsParts(key, cell []byte) bool {
	hash := xxh3.Hash(key)
	if len(cell) >= l.bytes {
		l.add(hash)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.hashes[hash]
}

// partRow is a part on its way to the database.
type partRow struct {
	key []byte
	operand
}

// takeParts takes the sets out of a slot's operand, and appends their parts to rows. prefix is the slot's key up to the tail.
func (o *operand) takeParts(rows []partRow, prefix, tail []byte) ([]partRow, error) {
	rest, parts, err := crdt.PartCell(o.cell)
	if err != nil {
		return nil, fmt.Errorf("%w: a large state entry: %w", ErrCorrupt, err)
	}
	for part, cell := range parts {
		if cell != nil {
			rows = append(rows, partRow{appendPartTail(bytes.Clone(prefix), tail, part), operand{lo: o.lo, hi: o.hi, cell: cell}})
		}
	}
	o.cell, o.parted = rest, parts != nil
	return rows, nil
}

func writeParts(rows []partRow, w slotWriter) error {
	slices.SortFunc(rows, func(a, b partRow) int { return bytes.Compare(a.key, b.key) })
	var value []byte
	for _, row := range rows {
		value = append(row.appendHead(value[:0]), row.cell...)
		if err := w.Merge(row.key, value); err != nil {
			return err
		}
	}
	return nil
}

// partReader reads the parts of a copy's slots in a snapshot. It must be closed.
type partReader struct {
	snap   snapshot
	copy   Copy
	iter   iterator // nil until the first read
	sought []byte   // iter stands at the first row at or after this key
	key    []byte
	reads  *readCounter
}

// of returns the parts of a slot. They can be read until the reader is closed.
func (r *partReader) of(time int64, tail []byte) crdt.Parts {
	prefix, tail := appendTime(appendCopy(nil, r.copy), time), bytes.Clone(tail)
	return func(part int) ([]byte, error) {
		r.key = appendPartTail(append(r.key[:0], prefix...), tail, part)
		return r.read()
	}
}

// read returns the cell under r.key, nil if there is none.
func (r *partReader) read() (cell []byte, err error) {
	if r.iter == nil {
		r.iter, err = newIterator(r.snap, appendCopy(nil, r.copy), copyEnd(r.copy, crdt.MaxTime))
		if err != nil {
			return nil, err
		}
	}
	// A seek merges the row that it finds. So none is made that would find the same row again.
	if r.sought == nil || bytes.Compare(r.key, r.sought) < 0 || r.iter.Valid() && bytes.Compare(r.iter.Key(), r.key) < 0 {
		r.sought = append(r.sought[:0], r.key...)
		r.iter.SeekGE(r.key)
	}
	if !r.iter.Valid() || !bytes.Equal(r.iter.Key(), r.key) {
		return nil, r.iter.Error()
	}
	value, err := r.iter.ValueAndErr()
	o, bad := decodeOperand(value)
	r.reads.add(Reads{Bytes: int64(len(o.cell))})
	return o.cell, cmp.Or(err, bad)
}

func (r *partReader) close() (err error) {
	if r.iter != nil {
		err, r.iter, r.sought = r.iter.Close(), nil, nil
	}
	return err
}
