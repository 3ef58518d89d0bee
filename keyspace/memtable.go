package keyspace

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"
	"sync"

	"github.com/watershed-db/watershed/crdt"
)

// memtable is a sequence of commands held in memory: what they added and deleted since the memtable before it. While it is active
// one goroutine writes to it; frozen, what it holds never changes again.
//
// Deletions are kept separately from additions: everything a memtable holds is newer than its own deletions, which apply to
// older memtables and the database only.
type memtable struct {
	first, last uint64 // applied indexes of its commands; both 0 while it is empty
	chain       crdt.Hash
	bytes       int64 // held, roughly

	copies  map[Copy]*copyTable
	dropped map[crdt.GenerationID]struct{}
	meta    *metaTable
	arena   arena
}

// copyTable is what a memtable holds of one copy.
type copyTable struct {
	isCut bool
	cut   int64 // older slots at or below this time are deleted, if isCut
	times map[int64]*timeTable

	inParts bool // the sets of large slots may be written in parts

	sorted struct {
		sync.Once
		times  []int64
		tables []*timeTable
	}
}

// inOrder returns the times of a frozen table, and their slots. It sorts them once, since a reader may open an iterator for each.
func (ct *copyTable) inOrder() ([]int64, []*timeTable) {
	s := &ct.sorted
	s.Do(func() {
		s.times = slices.Sorted(maps.Keys(ct.times))
		for _, time := range s.times {
			s.tables = append(s.tables, ct.times[time])
		}
	})
	return s.times, s.tables
}

// Approximate overheads in bytes, including their share of a map: of a copy or time, and of a small value.
const holderBytes, metaBytes = 120, 100

func newMemtable() *memtable {
	return &memtable{copies: map[Copy]*copyTable{}, dropped: map[crdt.GenerationID]struct{}{}, meta: new(metaTable)}
}

// newMemtableAfter returns the memtable that takes what comes after a frozen one.
func newMemtableAfter(t *memtable) *memtable {
	next := newMemtable()
	next.arena, t.arena = t.arena, arena{}
	clear(t.meta.overwritten)
	next.meta.overwritten, t.meta.overwritten = t.meta.overwritten, nil
	return next
}

// position returns the stored form of the memtable's last index and chain.
func (t *memtable) position() []byte {
	return append(binary.BigEndian.AppendUint64(nil, t.last), t.chain[:]...)
}

// size returns about how many bytes the copy's slots take.
func (ct *copyTable) size() (bytes int64) {
	for _, tt := range ct.times {
		bytes += tt.bytes
	}
	return bytes
}

func (t *memtable) isEmpty() bool { return t.last == 0 }

// apply adds a command. Its keys must have been checked.
func (t *memtable) apply(w *Writes) {
	if t.first == 0 {
		t.first = w.Index
	}
	t.last, t.chain = w.Index, w.Chain
	for i := range w.ops {
		op := &w.ops[i]
		switch op.kind {
		case writeAdd:
			ct := t.copyTable(op.copy)
			ct.inParts = ct.inParts || op.inParts
			t.add(ct, op.deltas, w, 0)
		case writeReplace:
			t.add(t.copyTable(op.copy), op.deltas, w, replacing)
		case writeCut:
			t.cutCopy(op.copy, op.cut)
		case writeDropGeneration:
			t.dropGeneration(op.copy.Generation)
		case writePut:
			t.bytes += t.meta.set(t.arena.copy(op.key), t.arena.copy(op.value), false)
		case writePutAll:
			t.bytes += t.meta.setAll(op.key, op.names, op.value)
		case writeOverwrite:
			t.bytes += t.meta.overwrite(op.key, op.value, &t.arena)
		case writeDelete:
			t.bytes += t.meta.set(t.arena.copy(op.key), nil, true)
		case writeDeleteRange:
			t.bytes += t.meta.deleteRange(bytes.Clone(op.key), bytes.Clone(op.value))
		}
	}
}

func (t *memtable) copyTable(c Copy) *copyTable {
	ct := t.copies[c]
	if ct == nil {
		ct = &copyTable{times: map[int64]*timeTable{}}
		t.copies[c] = ct
		t.bytes += holderBytes
	}
	return ct
}

func (t *memtable) add(c *copyTable, deltas []crdt.Delta, w *Writes, flag summand) {
	for len(deltas) > 0 {
		time := deltas[0].Slot.Time
		tt := c.times[time]
		if tt == nil {
			tt = &timeTable{}
			c.times[time] = tt
			t.bytes += holderBytes
		}
		r := runOf(deltas, w, flag)
		tt.runs = append(tt.runs, r)
		tt.bytes += r.size()
		t.bytes += r.size()
		deltas = deltas[len(r.summands):]
	}
}

// cutCopy deletes the slots at or below a time.
func (t *memtable) cutCopy(c Copy, at int64) {
	ct := t.copyTable(c)
	for time, tt := range ct.times {
		if time <= at {
			t.bytes -= tt.bytes
			delete(ct.times, time)
		}
	}
	if !ct.isCut || ct.cut < at {
		ct.isCut, ct.cut = true, at
	}
}

func (t *memtable) dropGeneration(g crdt.GenerationID) {
	for c, ct := range t.copies {
		if c.Generation != g {
			continue
		}
		for _, tt := range ct.times {
			t.bytes -= tt.bytes
		}
		delete(t.copies, c)
	}
	t.dropped[g] = struct{}{}
	t.bytes += holderBytes
}

// hides reports whether t deletes what older memtables and the database hold in a slot.
func (t *memtable) hides(c Copy, time int64) bool {
	if _, ok := t.dropped[c.Generation]; ok {
		return true
	}
	ct := t.copies[c]
	return ct != nil && ct.isCut && time <= ct.cut
}

// slot returns what t added to a slot.
func (t *memtable) slot(c Copy, time int64, tail []byte) (o operand, ok bool, err error) {
	if ct := t.copies[c]; ct != nil && ct.times[time] != nil {
		return ct.times[time].find(tail)
	}
	return o, false, nil
}

// arena hands out copies of small byte strings from large blocks. It never hands out a byte twice, so the next memtable can use
// the rest of a frozen memtable's block, and many small memtables cost no more than a big one.
type arena struct{ free []byte }

const arenaPiece = 32 << 10

func (a *arena) copy(b []byte) []byte {
	if len(b) > arenaPiece/8 {
		return bytes.Clone(b)
	}
	if len(b) > cap(a.free)-len(a.free) {
		a.free = make([]byte, 0, arenaPiece)
	}
	n := len(a.free)
	a.free = append(a.free, b...)
	return a.free[n:len(a.free):len(a.free)]
}
