package ownedtable

import (
	"encoding/binary"
	"fmt"

	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/failover/election"
)

// staged is a state being received, in a second copy.
type staged struct {
	copy    uint32 // 0 for none
	entryID election.EntryID
	digest  Digest
	chunks  uint32
	head    Head // what was staged adds up to; whole when its time is known
	whole   bool
}

func (s staged) append(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(s.copy))
	if s.copy == 0 {
		return b
	}
	b = append(election.AppendEntryID(b, s.entryID), s.digest[:]...)
	b = binary.AppendUvarint(b, uint64(s.chunks))
	return wire.AppendBytes(wire.AppendBool(b, s.whole), s.head.encode())
}

func (s *staged) read(d *reader) {
	s.copy = d.Uint32()
	if s.copy == 0 {
		return
	}
	s.entryID, s.digest, s.chunks, s.whole = d.entryID(), d.Take16(), d.Uint32(), d.Bool()
	b := d.Bytes(1 << 8)
	if b == nil {
		d.Fail("no head")
		return
	}
	var err error
	s.head, err = decodeHead(b)
	if err != nil {
		d.Fail("%v", err)
	}
}

// Stage opens a new copy of the state, to be filled by chunks with what another region held at an entry id; one that was open
// before is dropped. It returns the copy's number.
func (l *Log) Stage(entryID election.EntryID, digest Digest) uint32 {
	l.Unstage(l.local.staged.copy)
	l.local.next++
	l.local.staged = staged{copy: l.local.next, entryID: entryID, digest: digest}
	return l.local.next
}

// Unstage drops the open copy, if it has that number.
func (l *Log) Unstage(number uint32) {
	if number != 0 && l.local.staged.copy == number {
		l.clear(copyKey(number))
		l.local.staged = staged{}
	}
}

// Fill adds a chunk, as Export made it, to the open copy. Chunks are numbered from 0 and each is accepted once, in order.
// It returns false if this one is malformed or not the next.
func (l *Log) Fill(number, chunk uint32, b []byte) bool {
	s := l.local.staged
	if s.copy == 0 || s.copy != number || s.chunks != chunk || s.whole {
		return false
	}
	list, err := decodeChunk(b)
	if err != nil {
		return false
	}
	s.chunks++
	for _, c := range list {
		full := copyKey(s.copy) + c.key
		if c.key[0] == keyHead {
			h, _ := decodeHead(c.value) // decodeChunk has looked
			s.head.Time, s.head.Closed, s.whole = h.Time, h.Closed, true
			continue
		}
		if c.key[0] == keyRow {
			if r, _ := decodeRow(c.value); r.Expires > 0 {
				l.set(copyKey(s.copy)+expiryKey(r.Expires, c.key), expires)
			}
		}
		s.head.count(c.key, c.value, 1)
		l.set(full, c.value)
	}
	if s.whole {
		l.set(copyKey(s.copy)+string(keyHead), s.head.encode())
	}
	l.local.staged = s
	return true
}

// Staged reports whether the open copy holds the complete state announced for an entry id.
func (l *Log) Staged(entryID election.EntryID) bool { return l.local.staged.ready(entryID) }

func (s staged) ready(entryID election.EntryID) bool {
	return s.whole && s.entryID == entryID && s.head.Digest() == s.digest
}

// MayLoseWrites reports whether the state in force may hold a client's write that the staged one lacks. Without tables, and without
// sessions that could have written to one, its rows are those of folds, which the owner makes again.
func (l *Log) MayLoseWrites(tables bool) bool {
	return l.head != Head{} && l.head.sum != l.local.staged.head.sum && (tables || l.head.Sessions > 0)
}

// Timed reports whether an entry of the state in force has brought a time, as every client's write does.
func (l *Log) Timed() bool { return l.head.Time > 0 }

// Install restarts the log after the staged state; see Staged. Call Cut first, for what election.Result.Cut names. aside
// keeps the state that is replaced, for the ledger; by is the epoch whose owner has sent the new one.
func (l *Log) Install(entryID election.EntryID, aside bool, by election.Epoch) {
	if !l.Staged(entryID) {
		l.failCorrupt("no state at %v is staged", entryID)
		return
	}
	if aside {
		l.ledger(conflict{entryID: entryID, by: by, flags: flagAside, aside: l.local.copy}, ID{})
	} else {
		l.clear(copyKey(l.local.copy))
	}
	l.local.copy, l.local.staged = l.local.staged.copy, staged{}
	l.Rebase(entryID.Position)
	l.reload()
	l.reconcileLedger()
}

// Rebase restarts the log at a position and keeps the held state. Earlier entries can no longer be rolled back or sent.
func (l *Log) Rebase(at election.Position) {
	for _, kind := range []byte{keyLog, keyBefore} {
		l.clear(string(kind))
	}
	l.local.last, l.local.dropped, l.local.gone = at, at, l.local.bytes
}

// chunks hold pairs of a key of the state and its value.

func appendPair(b []byte, key string, value []byte) []byte {
	return wire.AppendBytes(wire.AppendBytes(b, key), value)
}

// maxStored bounds a stored value of the state: a row.
const maxStored = MaxValue + 64

// decodeChunk decodes a chunk and validates every value.
func decodeChunk(b []byte) ([]change, error) {
	d := open(b)
	var list []change
	for len(d.B) > 0 && d.Err == nil {
		c := change{key: d.Text(maxState), value: d.Bytes(maxStored)}
		if d.Err != nil {
			break
		}
		d.Check(checkPair(c.key, c.value))
		list = append(list, c)
	}
	if err := d.Done(); err != nil {
		return nil, fmt.Errorf("decode a chunk of an owned table snapshot: %w", err)
	}
	return list, nil
}

func checkPair(key string, value []byte) (err error) {
	size := map[byte]int{keySession: 1 + 16, keyResult: 1 + 24, keyHead: 1}
	switch {
	case key == "" || value == nil:
		return fmt.Errorf("corrupt table snapshot from the shard's owner: entry %q has an empty key or no value; this region does not install the snapshot. If this repeats, report a bug", key)
	case key[0] == keyRow:
		var r Row
		if r, err = decodeRow(value); err == nil && (r.deleted || len(key) < 1+len(TableID{})) {
			err = fmt.Errorf("corrupt table snapshot from the shard's owner: entry %q is a tombstone, or its key is too short; this region does not install the snapshot. If this repeats, report a bug", key)
		}
		return err
	case size[key[0]] != len(key):
		return fmt.Errorf("key %q", key)
	case key[0] == keySession:
		_, _, err = decodeSession(value)
	case key[0] == keyResult:
		_, err = DecodeResult(value)
	default:
		_, err = decodeHead(value)
	}
	return err
}
