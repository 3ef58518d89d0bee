package ownedtable

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/failover/election"
)

// Bounds of an operation.
const (
	MaxKey    = 16 << 10                  // bytes of a key
	MaxValue  = 1 << 20                   // bytes of a value
	MaxSweep  = 1 << 10                   // sessions, and rows, that one sweep names
	MaxEntry  = 2*MaxValue + MaxKey + 256 // bytes of an operation's encoding: a key, two values, and what names them
	MaxMillis = 1<<48 - 1                 // the latest time, in the year 10889
	MaxTTL    = 1 << 46                   // ms
)

// TableID names a table forever: epoch and position of its catalog entry.
type TableID [16]byte

// Session is a client's session, which numbers its operations on the shard's owned tables from 1.
type Session = table.SessionID

// ID names an operation forever, in all its tries and in every region. See Window.
type ID = table.ID

// Window bounds how far apart the sequences of a session's unanswered operations may be: a client has answers to all up to
// n before it sends n+Window. So it is enough to keep the results of the last Window sequences. A log may lack any number
// of operations that only a lost owner had taken.
const Window = 256

// Kind says what an operation does. The numbers are stored.
type Kind uint8

// The kinds of operations.
const (
	Put    Kind = iota + 1 // the key has the value, if the row is as expected
	Delete                 // the key has none, if the row is as expected
	Sweep                  // by an owner: removes expired rows, and the remains of ended sessions and dropped tables
	Step                   // by an owner: changes many rows of a table, if the row at Key is as expected
)

// String returns the kind in a word.
func (k Kind) String() string {
	if k < Put || k > Step {
		return fmt.Sprintf("kind %d", uint8(k))
	}
	return [...]string{"put", "delete", "sweep", "step"}[k-Put]
}

// ExpectKind says what a write expects of the row that it replaces. The numbers are stored.
type ExpectKind uint8

// The kinds of expectations.
const (
	Anything   ExpectKind = iota
	Absent                // there is no row, or it has expired
	AtVersion             // the row is of exactly this version
	EqualValue            // the row has exactly this value
)

// Expect is what must hold of a row for a write to be applied.
type Expect struct {
	Kind    ExpectKind
	Version election.EntryID
	Value   []byte
}

// RowID names a row of a table.
type RowID struct {
	Table TableID
	Key   []byte
}

// Op is one operation on a shard's owned tables: the payload of an entry. Its effect depends only on itself and on earlier
// entries. Replicas don't validate it. Before appending it, the owner checks who may write what, the sizes of values, and
// how far ahead a session's birth is.
type Op struct {
	Kind Kind
	Time int64 // the owner's, in ms. Rows and sessions expire by the greatest that the log has brought

	ID     ID // Put and Delete
	Table  TableID
	Key    []byte
	Value  []byte // Put
	TTL    int64  // Put: ms until the row expires; 0 for never
	Expect Expect
	// Replays names the ledger's operation that this one repeats; zero for none. If that operation's session is still open,
	// the replay uses its id, so it counts once whoever retries it. Otherwise it uses ID.
	Replays ID

	Closed   int64     // Sweep: sessions born before this accept no more operations
	Sessions []Session // Sweep: closed ones, of which nothing need be kept
	Expired  []RowID   // Sweep: rows, removed if they have expired
	Dropped  []RowID   // Sweep: rows of dropped tables, removed unconditionally

	Sets []Set // Step, which has Table, Key and Expect besides
}

// Names returns the id by which the ledger knows the operation: for a replay, that of the operation it does again.
func (o *Op) Names() ID {
	if o.Replays.Sequence > 0 {
		return o.Replays
	}
	return o.ID
}

// Append appends the operation's bytes.
func (o *Op) Append(b []byte) []byte {
	b = slices.Grow(b, 80+len(o.Key)+len(o.Expect.Value)+len(o.Value))
	b = binary.AppendUvarint(append(b, Version, byte(o.Kind)), uint64(o.Time))
	if o.Kind == Step {
		return o.appendStep(b)
	}
	if o.Kind == Sweep {
		b = wire.AppendList(wire.AppendNumbers(b, o.Closed), o.Sessions, func(s Session, b []byte) []byte { return appendSession(b, s) })
		return appendRowIDs(appendRowIDs(b, o.Expired), o.Dropped)
	}
	b = appendID(appendID(b, o.ID), o.Replays)
	b = append(wire.AppendBytes(append(b, o.Table[:]...), o.Key), byte(o.Expect.Kind))
	switch o.Expect.Kind {
	case AtVersion:
		b = election.AppendEntryID(b, o.Expect.Version)
	case EqualValue:
		b = wire.AppendBytes(b, o.Expect.Value)
	}
	if o.Kind == Put {
		b = wire.AppendBytes(binary.AppendUvarint(b, uint64(o.TTL)), o.Value)
	}
	return b
}

// isPut reports whether an encoded operation is a Put.
func isPut(b []byte) bool { return len(b) > 1 && b[0] == Version && Kind(b[1]) == Put }

// DecodeOp decodes an operation, which aliases the bytes. It fails with election.ErrEncoding, or election.ErrVersion.
func DecodeOp(b []byte) (Op, error) {
	r := open(b)
	o := Op{Kind: Kind(r.Byte()), Time: r.millis()}
	switch o.Kind {
	case Put, Delete:
		r.write(&o)
	case Step:
		r.step(&o)
	case Sweep:
		o.Closed = r.millis()
		o.Sessions = wire.List(&r.Reader, MaxSweep, r.session, nil)
		o.Expired, o.Dropped = r.rowIDs(), r.rowIDs()
	default:
		r.Fail("operation of %v", o.Kind)
	}
	if err := r.Done(); err != nil {
		return Op{}, fmt.Errorf("owned operation: %w", err)
	}
	return o, nil
}

func (r *reader) write(o *Op) {
	o.ID, o.Replays = r.id(), r.id()
	if r.Err == nil && (o.ID.Sequence == 0 || o.Replays.Sequence == 0 && o.Replays != (ID{})) {
		r.Fail("sequence 0")
	}
	o.Table, o.Key = r.Take16(), r.optional(MaxKey)
	o.Expect.Kind = ExpectKind(r.Byte())
	switch o.Expect.Kind {
	case Anything, Absent:
	case AtVersion:
		o.Expect.Version = r.entryID()
	case EqualValue:
		o.Expect.Value = r.optional(MaxValue)
	default:
		r.Fail("expectation %d", o.Expect.Kind)
	}
	if o.Kind == Put {
		o.TTL, o.Value = int64(r.UvarintTo(MaxTTL)), r.optional(MaxValue)
	}
}

func appendSession(b []byte, s Session) []byte {
	return binary.BigEndian.AppendUint64(binary.AppendUvarint(b, uint64(s.Born)), s.Nonce)
}

func appendID(b []byte, i ID) []byte {
	return binary.AppendUvarint(appendSession(b, i.Session), i.Sequence)
}

func (r *reader) id() ID { return ID{Session: r.session(), Sequence: r.UvarintTo(1<<63 - 1)} }

func appendRowIDs(b []byte, list []RowID) []byte {
	return wire.AppendList(b, list, func(x RowID, b []byte) []byte { return wire.AppendBytes(append(b, x.Table[:]...), x.Key) })
}

func (r *reader) rowIDs() []RowID {
	return wire.List(&r.Reader, MaxSweep, func() RowID { return RowID{r.Take16(), r.optional(MaxKey)} }, nil)
}

// Code is what became of an operation. The numbers are stored.
type Code uint8

// The codes.
const (
	Applied       Code = iota + 1
	CompareFailed      // the row was not as expected: nothing changed
	Forgotten          // the sequence lies Window or more behind its session's last: whether it was applied isn't known
	Expired            // the session has ended, and the operation was not seen while it lived, or is forgotten
	Malformed          // no operation that this build knows
)

// String returns the code in a word or two.
func (v Code) String() string {
	if v < Applied || v > Malformed {
		return fmt.Sprintf("code %d", uint8(v))
	}
	return [...]string{"applied", "compare failed", "forgotten", "expired", "malformed"}[v-Applied]
}

// Result is an operation's result. It is the same in every region and for every retry, except Again.
type Result struct {
	Code Code
	At   election.EntryID // the entry that decided it: of a retry, the first one's
	// Stands reports whether the key has a row afterwards, and Version is that row's version: At if the write was applied,
	// or the conflicting row's if the comparison failed. After a delete it is false.
	Stands  bool
	Version election.EntryID
	Again   bool // a retry: decided before, by another entry
}

const (
	flagStands = 1
	flagAgain  = 2
)

// Append appends the result's bytes.
func (r Result) Append(b []byte) []byte {
	f := wire.Flag(r.Stands, flagStands) | wire.Flag(r.Again, flagAgain)
	b = election.AppendEntryID(append(b, Version, byte(r.Code), f), r.At)
	if r.Stands {
		b = election.AppendEntryID(b, r.Version)
	}
	return b
}

// DecodeResult decodes a result.
func DecodeResult(b []byte) (Result, error) {
	d := open(b)
	r := Result{Code: Code(d.Byte())}
	f := d.flags(flagStands | flagAgain)
	r.Stands, r.Again, r.At = f&flagStands != 0, f&flagAgain != 0, d.entryID()
	if r.Stands {
		r.Version = d.entryID()
	}
	if d.Err == nil && (r.Code < Applied || r.Code > Malformed) {
		d.Fail("%v", r.Code)
	}
	if err := d.Done(); err != nil {
		return Result{}, fmt.Errorf("result: %w", err)
	}
	return r, nil
}
