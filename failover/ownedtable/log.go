package ownedtable

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/failover/election"
)

// ErrState says that what is stored contradicts itself, or what is asked of it. That means a bug or corruption.
var ErrState = errors.New("internal error: the shard's stored table data is inconsistent, because of a bug or corruption (keep the node's data directory, and report a bug)")

// Getter reads stored values by key, nil for none. The key is valid during the call. What it returns is not changed, and need not last
// beyond the command.
type Getter interface {
	Get(key []byte) ([]byte, error)
}

// Writes receives a command's changes. All clears apply before all sets. It takes ownership of all but the key of a Set.
type Writes interface {
	Clear(from, to []byte) // removes the keys in [from, to)
	Set(key, value []byte) // nil removes the key
}

// Log is one region's copy of a shard's owned log and of its effects, while one command is applied. Its methods keep their
// first error, and do nothing after it; Close returns it, or writes all changes at once. The Record of the same shard
// changes alongside it: the caller does what election.Result says, in order: Cut, then Take or Install, then Drop.
type Log struct {
	rows    Getter
	err     error
	own     map[string][]byte // keys this command has set; nil if removed
	cleared []string          // prefixes cleared before what own holds
	key     []byte            // of the Get or Set in progress

	local, wasLocal local
	head            Head

	before []change // of the entry being taken
	doubt  byte     // flagDoubt where entries that are cut off may stand
}

// change is a key's previous value in the state.
type change struct {
	key   string
	value []byte // nil for nothing
}

// spareMaps holds emptied maps for Log.own, since growing a new one is much of what a small command costs.
var spareMaps = sync.Pool{New: func() any { return map[string][]byte{} }}

// maxSpare bounds the keys that a spare map has held. A larger one is slow to empty.
const maxSpare = 512

// Open begins a command.
func Open(rows Getter) *Log {
	l := &Log{rows: rows, own: spareMaps.Get().(map[string][]byte), key: make([]byte, 0, 64)}
	local, err := decodeLocal(l.get(string(keyLocal)))
	l.fail(err)
	l.local, l.wasLocal = local, local
	l.reload()
	return l
}

// reload reads the head of the state in force.
func (l *Log) reload() {
	h, err := decodeHead(l.get(l.state(string(keyHead))))
	l.fail(err)
	l.head = h
}

// fail keeps the first error, which Close returns. It ignores nil.
func (l *Log) fail(err error) { l.err = cmp.Or(l.err, err) }

func (l *Log) failCorrupt(format string, args ...any) {
	l.fail(fmt.Errorf("%w: %s", ErrState, fmt.Sprintf(format, args...)))
}

// Close ends the command.
func (l *Log) Close(w Writes) error {
	if l.local != l.wasLocal {
		l.set(string(keyLocal), l.local.encode())
	}
	if l.err != nil {
		return l.err
	}
	for _, prefix := range l.cleared {
		w.Clear([]byte(prefix), successor(prefix))
	}
	keys := slices.AppendSeq(make([]string, 0, len(l.own)), maps.Keys(l.own))
	slices.Sort(keys)
	for _, k := range keys {
		l.key = append(l.key[:0], k...)
		w.Set(l.key, l.own[k])
	}
	if len(keys) <= maxSpare {
		clear(l.own)
		spareMaps.Put(l.own)
	}
	l.own = nil
	return nil
}

// state returns the full key of a key of the state in force.
func (l *Log) state(key string) string { return copyKey(l.local.copy) + key }

// get returns a value as this command left it so far.
func (l *Log) get(key string) []byte {
	if v, ok := l.own[key]; ok {
		return v
	}
	if l.err != nil || slices.ContainsFunc(l.cleared, func(p string) bool { return strings.HasPrefix(key, p) }) {
		return nil
	}
	l.key = append(l.key[:0], key...)
	v, err := l.rows.Get(l.key)
	if err != nil {
		l.fail(fmt.Errorf("read a row of an owned table from the state store: %w", err))
	}
	return v
}

func (l *Log) set(key string, value []byte) { l.own[key] = value }

// clear removes all keys that begin with a prefix.
func (l *Log) clear(prefix string) {
	maps.DeleteFunc(l.own, func(k string, _ []byte) bool { return strings.HasPrefix(k, prefix) })
	l.cleared = append(l.cleared, prefix)
}

// change sets a key of the state and notes what it was.
func (l *Log) change(key string, value []byte) {
	full := l.state(key)
	l.replace(full, l.get(full), value)
}

// replace is change for a caller that has read the old value, by the full key.
func (l *Log) replace(full string, old, value []byte) {
	key := full[copySize:]
	if old == nil && value == nil {
		return
	}
	l.before = append(l.before, change{key, old})
	l.head.count(key, old, -1)
	l.head.count(key, value, 1)
	l.set(full, value)
}

// local describes a copy of the log. It is specific to the region, and not part of any digest.
type local struct {
	copy, next uint32 // the state in force, and the highest copy begun
	last       election.Position
	dropped    election.Position // nothing is kept of entries up to it
	bytes      uint64            // of the payload of all entries ever appended
	gone       uint64            // of those up to dropped
	turns      uint64            // control entries taken
	ids        uint64            // given to ledger entries, from 1
	kept       uint64            // ledger entries
	unsettled  uint64            // the entries among them that no operator has settled
	staged     staged
}

// founded is the position of the entry that every deployment begins with: see election.Found.
const founded = 1

func (l local) encode() []byte {
	b := wire.AppendNumbers(append(make([]byte, 0, 48), Version), uint64(l.copy), uint64(l.next), uint64(l.last), uint64(l.dropped), l.bytes, l.gone,
		l.turns, l.ids, l.kept, l.unsettled)
	return l.staged.append(b)
}

func decodeLocal(b []byte) (local, error) {
	if len(b) == 0 {
		return local{copy: 1, next: 1, last: founded, dropped: founded}, nil
	}
	d := open(b)
	l := local{copy: d.Uint32(), next: d.Uint32(), last: d.position(), dropped: d.position(),
		bytes: d.Uvarint(), gone: d.Uvarint(), turns: d.Uvarint(), ids: d.Uvarint(), kept: d.Uvarint(), unsettled: d.Uvarint()}
	l.staged.read(d)
	if d.Err == nil && (l.dropped > l.last || l.gone > l.bytes || l.unsettled > l.kept || l.kept > l.ids || l.copy > l.next || l.copy == 0) {
		d.Fail("entries %d to %d", l.dropped, l.last)
	}
	if err := d.Done(); err != nil {
		return local{}, fmt.Errorf("local head: %w", err)
	}
	return l, nil
}

// logged is an entry as it is kept.
type logged struct {
	epoch   election.Epoch
	control bool
	size    uint64 // payload of all entries up to this one
	payload []byte
}

const flagControl = 1

func (e logged) encode() []byte {
	b := append(make([]byte, 0, 24+len(e.payload)), Version, wire.Flag(e.control, flagControl))
	return append(wire.AppendNumbers(b, uint64(e.epoch), e.size), e.payload...)
}

func decodeLogged(b []byte) (logged, error) {
	d := open(b)
	e := logged{control: d.flags(flagControl) != 0, epoch: d.epoch(), size: d.Uvarint()}
	e.payload = d.Rest()
	if d.Err != nil {
		return logged{}, fmt.Errorf("decode an entry of the owned tables' replication log: %w", d.Err)
	}
	return e, nil
}

// entry returns what is kept of an entry.
func (l *Log) entry(p election.Position) logged {
	b := l.get(logKey(p))
	if b == nil {
		l.failCorrupt("entry %d is missing", p)
		return logged{}
	}
	e, err := decodeLogged(b)
	l.fail(err)
	return e
}

// undoRecord is what an entry changed.
type undoRecord struct {
	applied bool // a client's operation that was applied
	changes []change
}

func (i undoRecord) encode() []byte {
	size := 8
	for _, c := range i.changes {
		size += 6 + len(c.key) + len(c.value)
	}
	b := wire.AppendNumbers(append(make([]byte, 0, size), Version, wire.Flag(i.applied, flagApplied)), uint64(len(i.changes)))
	for _, c := range i.changes {
		if b = wire.AppendBool(wire.AppendBytes(b, c.key), c.value != nil); c.value != nil {
			b = wire.AppendBytes(b, c.value)
		}
	}
	return b
}

const flagApplied = 1

// maxImage bounds the values that one entry changes: of a sweep, those that it names, and results.
const maxImage = 1 << 20

func decodeUndoRecord(b []byte) (undoRecord, error) {
	if b == nil {
		return undoRecord{}, nil
	}
	d := open(b)
	i := undoRecord{applied: d.flags(flagApplied) != 0}
	for n := d.Count(maxImage); n > 0 && d.Err == nil; n-- {
		c := change{key: d.Text(maxState)}
		if d.flags(1) != 0 {
			c.value = d.Take(d.Count(1 << 30))
		}
		if d.Err == nil && c.key == "" {
			d.Fail("no key")
		}
		i.changes = append(i.changes, c)
	}
	if err := d.Done(); err != nil {
		return undoRecord{}, fmt.Errorf("before-images: %w", err)
	}
	return i, nil
}

func (l *Log) undoRecord(p election.Position) undoRecord {
	i, err := decodeUndoRecord(l.get(beforeKey(p)))
	l.fail(err)
	return i
}
