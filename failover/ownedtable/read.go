package ownedtable

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/lists"
)

// Rows reads stored values at one moment.
type Rows interface {
	Getter
	// Scan calls each with the values whose keys are in [from, to), in the order of the keys, until it returns false. What
	// each is given is valid during the call.
	Scan(from, to []byte, each func(key, value []byte) bool) error
}

// Reader reads a copy of the log and its state at one moment. It changes nothing; any number of goroutines may use it if
// its Rows allow it.
type Reader struct {
	rows  Rows
	local local
	held  Head
}

// Read begins to read.
func Read(rows Rows) (*Reader, error) {
	r := &Reader{rows: rows}
	b, err := rows.Get([]byte{keyLocal})
	if err != nil {
		return nil, fmt.Errorf("read the owned tables' metadata from the state store: %w", err)
	}
	r.local, err = decodeLocal(b)
	if err != nil {
		return nil, err
	}
	if b, err = r.get(string(keyHead)); err == nil {
		r.held, err = decodeHead(b)
	}
	return r, err
}

// get reads a key of the state in force.
func (r *Reader) get(key string) ([]byte, error) {
	b, err := r.rows.Get([]byte(copyKey(r.local.copy) + key))
	if err != nil {
		return nil, fmt.Errorf("read owned table data from the state store: %w", err)
	}
	return b, nil
}

// Prefix returns what the stored keys of a table's rows begin with.
func (r *Reader) Prefix(t TableID) []byte { return []byte(copyKey(r.local.copy) + rowKey(t, nil)) }

// Held is the position up to which the state in force goes: what tables of `region` durability show.
func (r *Reader) Held() election.Position { return r.local.last }

// Begins is the position after which the log is kept.
func (r *Reader) Begins() election.Position { return r.local.dropped }

// Staged reports whether the open copy holds the complete state announced for an entry id, so that Log.Install may switch to it.
func (r *Reader) Staged(entryID election.EntryID) bool { return r.local.staged.ready(entryID) }

// Sizes is what a copy of the log keeps.
type Sizes struct {
	Waiting   uint64 // bytes of payload above a confirmed position
	Kept      uint64 // total bytes of payload kept
	Entries   uint64 // entries that are kept
	Conflicts uint64 // ledger entries that nobody has settled
	Ledger    uint64 // ledger entries in all
}

// Sizes returns what is kept, given the position up to which the log is confirmed.
func (r *Reader) Sizes(confirmed election.Position) (Sizes, error) {
	l := r.local
	s := Sizes{Kept: l.bytes - l.gone, Entries: uint64(l.last - l.dropped), Conflicts: l.unsettled, Ledger: l.kept}
	switch {
	case confirmed >= l.last:
	case confirmed <= l.dropped:
		s.Waiting = s.Kept
	default:
		e, err := r.entry(confirmed)
		if err != nil {
			return Sizes{}, err
		}
		s.Waiting = l.bytes - e.size
	}
	return s, nil
}

func (r *Reader) entry(p election.Position) (logged, error) {
	b, err := r.rows.Get([]byte(logKey(p)))
	if err != nil {
		return logged{}, fmt.Errorf("read entry %d: %w", p, err)
	}
	if b == nil {
		return logged{}, fmt.Errorf("%w: replication log entry %d is missing", ErrState, p)
	}
	return decodeLogged(b)
}

func (r *Reader) undoRecord(p election.Position) (undoRecord, error) {
	b, err := r.rows.Get([]byte(beforeKey(p)))
	if err != nil {
		return undoRecord{}, fmt.Errorf("read the undo record of replication log entry %d: %w", p, err)
	}
	return decodeUndoRecord(b)
}

// Payloads returns the payload of the entries from one position on, up to another or until they have so many bytes, but at
// least one; nil for control entries. Nil with no error says that the log is not kept so far back.
func (r *Reader) Payloads(from, to election.Position, size int) ([][]byte, error) {
	if from <= r.local.dropped || to > r.local.last {
		return nil, nil
	}
	var list [][]byte
	for p := from; p <= to; p++ {
		e, err := r.entry(p)
		if err != nil {
			return nil, err
		}
		if size -= len(e.payload); size < 0 && len(list) > 0 {
			break
		}
		if e.control {
			e.payload = nil
		}
		list = append(list, bytes.Clone(e.payload))
	}
	return list, nil
}

// HeadAt returns the head of the state at a position, from the log's base to Held.
func (r *Reader) HeadAt(at election.Position) (Head, error) {
	if at < r.local.dropped || at > r.local.last {
		return Head{}, fmt.Errorf("%w: log position %d is outside the retained range %d to %d", ErrState, at, r.local.dropped, r.local.last)
	}
	for p := at + 1; p <= r.local.last; p++ {
		i, err := r.undoRecord(p)
		if err != nil {
			return Head{}, err
		}
		if n := len(i.changes); n > 0 && i.changes[n-1].key == string(keyHead) {
			return decodeHead(i.changes[n-1].value)
		}
	}
	return r.held, nil
}

// View is the state at a position: Held for tables of `region` durability, the confirmed one for those of `quorum`.
type View struct {
	r    *Reader
	at   election.Position
	head Head
}

// At returns the state at a position. Above Held it returns the held state, and below the log's start the earliest known
// one.
func (r *Reader) At(at election.Position) (*View, error) {
	at = min(max(at, r.local.dropped), r.local.last)
	h, err := r.HeadAt(at)
	if err != nil {
		return nil, err
	}
	return &View{r, at, h}, nil
}

// Head returns the state's totals.
func (v *View) Head() Head { return v.head }

// Get returns a row, false if there is none or it has expired.
func (v *View) Get(t TableID, key []byte) (Row, bool, error) {
	k := rowKey(t, key)
	b, err := v.r.get(k)
	if err != nil || b == nil {
		return Row{}, false, err
	}
	return v.resolve(k, b)
}

// resolve goes back from a stored row to what it was at the view's position.
func (v *View) resolve(key string, b []byte) (Row, bool, error) {
	for b != nil {
		row, err := decodeRow(b)
		if err != nil {
			return Row{}, false, err
		}
		p := row.Version.Position
		if p <= v.at {
			row.Value = bytes.Clone(row.Value)
			return row, row.live(v.head.Time), nil
		}
		i, err := v.r.undoRecord(p)
		if err != nil {
			return Row{}, false, err
		}
		c, found := lists.Find(i.changes, func(c change) bool { return c.key == key })
		if !found {
			return Row{}, false, fmt.Errorf("%w: the undo record of log entry %d has no previous value for key %q", ErrState, p, key)
		}
		b = c.value
	}
	return Row{}, false, nil
}

// Scan calls each with the rows of a table whose keys are at or above a key, in the order of the keys, until it returns
// false. It goes through at most limit stored rows and returns the key to continue from; nil at the end of the table.
func (v *View) Scan(t TableID, from []byte, limit int, each func(key []byte, r Row) bool) (next []byte, err error) {
	prefix := copyKey(v.r.local.copy)
	first := prefix + rowKey(t, from)
	var failed error
	err = v.r.rows.Scan([]byte(first), successor(prefix+rowKey(t, nil)), func(key, value []byte) bool {
		k := string(key[copySize:])
		user := []byte(k[1+len(t):])
		if limit == 0 {
			next = user
			return false
		}
		limit--
		row, live, e := v.resolve(k, bytes.Clone(value))
		if e != nil {
			failed = e
			return false
		}
		if live && !each(user, row) {
			next = append(user, 0) // the least key behind it
			return false
		}
		return true
	})
	if err != nil || failed != nil {
		return nil, fmt.Errorf("scan table: %w", cmp.Or(failed, err))
	}
	return next, nil
}

// ResultOf returns the result of a client's operation in the held state, and whether it is known.
func (r *Reader) ResultOf(id ID) (Result, bool, error) {
	b, err := r.get(resultKey(id))
	if err != nil || b == nil {
		return Result{}, false, err
	}
	res, err := DecodeResult(b)
	res.Again = true
	return res, err == nil, err
}

// Turns lists the last control entries taken, the oldest first, with the head of the state at each.
func (r *Reader) Turns() ([]Turn, error) {
	n := r.local.turns
	var list []Turn
	for i := n - min(n, keptTurns); i < n; i++ {
		b, err := r.rows.Get([]byte{keyTurn, byte(i % keptTurns)})
		if err != nil {
			return nil, fmt.Errorf("read turn: %w", err)
		}
		d := open(b)
		t := Turn{EntryID: d.entryID()}
		head := d.Bytes(1 << 8)
		if err := d.Done(); err != nil {
			return nil, fmt.Errorf("turn: %w", err)
		}
		t.Head, err = decodeHead(head)
		if err != nil {
			return nil, err
		}
		list = append(list, t)
	}
	return list, nil
}

// Conflicts lists at most limit ledger entries after a number, and returns the number to continue after, or 0 at the end.
func (r *Reader) Conflicts(behind uint64, limit int) (list []Conflict, next uint64, err error) {
	var bad error
	from := []byte(ledgerKey(behind + 1))
	err = r.rows.Scan(from, successor(string(keyLedger)), func(key, value []byte) bool {
		if len(list) == limit {
			next = binary.BigEndian.Uint64(key[1:]) - 1
			return false
		}
		var x Conflict
		if x, bad = openConflict(bytes.Clone(value)); bad != nil {
			return false
		}
		list = append(list, x)
		return true
	})
	if e := cmp.Or(bad, err); e != nil {
		return nil, 0, fmt.Errorf("read ledger: %w", e)
	}
	return list, next, nil
}

// Conflict returns the ledger entry of an entry id, false if there is none.
func (r *Reader) Conflict(entryID election.EntryID) (Conflict, bool, error) {
	b, err := r.rows.Get([]byte(entryIDKey(entryID)))
	if err != nil || b == nil {
		return Conflict{}, false, err
	}
	n, _ := binary.Uvarint(b)
	if b, err = r.rows.Get([]byte(ledgerKey(n))); err != nil {
		return Conflict{}, false, fmt.Errorf("read ledger: %w", err)
	}
	x, err := openConflict(bytes.Clone(b))
	return x, err == nil, err
}

func openConflict(b []byte) (Conflict, error) {
	c, err := decodeConflict(b)
	if err != nil {
		return Conflict{}, err
	}
	return c.open()
}
