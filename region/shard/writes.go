package shard

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sync"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// Writes is what one command does to the store: first the drops and clears, then the replacements, the additions and the sets. The store applies
// it atomically, in one batch with the command's index.
type Writes struct {
	Drops    []Drop
	Clears   []Clear
	Replaces []Replace
	Adds     []Add
	Sets     []Set
	Purges   bool // the Replaces delete slots for good

	deletes []deletes // a hint for the store, which the hash chain leaves out
	buffers *buffers
}

// keptSets is how many sets a command has room for at first.
const keptSets = 256

// buffers is memory that a command needs only until the store has its writes. Most commands are small Advances, and fresh memory would be
// much of their cost.
type buffers struct {
	sets    [keptSets]Set
	records [maxRecords]byte // see applier.records
	batch   keyspace.Writes
}

var spareBuffers = sync.Pool{New: func() any { return new(buffers) }}

// newWrites returns empty Writes with buffers.
func newWrites() Writes {
	b := spareBuffers.Get().(*buffers)
	return Writes{Sets: b.sets[:0], buffers: b}
}

// recycle leaves the buffers to another command. The Writes must not be used any more.
func (w *Writes) recycle() {
	b := w.buffers
	if cap(w.Sets) > len(b.sets) { // so large a batch is not kept
		b.sets, b.batch = [keptSets]Set{}, keyspace.Writes{}
	} else {
		clear(w.Sets)
		b.batch.Reset()
	}
	spareBuffers.Put(b)
}

// Drop removes slots of a generation.
type Drop struct {
	Generation crdt.GenerationID
	All        bool          // all of the generation; nothing below counts
	Origin     crdt.RegionID // else of one copy of one origin:
	Copy       uint32
	UpTo       int64 // slots whose Time is at or below it; crdt.MaxTime for all
}

// Add merges cells into one copy of an origin.
type Add struct {
	Generation crdt.GenerationID
	Origin     crdt.RegionID
	Copy       uint32
	Deltas     []crdt.Delta
	InParts    bool // the store may keep large sets in parts. That changes no cell, so the hash chain leaves it out
}

// Replace sets the cells of slots in one copy of an origin. A delta without a cell deletes its slot.
type Replace struct {
	Generation crdt.GenerationID
	Origin     crdt.RegionID
	Copy       uint32
	Deltas     []crdt.Delta

	// These are for change caches; see changecache.Write. The hash chain leaves them out.
	exchanges bool
	was       []crdt.Delta
}

// deletes counts the added cells of a copy that delete a table's row.
type deletes struct {
	of   keyspace.Copy
	rows int
}

// noteDeletes counts those among some deltas of topics.
func (w *Writes) noteDeletes(p *plan.Plan, of keyspace.Copy, deltas []crdt.Delta) {
	tables := false
	for i := range p.Sources() {
		tables = tables || p.Sources()[i].Table
	}
	if !tables {
		return
	}
	if n := lists.Count(deltas, func(d crdt.Delta) bool { return rows.HoldsDelete(d.Cell) }); n > 0 {
		w.deletes = append(w.deletes, deletes{of, n})
	}
}

// Clear removes small values whose keys are in [From, To).
type Clear struct{ From, To []byte }

// Set stores a small value; nil removes it.
type Set struct {
	Key, Value []byte
	Names      *keyspace.Names // unless it is nil, the value is stored under each of them, and Key is their prefix
}

// Set stores a small value; nil removes it.
func (w *Writes) Set(key, value []byte) {
	if len(w.Sets) == cap(w.Sets) {
		w.Sets = slices.Grow(w.Sets, len(w.Sets)) // append takes smaller steps, and copies more
	}
	w.Sets = append(w.Sets, Set{Key: key, Value: value})
}

// Marks returns the list of the names that get a value below a prefix. Calls in a row share one; see keyspace.Writes.PutAll.
func (w *Writes) Marks(prefix, value []byte) *keyspace.Names {
	if n := len(w.Sets); n == 0 || !bytes.Equal(w.Sets[n-1].Key, prefix) || !bytes.Equal(w.Sets[n-1].Value, value) {
		w.Set(prefix, value)
		w.Sets[n].Names = new(keyspace.Names)
	}
	return w.Sets[len(w.Sets)-1].Names
}

// Clear removes small values whose keys are in [from, to).
func (w *Writes) Clear(from, to []byte) { w.Clears = append(w.Clears, Clear{from, to}) }

// Wipe is like Clear, but also removes this command's earlier sets, which would otherwise be applied after the clears.
func (w *Writes) Wipe(from, to []byte) {
	w.Clear(from, to)
	w.Sets = slices.DeleteFunc(w.Sets, func(s Set) bool { return bytes.Compare(s.Key, from) >= 0 && bytes.Compare(s.Key, to) < 0 })
}

// hashInto gives h the form of the writes that the hash chain covers. Added cells are the command's own bytes, so it
// includes only where they go and how many survive the horizon. Replacing cells may be computed from stored ones, so it includes their hash.
func (w *Writes) hashInto(h *xxh3.Hasher, inForce uint32) {
	b := make([]byte, 0, 1<<10)
	for _, d := range w.Drops {
		b = wire.AppendBytes(wire.AppendBool(append(append(b, 'd'), d.Generation[:]...), d.All), d.Origin)
		b = binary.BigEndian.AppendUint64(appendUvarint(b, uint64(d.Copy)), uint64(d.UpTo))
	}
	for _, c := range w.Clears {
		b = wire.AppendBytes(wire.AppendBytes(append(b, 'c'), c.From), c.To)
	}
	for _, r := range w.Replaces {
		b = wire.AppendBytes(append(append(b, 'r'), r.Generation[:]...), r.Origin)
		b = binary.BigEndian.AppendUint64(appendUvarint(b, uint64(r.Copy)), hashOfDeltas(r.Deltas))
	}
	for _, a := range w.Adds {
		b = wire.AppendBytes(append(append(b, 'a'), a.Generation[:]...), a.Origin)
		b = appendUvarint(appendUvarint(b, uint64(a.Copy)), uint64(len(a.Deltas)))
	}
	_, _ = h.Write(b)
	set := func(key, value []byte) {
		b = wire.AppendBytes(wire.AppendBytes(append(b[:0], 's'), key), value)
		_, _ = h.Write(b)
	}
	for _, s := range w.Sets {
		switch {
		case s.Names == nil:
			set(s.Key, s.Value)
		case inForce >= format.Newest:
			set(s.Key, s.Value)
			_, _ = h.Write(s.Names.Joined())
		default: // each mark counts as a set of its own
			key := slices.Clone(s.Key)
			for name := range s.Names.All() {
				key = append(key[:len(s.Key)], name...)
				set(key, s.Value)
			}
		}
	}
}

func hashOfDeltas(deltas []crdt.Delta) (hash uint64) {
	var b []byte
	for _, d := range deltas {
		b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b[:0], hash), uint64(d.Slot.Time))
		b = append(wire.AppendBytes(binary.BigEndian.AppendUint16(b, d.Slot.Class), d.Slot.Key), d.Cell...)
		hash = xxh3.Hash(b)
	}
	return hash
}

// minLent is the size from which a command lends its cells to the store. A smaller one may share its memory with many others.
const minLent = 32 << 10

// fill reports whether the cells that are added take most of a large command.
func (w *Writes) fill(command []byte) bool {
	if len(command) < minLent {
		return false
	}
	size := 0
	for _, a := range w.Adds {
		for i := range a.Deltas {
			size += len(a.Deltas[i].Cell)
		}
	}
	return size >= len(command)*3/4
}
