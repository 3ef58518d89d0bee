package keyspace

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
)

// Writes is what one applied command changes, in the order of the calls. It does not copy its arguments, so they must stay
// unchanged until Store.Apply returns. The zero Writes with an Index is ready.
type Writes struct {
	// Index is the command's index in the replicated log: above that of every command applied before.
	Index uint64
	// Chain is the hash chain over the logical writes and effects of all commands up to this one.
	Chain crdt.Hash
	// LendsCells lets the store keep wide cells instead of copying them. They must never change, and should fill most of the memory
	// that they lie in: the store counts only them.
	LendsCells bool

	ops    []write
	purged map[string]uint64 // see notePurged
}

// Reset makes w the zero Writes, but keeps its room.
func (w *Writes) Reset() {
	clear(w.ops)
	*w = Writes{ops: w.ops[:0]}
}

// Grow makes room for n more writes.
func (w *Writes) Grow(n int) { w.ops = slices.Grow(w.ops, n) }

type writeKind uint8

const (
	writeAdd writeKind = iota
	writeReplace
	writeCut
	writeDropGeneration
	writePut
	writePutAll
	writeOverwrite
	writeDelete
	writeDeleteRange
	writeNote // see NoteDeletes
)

// write is one call. Its fields mean what its kind says.
type write struct {
	kind       writeKind
	*onCopy           // nil for small values, of which a command may have thousands
	key, value []byte // value is the bound of a writeDeleteRange
	names      *Names
}

// onCopy is what only a write of slots has.
type onCopy struct {
	copy    Copy
	deltas  []crdt.Delta
	inParts bool
	cut     int64
	deletes int
}

// Add merges encoded cells into slots of a copy. Cells from outside must be validated first (crdt.Advance.Validate).
func (w *Writes) Add(c Copy, deltas []crdt.Delta) {
	if len(deltas) > 0 {
		w.ops = append(w.ops, write{kind: writeAdd, onCopy: &onCopy{copy: c, deltas: deltas}})
	}
}

// AddInParts is Add, and lets the store keep the sets of large cells in parts (crdt.PartCell). No slot of the copy may ever be replaced,
// since that leaves its parts.
func (w *Writes) AddInParts(c Copy, deltas []crdt.Delta) {
	if len(deltas) > 0 {
		w.ops = append(w.ops, write{kind: writeAdd, onCopy: &onCopy{copy: c, deltas: deltas, inParts: true}})
	}
}

// Replace sets the cells of slots of a copy, whatever they held. A delta without a cell deletes its slot. It costs what Add does.
func (w *Writes) Replace(c Copy, deltas []crdt.Delta) {
	if len(deltas) > 0 {
		w.ops = append(w.ops, write{kind: writeReplace, onCopy: &onCopy{copy: c, deltas: deltas}})
	}
}

// Cut deletes the slots of a copy whose time is at or below the horizon.
func (w *Writes) Cut(c Copy, horizon int64) {
	w.ops = append(w.ops, write{kind: writeCut, onCopy: &onCopy{copy: c, cut: horizon}})
}

// DropCopy deletes all slots of a copy, and frees their disk space.
func (w *Writes) DropCopy(c Copy) {
	w.Cut(c, crdt.MaxTime)
	w.notePurged(appendCopy(nil, c), allPurged)
}

// DropGeneration is DropCopy for all copies of a generation.
func (w *Writes) DropGeneration(g crdt.GenerationID) {
	w.notePurged(appendGeneration(nil, g), allPurged)
	w.ops = append(w.ops, write{kind: writeDropGeneration, onCopy: &onCopy{copy: Copy{Generation: g}}})
}

// Put sets a small value. key is a MetaKey or a PeerEntryKey.
func (w *Writes) Put(key, value []byte) {
	w.ops = append(w.ops, write{kind: writePut, key: key, value: value})
}

// PutAll is Put for the keys that consist of a prefix and one of some names. The store keeps the names, which must never change. They cost
// next to nothing if a DeleteRange removes them before they are written. Only PutAll and DeleteRange may write keys that begin with the prefix, and no
// other such prefix may begin with it.
func (w *Writes) PutAll(prefix []byte, names *Names, value []byte) {
	if len(names.summands) > 0 {
		w.ops = append(w.ops, write{kind: writePutAll, key: prefix, value: value, names: names})
	}
}

// Overwrite is Put for a value that command after command replaces. It costs a look-up, and the active memtable holds the value only once.
func (w *Writes) Overwrite(key, value []byte) {
	w.ops = append(w.ops, write{kind: writeOverwrite, key: key, value: value})
}

// Delete deletes a small value, if it is there. key is a MetaKey or a PeerEntryKey.
func (w *Writes) Delete(key []byte) {
	w.ops = append(w.ops, write{kind: writeDelete, key: key})
}

// DeleteRange deletes the small values whose keys are in [from, to). Both are of one kind, MetaKey or PeerEntryKey.
func (w *Writes) DeleteRange(from, to []byte) {
	w.ops = append(w.ops, write{kind: writeDeleteRange, key: from, value: to})
}

// check finds problems that Apply must not hit halfway: keys of the wrong kind, or too long.
func (w *Writes) check() error {
	for i := range w.ops {
		op := &w.ops[i]
		switch op.kind {
		case writeAdd, writeReplace, writeCut:
			if len(op.copy.Origin) > maxOrigin {
				return fmt.Errorf("%w: the region name is too long: it has %d bytes, and the limit is %d", ErrKey, len(op.copy.Origin), maxOrigin)
			}
			for j := range op.deltas {
				if n := len(op.deltas[j].Slot.Key); n > MaxUserKey {
					return fmt.Errorf("%w: the record's key has %d bytes, and the limit is %d: use a shorter key", ErrKey, n, MaxUserKey)
				}
			}
		case writePut, writePutAll, writeOverwrite, writeDelete:
			if !isMeta(op.key) {
				return fmt.Errorf("%w: %x is not a metadata key", ErrKey, op.key)
			}
		case writeDeleteRange:
			if !isMeta(op.key) || bytes.Compare(op.value, []byte{op.key[0] + 1}) > 0 {
				return fmt.Errorf("internal error: %w: %x..%x is not a range of metadata keys", ErrKey, op.key, op.value)
			}
		}
	}
	return nil
}
