package ownedtable

import (
	"encoding/binary"
	"fmt"

	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/failover/election"
)

// MaxReason bounds an operator's reason for discarding a ledger entry, in bytes.
const MaxReason = 1 << 10

// Conflict is an entry of the divergence ledger: a client's write that the surviving history lacks. Each region has its own
// ledger. Other regions that held the same entry and lost it have a Conflict of the same EntryID.
type Conflict struct {
	EntryID election.EntryID // where it stood in the log
	By      election.Epoch   // whose owner has another entry there
	Op      Op
	// Before is the row that the write replaced; none where HadBefore is false.
	Before    Row
	HadBefore bool
	// Doubt says that the operation may have survived. Either the surviving history arrived as a state that no longer shows
	// it, or this region was removed and never saw that history.
	Doubt bool
	// Aside, if not 0, names the copy of a whole state that was replaced and can't be compared write by write. It may hold
	// writes that the surviving state lacks. Op is then empty, and EntryID is where the new state begins.
	Aside   uint32
	Settled bool   // an operator has discarded it
	Reason  string // why
}

const (
	flagBefore  = 1
	flagDoubt   = 2
	flagSettled = 4
	flagAside   = 8
)

// conflict is a Conflict as it is stored.
type conflict struct {
	entryID election.EntryID
	by      election.Epoch
	flags   byte
	aside   uint32
	reason  string
	payload []byte
	before  []byte
}

func (c conflict) encode() []byte {
	b := binary.AppendUvarint(election.AppendEntryID([]byte{Version, c.flags}, c.entryID), uint64(c.by))
	b = wire.AppendBytes(binary.AppendUvarint(b, uint64(c.aside)), c.reason)
	return wire.AppendBytes(wire.AppendBytes(b, c.payload), c.before)
}

func decodeConflict(b []byte) (conflict, error) {
	d := open(b)
	c := conflict{flags: d.flags(flagBefore | flagDoubt | flagSettled | flagAside)}
	c.entryID, c.by, c.aside = d.entryID(), d.epoch(), d.Uint32()
	c.reason, c.payload = d.Text(MaxReason), d.Bytes(MaxEntry)
	c.before = d.Bytes(MaxValue + 64)
	if d.Err == nil && (c.flags&flagAside != 0) != (c.aside != 0) {
		d.Fail("flags %#x with copy %d", c.flags, c.aside)
	}
	if err := d.Done(); err != nil {
		return conflict{}, fmt.Errorf("ledger entry: %w", err)
	}
	return c, nil
}

// open returns the conflict as readers see it.
func (c conflict) open() (Conflict, error) {
	x := Conflict{EntryID: c.entryID, By: c.by, HadBefore: c.flags&flagBefore != 0, Doubt: c.flags&flagDoubt != 0, Aside: c.aside,
		Settled: c.flags&flagSettled != 0, Reason: c.reason}
	var err error
	if c.aside == 0 {
		x.Op, err = DecodeOp(c.payload)
	}
	if err == nil && x.HadBefore {
		x.Before, err = decodeRow(c.before)
	}
	return x, err
}

// enter moves an entry that is cut off to the ledger.
func (l *Log) enter(p election.Position, e logged, i undoRecord, by election.Epoch) {
	op, err := DecodeOp(e.payload)
	if err != nil {
		l.fail(err)
		return
	}
	c := conflict{entryID: election.EntryID{Epoch: e.epoch, Position: p}, by: by, payload: e.payload, flags: l.doubt}
	row := rowKey(op.Table, op.Key)
	for _, x := range i.changes {
		if x.key == row && x.value != nil && !deletedRow(x.value) {
			c.flags, c.before = c.flags|flagBefore, x.value
		}
	}
	l.ledger(c, op.Names())
}

// ledger adds an entry, under the id of its operation if it has one. It replaces an entry of the same id, which did the same.
func (l *Log) ledger(c conflict, id ID) {
	if c.aside == 0 {
		l.removeConflictByID(id)
	}
	l.local.ids++
	l.local.kept++
	l.local.unsettled++
	n := wire.AppendNumbers(nil, l.local.ids)
	l.set(ledgerKey(l.local.ids), c.encode())
	l.set(entryIDKey(c.entryID), n)
	if c.aside == 0 {
		l.set(indexKey(id), n)
	}
}

// find returns the ledger entry that an index names.
func (l *Log) find(index string) (n uint64, c conflict, ok bool) {
	b := l.get(index)
	if b == nil {
		return 0, conflict{}, false
	}
	n, _ = binary.Uvarint(b)
	c, err := decodeConflict(l.get(ledgerKey(n)))
	l.fail(err)
	return n, c, l.err == nil
}

// resolveApplied removes an operation from the ledger because it was applied. An operation whose comparison failed stays in the
// ledger: its client may have been told earlier that it had been applied.
func (l *Log) resolveApplied(id ID) {
	if l.local.kept > 0 {
		l.removeConflictByID(id)
	}
}

func (l *Log) removeConflictByID(id ID) {
	if n, c, ok := l.find(indexKey(id)); ok {
		l.removeConflict(n, c, id)
	}
}

func (l *Log) removeConflict(n uint64, c conflict, id ID) {
	l.local.kept--
	if c.flags&flagSettled == 0 {
		l.local.unsettled--
	}
	l.set(ledgerKey(n), nil)
	l.set(entryIDKey(c.entryID), nil)
	l.set(indexKey(id), nil)
}

// Discard settles a ledger entry at an operator's request: its content is given up, for the given reason. It reports
// whether such an unsettled entry existed. A state that was kept aside is deleted.
func (l *Log) Discard(entryID election.EntryID, reason string) bool {
	n, c, ok := l.find(entryIDKey(entryID))
	if !ok || c.flags&flagSettled != 0 {
		return false
	}
	if c.aside != 0 {
		l.clear(copyKey(c.aside))
	}
	c.flags |= flagSettled
	c.reason = reason[:min(len(reason), MaxReason)]
	l.local.unsettled--
	l.set(ledgerKey(n), c.encode())
	return true
}

// reconcileLedger goes through the ledger after a state was installed, and removes the operations that the state is known to hold.
// It walks back from the last entry to the first one still kept.
func (l *Log) reconcileLedger() {
	left := l.local.kept
	for n := l.local.ids; n > 0 && left > 0; n-- {
		b := l.get(ledgerKey(n))
		if b == nil {
			continue
		}
		left--
		c, err := decodeConflict(b)
		if err != nil {
			l.fail(err)
			return
		}
		if c.aside != 0 {
			continue
		}
		op, err := DecodeOp(c.payload)
		if err != nil {
			l.fail(err)
			return
		}
		switch v, first := l.admit(op.Names()); {
		case first != nil && first.Code == Applied:
			l.removeConflict(n, c, op.Names())
		case first == nil && v != Applied && c.flags&flagDoubt == 0:
			c.flags |= flagDoubt
			l.set(ledgerKey(n), c.encode())
		}
	}
}
