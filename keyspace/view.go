package keyspace

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/watershed-db/watershed/crdt"
)

// View is the state at one applied index. It never changes. Any number of goroutines may read from it at once; it must
// be closed, by one of them, after all have done so: an open View keeps old data on disk.
type View struct {
	tables []*memtable // frozen, newest first
	snap   snapshot
	engine *engine
	seeks  *seekSampler
	at     position
	merge  func()      // runs on Close, when nobody waits for a lock that the reader holds; may be nil
	sought atomic.Bool // slots were read
	closed func()
	check  func() error // see Interrupt
	steps  int
	reads  *readCounter
}

// checkEvery is the number of slots that are read between two checks.
const checkEvery = 32

// Interrupt makes the view's iterators call check every few slots, and end with its error. From then on only one goroutine
// may read from the view.
func (v *View) Interrupt(check func() error) { v.check = check }

// step counts a slot that is read.
func (v *View) step() error {
	if v == nil || v.check == nil {
		return nil
	}
	v.steps++
	if v.steps%checkEvery != 0 {
		return nil
	}
	return v.check()
}

// View returns the state as it is now. It copies nothing and waits for no disk.
func (s *Store) View() (*View, error) {
	s.mu.Lock()
	if err := s.usableLocked(); err != nil {
		s.mu.Unlock()
		return nil, err
	}
	s.freezeLocked()
	frozen, written, writing := s.mu.frozen, s.mu.written, s.mu.writing > 0
	v := &View{snap: dbOf(s.mu.engine).NewSnapshot(), engine: s.mu.engine.acquire(), at: s.mu.applied, closed: s.views.Done, reads: &s.reads}
	v.seeks = &v.engine.seeks
	if len(frozen)-s.mu.writing > mergeAbove {
		v.merge = s.mergeFrozen
	}
	s.views.Add(1)
	s.mu.Unlock()

	if writing {
		// Between the writer's commit and its removal of the memtables, both hold the same data. The snapshot says which
		// memtables it includes.
		at, err := readPosition(v.snap)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("open view: %w", err), v.Close())
		}
		written = at.index
	}
	for i := len(frozen) - 1; i >= 0 && frozen[i].last > written; i-- {
		v.tables = append(v.tables, frozen[i])
	}
	if n := len(v.tables); n > 0 && v.tables[n-1].first <= written {
		err := fmt.Errorf("%w: the database is at Raft index %d, but an unflushed memtable starts at index %d; a replica with this damage must be rebuilt with `watershed shard rebuild`", ErrCorrupt, written, v.tables[n-1].first)
		return nil, errors.Join(err, v.Close())
	}
	return v, nil
}

// pinnedTables is how many memtables the views that stay open for long may keep alive: as many as the store may hold itself, and one more.
const pinnedTables = Tables + 1

// Pinned returns the bytes of the memtables that each view keeps alive, beside those of the store and of the views before it. It ends with
// the last view that may stay open for long.
func (s *Store) Pinned(views []*View) (sizes []int64) {
	sizes, _ = s.pinnedBy(views)
	room := pinnedTables * s.tableBytes()
	for i, size := range sizes {
		if room -= size; room < 0 {
			return sizes[:i]
		}
	}
	return sizes
}

// MakeRoom prepares for a further view that stays open for long, beside these. If the memtables that it would keep alive leave no room, it
// waits until they are written. Small ones are not worth a write, so a memtable's room is spared for them.
func (s *Store) MakeRoom(views []*View) error {
	sizes, held := s.pinnedBy(views)
	if held < s.tableBytes()/4 {
		return nil
	}
	for _, size := range sizes {
		held += size
	}
	if held <= (pinnedTables-1)*s.tableBytes() {
		return nil
	}
	_, err := s.awaitWritten()
	return err
}

// pinnedBy returns the sizes that Pinned describes for all the views, and the bytes of the store's own memtables.
func (s *Store) pinnedBy(views []*View) (sizes []int64, held int64) {
	counted := map[*memtable]bool{}
	s.mu.Lock()
	for _, t := range s.mu.frozen {
		counted[t] = true
	}
	held = s.mu.bytes + s.mu.active.bytes
	s.mu.Unlock()
	sizes = make([]int64, len(views))
	for i, v := range views {
		for _, t := range v.tables {
			if !counted[t] {
				counted[t] = true
				sizes[i] += t.bytes
			}
		}
	}
	return sizes, held
}

// Written returns the last index that the store has written to its database. The store has released the memtables up to it, so
// only open views keep those in memory.
func (s *Store) Written() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.written
}

// Close releases the View. Call it once.
func (v *View) Close() error {
	defer v.closed()
	err := errors.Join(v.snap.Close(), v.engine.release())
	if v.merge != nil && (v.sought.Load() || len(v.tables) > mergeUnreadAbove) {
		v.merge()
	}
	return err
}

// Index returns the applied index of the state.
func (v *View) Index() uint64 { return v.at.index }

// Chain returns the hash chain at Index.
func (v *View) Chain() crdt.Hash { return v.at.chain }

// Get returns a copy of the small value under a MetaKey or a PeerEntryKey, nil and false if there is none.
func (v *View) Get(key []byte) (value []byte, ok bool, err error) {
	if !isMeta(key) {
		return nil, false, fmt.Errorf("%w: %x is not a metadata key", ErrKey, key)
	}
	for _, t := range v.tables {
		if value, ok, known := t.meta.search(key); known {
			return value, ok, nil
		}
	}
	value, err = getCopy(v.snap, key)
	return value, value != nil, err
}

// Scan calls each with the small values whose keys are in [from, to), in the order of the keys, until it returns false.
// Both bounds are of one kind, MetaKey or PeerEntryKey. The arguments are valid during the call, and must not be changed.
func (v *View) Scan(from, to []byte, each func(key, value []byte) bool) (err error) {
	if !isMeta(from) || bytes.Compare(to, []byte{from[0] + 1}) > 0 {
		return fmt.Errorf("internal error: %w: %x..%x is not a range of metadata keys", ErrKey, from, to)
	}
	tables := slices.Clone(v.tables)
	slices.Reverse(tables)
	over := sumOfMeta(tables, from, to)
	it, err := newIterator(v.snap, from, to)
	if err != nil {
		return fmt.Errorf("scan the state store's metadata: %w", err)
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	if err := over.scanOver(it, each); err != nil {
		return fmt.Errorf("scan the state store's metadata: %w", err)
	}
	return nil
}

// Slot returns the encoded cell of a slot, false if there is none. The cell must not be changed.
func (v *View) Slot(c Copy, s crdt.Slot) (cell []byte, ok bool, err error) {
	if c.prefix != "" {
		s.Key = append([]byte(c.prefix), s.Key...)
	}
	if c.filter != nil && c.filter.Hides(s) {
		return nil, false, nil
	}
	v.sought.Store(true)
	c = c.Stored()
	tail := appendTail(nil, s)
	defer func() { v.reads.add(Reads{1, int64(len(cell))}) }()
	var sum layerSum
	for _, t := range v.tables {
		o, ok, err := t.slot(c, s.Time, tail)
		if err != nil {
			return nil, false, err
		}
		if ok {
			sum.push(o)
		}
		if sum.whole || t.hides(c, s.Time) {
			return sum.result()
		}
	}
	value, err := v.seeks.get(v.snap, AppendDataKey(nil, c, s))
	if err != nil {
		return nil, false, err
	}
	if value != nil {
		o, err := decodeOperand(value)
		if err != nil {
			return nil, false, err
		}
		sum.push(o)
	}
	cell, ok, err = sum.result()
	if err != nil || !sum.parted() {
		return cell, ok, err
	}
	parts := partReader{snap: v.snap, copy: c}
	cell, err = crdt.JoinParts(cell, parts.of(s.Time, tail))
	return cell, true, errors.Join(err, parts.close())
}

// layerSum merges what the layers of a View hold of one slot, newest first.
type layerSum struct {
	parts []operand
	whole bool // a part has replaced the older ones
	sum   crdt.Sum
}

func (s *layerSum) push(o operand) {
	if s.whole {
		return
	}
	s.whole = o.replaces
	if !o.deletes() {
		s.parts = append(s.parts, o)
	}
}

// parted reports whether the slot's sets have more members in parts. The database's operand comes last.
func (s *layerSum) parted() bool { return len(s.parts) > 0 && s.parts[len(s.parts)-1].parted }

// result returns the encoded sum, valid until the next reset.
func (s *layerSum) result() (cell []byte, ok bool, err error) {
	switch len(s.parts) {
	case 0:
		return nil, false, nil
	case 1:
		return s.parts[0].cell, true, nil
	}
	for i, newer := range s.parts[:len(s.parts)-1] {
		if older := s.parts[i+1]; newer.lo <= older.hi {
			return nil, false, fmt.Errorf("%w: two partial aggregates of one state entry cover the overlapping Raft index ranges %d..%d and %d..%d; a replica with this damage must be rebuilt with `watershed shard rebuild`", ErrCorrupt,
				older.lo, older.hi, newer.lo, newer.hi)
		}
	}
	s.sum.Reset(s.parts[0].cell)
	for _, o := range s.parts[1:] {
		if err := s.sum.Add(o.cell); err != nil {
			return nil, false, fmt.Errorf("%w: %w", ErrCorrupt, err)
		}
	}
	return s.sum.Encoded(), true, nil
}

func (s *layerSum) reset() { s.parts, s.whole = s.parts[:0], false }
