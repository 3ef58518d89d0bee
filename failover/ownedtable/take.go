package ownedtable

import (
	"bytes"

	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/failover/election"
)

// LogEntry is an entry of the owned log. A control entry has no payload.
type LogEntry struct {
	EntryID election.EntryID
	Control bool
	Payload []byte // an Op's bytes
}

// Take appends and applies the next entry.
func (l *Log) Take(e LogEntry) Result {
	if e.EntryID.Position != l.local.last+1 {
		l.failCorrupt("entry %v does not follow %d", e.EntryID, l.local.last)
		return Result{}
	}
	l.local.last++
	l.local.bytes += uint64(len(e.Payload))
	l.set(logKey(e.EntryID.Position), logged{e.EntryID.Epoch, e.Control, l.local.bytes, e.Payload}.encode())
	if e.Control {
		l.turn(e.EntryID)
		return Result{Code: Applied, At: e.EntryID}
	}
	op, err := DecodeOp(e.Payload)
	if err != nil { // written by an owner of another version: every region must skip it alike
		return Result{Code: Malformed, At: e.EntryID}
	}
	old := l.head
	l.before = l.before[:0]
	l.head.Time = max(l.head.Time, op.Time)
	res := l.do(op, e.EntryID)
	if l.head != old {
		b := change{key: string(keyHead)}
		if old != (Head{}) {
			b.value = old.encode()
		}
		l.before = append(l.before, b)
		l.set(l.state(string(keyHead)), l.head.encode())
	}
	if len(l.before) > 0 {
		i := undoRecord{res.Code == Applied && !res.Again && op.Kind != Sweep && op.Kind != Step, l.before}
		l.set(beforeKey(e.EntryID.Position), i.encode())
	}
	return res
}

func (l *Log) do(op Op, at election.EntryID) Result {
	if op.Kind == Step {
		return l.step(op, at)
	}
	if op.Kind == Sweep {
		l.sweep(op, at)
		return Result{Code: Applied, At: at}
	}
	id := op.ID
	if op.Replays.Sequence > 0 {
		if v, r := l.admit(op.Replays); v == Applied || r != nil && r.Code == Applied {
			id = op.Replays // use the original id, so that any retry of it finds the result
		}
	}
	outcome, first := l.admit(id)
	if first != nil {
		first.Again = true
		return *first
	}
	if outcome != Applied {
		return Result{Code: outcome, At: at}
	}
	r := l.write(op, at)
	l.record(id, r)
	if r.Code == Applied {
		l.resolveApplied(op.Names())
	}
	return r
}

// admit reports whether an operation should be applied, or returns its earlier result.
func (l *Log) admit(id ID) (Code, *Result) {
	last, _ := l.session(id.Session)
	closed := id.Session.Born < l.head.Closed
	if id.Sequence > last && id.Sequence+Window > last && !closed { // it has no result, and looking for one would go through the whole database
		return Applied, nil
	}
	if b := l.get(l.state(resultKey(id))); b != nil {
		r, err := DecodeResult(b)
		l.fail(err)
		return 0, &r
	}
	switch {
	case closed:
		return Expired, nil
	case id.Sequence+Window <= last:
		return Forgotten, nil
	}
	return Applied, nil
}

// record keeps the result of an admitted operation for retries, and drops results that nobody can ask for any more.
func (l *Log) record(id ID, r Result) {
	l.replace(l.state(resultKey(id)), nil, r.Append(make([]byte, 0, 24)))
	session := l.state(sessionKey(id.Session))
	old := l.get(session)
	last, _, err := decodeSession(old)
	if l.fail(err); id.Sequence <= last {
		return
	}
	l.replace(session, old, wire.AppendNumbers(append(make([]byte, 0, 8), Version), id.Sequence))
	for s := last - min(last, Window-1); s <= last && s+Window <= id.Sequence; s++ {
		l.change(resultKey(ID{Session: id.Session, Sequence: s}), nil)
	}
}

// session returns the greatest sequence taken of a session.
func (l *Log) session(s Session) (last uint64, known bool) {
	last, known, err := decodeSession(l.get(l.state(sessionKey(s))))
	l.fail(err)
	return last, known
}

func decodeSession(b []byte) (last uint64, known bool, err error) {
	if b == nil {
		return 0, false, nil
	}
	d := open(b)
	last = d.Uvarint()
	return last, true, d.Done()
}

// row returns a row as it is stored.
func (l *Log) row(key string) (r Row, stored bool) {
	return l.rowOf(l.get(l.state(key)))
}

func (l *Log) rowOf(b []byte) (r Row, stored bool) {
	if b == nil {
		return Row{}, false
	}
	r, err := decodeRow(b)
	l.fail(err)
	return r, true
}

// expires is the value of the keys that index rows by expiry.
var expires = []byte{1}

// write is a client's operation.
func (l *Log) write(op Op, at election.EntryID) Result {
	key := rowKey(op.Table, op.Key)
	full := l.state(key)
	was := l.get(full)
	old, stored := l.rowOf(was)
	there := stored && old.live(l.head.Time)
	if !op.Expect.met(old, there) {
		r := Result{Code: CompareFailed, At: at, Stands: there}
		if there {
			r.Version = old.Version
		}
		return r
	}
	if op.Kind == Delete {
		l.remove(key, at)
		return Result{Code: Applied, At: at}
	}
	l.unexpire(key, old)
	row := Row{Version: at, Value: op.Value}
	if op.TTL > 0 {
		row.Expires = l.head.Time + op.TTL
		l.change(expiryKey(row.Expires, key), expires)
	}
	l.replace(full, was, row.encode())
	return Result{Code: Applied, At: at, Stands: true, Version: at}
}

// met reports whether a row is as expected.
func (e Expect) met(r Row, there bool) bool {
	switch e.Kind {
	case Absent:
		return !there
	case AtVersion:
		return there && r.Version == e.Version
	case EqualValue:
		return there && bytes.Equal(r.Value, e.Value)
	}
	return true
}

// unexpire removes a row's expiry entry.
func (l *Log) unexpire(key string, r Row) {
	if r.Expires > 0 {
		l.change(expiryKey(r.Expires, key), nil)
	}
}

// remove removes a row. A tombstone stays in its place while the log reaches back to it.
func (l *Log) remove(key string, at election.EntryID) {
	old, stored := l.row(key)
	if !stored || old.deleted {
		return
	}
	l.unexpire(key, old)
	l.change(key, Row{Version: at, deleted: true}.encode())
}

// sweep removes what the owner found to be over, after checking each item again.
func (l *Log) sweep(op Op, at election.EntryID) {
	l.head.Closed = max(l.head.Closed, op.Closed)
	for _, s := range op.Sessions {
		last, known := l.session(s)
		if !known || s.Born >= l.head.Closed {
			continue
		}
		l.change(sessionKey(s), nil)
		for seq := last; seq > 0 && seq+Window > last; seq-- {
			l.change(resultKey(ID{Session: s, Sequence: seq}), nil)
		}
	}
	for _, x := range op.Expired {
		key := rowKey(x.Table, x.Key)
		if r, stored := l.row(key); stored && !r.live(l.head.Time) {
			l.remove(key, at)
		}
	}
	for _, x := range op.Dropped {
		l.remove(rowKey(x.Table, x.Key), at)
	}
}

// keptTurns is how many of the last control entries the head of the state is known at.
const keptTurns = 64

// Turn is a control entry and the head of the state at it, by which regions compare what they hold.
type Turn struct {
	EntryID election.EntryID
	Head    Head
}

// turn notes the head of the state at a control entry. It is specific to the region, and stays even if the entry is cut
// off.
func (l *Log) turn(at election.EntryID) {
	slot := string([]byte{keyTurn, byte(l.local.turns % keptTurns)})
	l.set(slot, wire.AppendBytes(election.AppendEntryID([]byte{Version}, at), l.head.encode()))
	l.local.turns++
}

// dropStep is how many entries are forgotten with one command at most.
const dropStep = 4096

// Drop forgets entries up to a position that nobody needs any more, with their before-images: at most dropStep of them in one call.
func (l *Log) Drop(base election.Position) {
	end := min(base, l.local.last, l.local.dropped+dropStep)
	for p := l.local.dropped + 1; p <= end && l.err == nil; p++ {
		e := l.entry(p)
		if !isPut(e.payload) { // a put leaves no tombstone
			l.dropTombstones(p)
		}
		l.local.gone = e.size
		l.local.dropped = p
		l.set(logKey(p), nil)
		l.set(beforeKey(p), nil)
	}
}

// dropTombstones deletes the rows that an entry has removed, unless they were written again.
func (l *Log) dropTombstones(p election.Position) {
	for _, c := range l.undoRecord(p).changes {
		if c.key[0] != keyRow {
			continue
		}
		if r, stored := l.row(c.key); stored && r.deleted && r.Version.Position <= p {
			l.set(l.state(c.key), nil)
		}
	}
}

// Cut rolls back the entries from a position on, the last one first, and moves what clients wrote to the ledger. by is the
// epoch whose owner has other entries in their place.
func (l *Log) Cut(from election.Position, by election.Epoch) {
	if from <= l.local.dropped {
		l.failCorrupt("entries from %d on are to be taken back, but nothing is kept up to %d", from, l.local.dropped)
	}
	for p := l.local.last; p >= from && l.err == nil; p-- {
		e, i := l.entry(p), l.undoRecord(p)
		for n := len(i.changes) - 1; n >= 0; n-- {
			l.restore(i.changes[n])
		}
		if i.applied {
			l.enter(p, e, i, by)
		}
		l.local.last = p - 1
		l.local.bytes = e.size - uint64(len(e.payload))
		l.set(logKey(p), nil)
		l.set(beforeKey(p), nil)
	}
	l.reload()
}

// Yield is Cut in a removed region. It never learns the surviving history, which may include some of these entries.
func (l *Log) Yield(from election.Position, by election.Epoch) {
	l.doubt = flagDoubt
	l.Cut(from, by)
	l.doubt = 0
}

// restore sets a key of the state to what it was.
func (l *Log) restore(c change) {
	if c.key[0] == keyRow && deletedRow(c.value) {
		if r, err := decodeRow(c.value); err != nil {
			l.fail(err)
		} else if r.Version.Position <= l.local.dropped {
			c.value = nil
		}
	}
	l.set(l.state(c.key), c.value)
}
