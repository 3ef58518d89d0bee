package keyspace

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
)

// Iter iterates over the slots of one copy, ordered by time, user key and class. It starts before the first slot, is not
// safe for concurrent use, and must be closed before its View.
type Iter struct {
	cursors  []*memtableCursor // newest first; those that have no slot left are done
	front    []*memtableCursor // those of them that are at the lowest time; nil if that is to be found again
	spare    []*memtableCursor // the memory of front
	view     *View
	db       dbCursor
	parts    partReader
	sum      layerSum
	slot     crdt.Slot
	tail     []byte
	sought   []byte // tail of the slot that was looked for last
	cell     []byte
	err      error
	moved    bool     // the cursors stand past slot
	to       int64    // the last time
	end      []byte   // the least tail of that time that is left out; nil for none
	prefix   string   // see Copy.Under
	filter   Filter   // see Copy.Without
	unwanted struct { // see Omit
		time     int64
		from, to []byte // tails; empty for none
	}
	read Reads
}

// Iter returns an iterator over the slots of a copy whose times are in [from, to].
func (v *View) Iter(c Copy, from, to int64) (*Iter, error) {
	v.sought.Store(true)
	under, filter := c.prefix, c.filter
	c = c.Stored()
	it := &Iter{view: v, parts: partReader{snap: v.snap, copy: c, reads: v.reads}, to: to, prefix: under, filter: filter}
	low, hidden := from, from > to
	for _, t := range v.tables {
		if hidden {
			break
		}
		ct := t.copies[c]
		if ct != nil {
			it.cursors = append(it.cursors, newMemtableCursor(ct, low, to))
		}
		_, hidden = t.dropped[c.Generation]
		if ct != nil && ct.isCut && ct.cut >= low {
			if ct.cut >= to {
				hidden = true
			} else {
				low = ct.cut + 1
			}
		}
	}
	if hidden {
		return it, nil
	}
	prefix := appendCopy(nil, c)
	lower := appendTime(bytes.Clone(prefix), low)
	iter, err := newIterator(v.snap, lower, copyEnd(c, to))
	if err != nil {
		return nil, fmt.Errorf("read the state entries of %s: %w", c, err)
	}
	it.db = dbCursor{iter: iter, seeks: v.seeks, prefix: prefix, lower: lower}
	return it, nil
}

// EndAfter leaves out the slots of the last time that follow all whose keys begin with a key. The next move must be the first, or a seek.
// The database steps over each slot that is newer than the view, so without an end a seek may cost as much as all of those.
func (it *Iter) EndAfter(key []byte) {
	if len(key) == 0 || key[0] == partsTag {
		return
	}
	it.end = successor(append([]byte(it.prefix), key...))
	if db := &it.db; db.iter != nil {
		db.iter.SetBounds(db.lower, append(appendTime(bytes.Clone(db.prefix), it.to), it.end...))
	}
}

// Next moves to the next slot. It returns false at the end and after an error.
func (it *Iter) Next() bool { return it.Step() && (it.Live() || it.gather()) }

// Step is Next that may also stop at a slot which is not Live. A caller that wants few slots can then seek past the deleted ones.
func (it *Iter) Step() bool {
	if !it.moved {
		it.moved = true
		for _, c := range it.cursors {
			c.first()
		}
		it.db.first()
	}
	return it.sumLeast()
}

// Live reports whether the current slot is neither deleted nor hidden.
func (it *Iter) Live() bool {
	return len(it.sum.parts) > 0 && (it.filter == nil || !it.filter.Hides(slotOfTail(it.slot.Time, it.tail)))
}

// SeekGE moves to the first slot at or after s, forwards or backwards. It returns false if there is none and after an
// error.
func (it *Iter) SeekGE(s crdt.Slot) bool {
	it.SkipTo(s)
	return it.gather()
}

// SkipTo makes the next call of Next move to the first slot at or after s.
func (it *Iter) SkipTo(s crdt.Slot) {
	it.moved = true
	it.sought = appendTail(append(it.sought[:0], it.prefix...), s)
	it.seek(s.Time, it.sought)
}

func (it *Iter) seek(time int64, tail []byte) {
	for _, c := range it.cursors {
		c.seek(time, tail)
	}
	it.front = nil
	it.db.seek(time, tail)
}

// Omit leaves out the slots of a time from one key up to before another, in place of those of an earlier call. The first of them makes the
// iterator seek, even if it is deleted. So a caller need not pass all deleted slots to learn that it wants no more.
func (it *Iter) Omit(time int64, from, to []byte) {
	u := &it.unwanted
	u.time = time
	u.from = appendTail(append(u.from[:0], it.prefix...), crdt.Slot{Key: from})
	u.to = appendTail(append(u.to[:0], it.prefix...), crdt.Slot{Key: to})
}

// omits reports whether Omit has named the slot of a time whose tail is it.tail.
func (it *Iter) omits(time int64) bool {
	u := &it.unwanted
	return len(u.to) > 0 && time == u.time && bytes.Compare(it.tail, u.from) >= 0 && bytes.Compare(it.tail, u.to) < 0
}

// gather moves to the lowest slot that any layer is at and that is Live.
func (it *Iter) gather() bool {
	for it.sumLeast() {
		if it.Live() {
			return true
		}
	}
	return false
}

// sumLeast sums the lowest slot that any layer is at, and takes it from those layers.
func (it *Iter) sumLeast() bool {
	it.slot, it.cell = crdt.Slot{}, nil
	it.db.passTaken()
	if it.failed() {
		return false
	}
	time, ok := it.leastUnder()
	if ok && it.omits(time) {
		it.seek(time, it.unwanted.to)
		return it.sumLeast()
	}
	if !ok || it.end != nil && time == it.to && bytes.Compare(it.tail, it.end) >= 0 {
		return false
	}
	it.sum.reset()
	for _, c := range it.front {
		if c.time() == time && bytes.Equal(c.tail(), it.tail) {
			it.sum.push(c.operand())
			if !c.next() {
				it.front = nil
			}
		}
	}
	if it.db.ok && it.db.time == time && bytes.Equal(it.db.tail, it.tail) {
		it.sum.push(it.db.take())
		it.err = it.db.err
		if it.err != nil {
			return false
		}
	}
	it.slot = slotOfTail(time, it.tail[len(it.prefix):])
	it.cell, _, it.err = it.sum.result()
	it.read.Bytes += int64(len(it.tail) + len(it.cell))
	return it.err == nil
}

// failed counts a step, and reports whether the view or any layer has an error.
func (it *Iter) failed() bool {
	it.read.Entries++
	it.err = cmp.Or(it.err, it.db.err, it.view.step())
	return it.err != nil
}

// findFront chooses the cursors that the next steps compare. Where times keep ascending, few memtables have each one.
func (it *Iter) findFront() {
	front := it.spare[:0]
	for _, c := range it.cursors {
		it.err = cmp.Or(it.err, c.err)
		switch {
		case !c.valid():
		case len(front) == 0 || c.time() == front[0].time():
			front = append(front, c)
		case c.time() < front[0].time():
			front = append(front[:0], c)
		}
	}
	it.front, it.spare = front, front
}

// least puts the tail of the lowest slot that any layer is at into it.tail, and returns its time.
func (it *Iter) least() (time int64, ok bool) {
	if it.front == nil {
		it.findFront()
	}
	time, tail, ok := it.db.time, it.db.tail, it.db.ok
	for _, c := range it.front {
		if !ok || c.time() < time || c.time() == time && bytes.Compare(c.tail(), tail) < 0 {
			time, tail, ok = c.time(), c.tail(), true
		}
	}
	if !ok || it.err != nil {
		return 0, false
	}
	it.tail = append(it.tail[:0], tail...)
	return time, true
}

// Slot returns the current slot. Its Key is valid until the next move.
func (it *Iter) Slot() crdt.Slot { return it.slot }

// Cell returns the slot's encoded cell, valid until the next move. Each call puts a cell with parts together. If that fails it returns
// nil, and Err has the reason.
func (it *Iter) Cell() []byte {
	cell, parts := it.CellInParts()
	if parts != nil {
		cell, it.err = crdt.JoinParts(cell, parts)
	}
	return cell
}

// CellInParts returns what adds up to Cell. The parts are nil unless the slot has large sets, and can be read until Close.
func (it *Iter) CellInParts() ([]byte, crdt.Parts) {
	if it.cell == nil || !it.sum.parted() {
		return it.cell, nil
	}
	return it.cell, it.parts.of(it.slot.Time, it.tail)
}

// Changed returns the applied index of the last command that wrote to the slot.
func (it *Iter) Changed() uint64 { return it.sum.parts[0].hi }

// Err returns what stopped the iterator, nil at the end.
func (it *Iter) Err() error { return it.err }

// Close releases the iterator and returns Err.
func (it *Iter) Close() error {
	it.view.reads.add(it.read)
	it.read = Reads{}
	if it.db.iter == nil {
		return it.err
	}
	err := errors.Join(it.err, it.parts.close(), it.db.iter.Close())
	it.db = dbCursor{}
	return err
}

// memtableCursor walks over a frozen memtable's slots of one copy.
type memtableCursor struct {
	times []int64
	of    []*timeTable
	at    int // into times
	run   run // of[at], merged
	i     int // into run
	err   error
}

func newMemtableCursor(ct *copyTable, from, to int64) *memtableCursor {
	times, tables := ct.inOrder()
	first, _ := slices.BinarySearch(times, from)
	count, found := slices.BinarySearch(times[first:], to)
	if found {
		count++
	}
	return &memtableCursor{times: times[first:][:count], of: tables[first:][:count], at: count}
}

func (c *memtableCursor) valid() bool      { return c.at < len(c.times) }
func (c *memtableCursor) time() int64      { return c.times[c.at] }
func (c *memtableCursor) tail() []byte     { return c.run.tail(c.i) }
func (c *memtableCursor) operand() operand { return c.run.operand(c.i) }

func (c *memtableCursor) first() { c.enter(0) }

// enter moves to the first slot of times[at].
func (c *memtableCursor) enter(at int) {
	c.at, c.i = at, 0
	if c.valid() {
		c.of[at].noteRead()
		c.run, c.err = c.of[at].merged()
		if c.err != nil {
			c.at = len(c.times)
		}
	}
}

// next moves on, and reports whether the time is still the same.
func (c *memtableCursor) next() bool {
	c.i++
	if c.i < len(c.run.summands) {
		return true
	}
	c.enter(c.at + 1)
	return false
}

func (c *memtableCursor) seek(time int64, tail []byte) {
	at, found := slices.BinarySearch(c.times, time)
	c.enter(at)
	if !found || !c.valid() {
		return
	}
	c.i = c.run.search(tail)
	if c.i == len(c.run.summands) {
		c.enter(at + 1)
	}
}

// dbCursor walks over the database's slots of one copy. Without an iter it is empty.
type dbCursor struct {
	iter   iterator
	seeks  *seekSampler
	prefix []byte
	lower  []byte // the iterator's bound
	seeked []byte
	value  []byte // of the slot taken last

	ok    bool
	taken bool // the iterator is still at the slot taken last
	time  int64
	tail  []byte // of the iterator's key
	err   error
}

func (c *dbCursor) first() {
	if c.iter != nil {
		c.readKey(c.iter.First())
	}
}

func (c *dbCursor) seek(time int64, tail []byte) {
	if c.iter != nil {
		c.seeked = append(appendTime(append(c.seeked[:0], c.prefix...), time), tail...)
		c.readKey(c.seeks.seek(c.iter, c.seeked))
	}
}

// readKey reads the key that the iterator has moved to.
func (c *dbCursor) readKey(ok bool) {
	c.ok, c.taken = false, false
	if !ok {
		c.err = errors.Join(c.err, c.iter.Error())
		return
	}
	rest := c.iter.Key()[len(c.prefix):]
	if len(rest) < timeSize+classSize {
		c.err = fmt.Errorf("%w: a key of %d bytes is too short for a state entry; a replica with this damage must be rebuilt with `watershed shard rebuild`", ErrCorrupt, len(c.iter.Key()))
		return
	}
	c.time, c.tail = readTime(rest), rest[timeSize:]
	c.ok = !isPartTail(c.tail)
	if !c.ok && c.time < crdt.MaxTime { // this time has only parts left
		c.seek(c.time+1, nil)
	}
}

// take returns the slot's operand. The operand is valid until the next take.
func (c *dbCursor) take() (o operand) {
	value, err := c.iter.ValueAndErr()
	if err == nil {
		c.value = append(c.value[:0], value...)
		o, err = decodeOperand(c.value)
	}
	if err != nil {
		c.err, c.ok = err, false
		return o
	}
	c.taken = true
	return o
}

// passTaken moves past a slot that was taken. That waits until the next slot is wanted: a step merges that slot's operands, and the
// database seeks from where it stands only if its last move was a seek too.
func (c *dbCursor) passTaken() {
	if c.taken {
		c.readKey(c.iter.Next())
	}
}
