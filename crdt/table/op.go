package table

import (
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/watershed-db/watershed/crdt/wire"
)

// Bounds of an operation, in bytes and in number.
const (
	MaxValue    = 1 << 20  // of a register, in bytes
	MaxElement  = 16 << 10 // of a set, in bytes
	MaxObserved = 4096     // ids
)

// Kind says what an operation does. Its number is stored and never changes its meaning.
type Kind uint8

// The kinds of operations.
const (
	Increment Kind = 1 // counters: adds Amount
	Assign    Kind = 2 // register: holds Data, unless it has a later stamp
	Clear     Kind = 3 // register: holds nothing, unless it has a later stamp
	Insert    Kind = 4 // sets: Data is in
	Remove    Kind = 5 // sets: removes Data; for a Set, only the inserts in Observed
)

var kindNames = map[Kind]string{Increment: "increment", Assign: "assign", Clear: "clear", Insert: "insert", Remove: "remove"}

// String returns the kind's name for messages.
func (k Kind) String() string {
	if name, ok := kindNames[k]; ok {
		return name
	}
	return fmt.Sprintf("kind(%d)", uint8(k))
}

// Op is one operation on one value. It carries everything its effect depends on, and must be identical in every try.
type Op struct {
	ID     ID
	Kind   Kind
	Amount int64  // Increment
	Time   Time   // registers and LWW-sets: the time of the stamp, given once by the session's Clock
	Data   []byte // Assign: the value; Insert, Remove: the element
	// Observed are the inserts of the element that the client has read, ascending: Remove deletes them and Insert replaces
	// them. Only sets without stamps use it.
	Observed []ID
}

// Stamp returns the operation's stamp.
func (o *Op) Stamp() Stamp { return Stamp{o.Time, o.ID} }

// Validate fails with ErrOperation if o does not suit type t, and with ErrAhead if its stamp or an observed id is too far
// ahead of now (in ms). A region validates its clients' operations; peers have validated theirs.
func (o *Op) Validate(t Type, now, maxAhead int64) error {
	bad := func(format string, args ...any) error {
		return fmt.Errorf("%w: %s", ErrOperation, fmt.Sprintf(format, args...))
	}
	switch {
	case !o.ID.valid():
		return bad("no operation is named %s", o.ID)
	case !t.takes(o.Kind):
		return bad("a %s takes no %s, only %s", t, o.Kind, strings.Join(t.kinds(), " and "))
	case t == TypeCounter && o.Amount < 0:
		return bad("a counter only grows, not by %d; type %s goes both ways", o.Amount, TypeUpDown)
	case len(o.Data) > o.maxData():
		return bad("%d bytes, %d are allowed", len(o.Data), o.maxData())
	case t.stamped() != (o.Time != 0):
		return bad("time %s in a %s", o.Time, t)
	case t.stamped() && o.Time.Millis() < o.ID.Session.Born:
		return bad("stamp %s from before its session %s", o.Time, o.ID.Session)
	case o.Kind != Increment && o.Amount != 0, t != TypeSet && len(o.Observed) > 0:
		return bad("an amount or something observed in %s of a %s", o.Kind, t)
	case len(o.Observed) > MaxObserved:
		return bad("%d ids observed, %d are allowed", len(o.Observed), MaxObserved)
	}
	for i, id := range o.Observed {
		if !id.valid() || i > 0 && o.Observed[i-1].Compare(id) >= 0 || id == o.ID {
			return bad("observed %s out of order", id)
		}
		if err := checkAhead(id.Session.Born, now, maxAhead); err != nil {
			return fmt.Errorf("observed %s: %w", id, err)
		}
	}
	if err := checkAhead(o.Time.Millis(), now, maxAhead); err != nil {
		return fmt.Errorf("stamp %s: %w", o.Time, err)
	}
	return nil
}

func (o *Op) maxData() int {
	switch o.Kind {
	case Assign:
		return MaxValue
	case Insert, Remove:
		return MaxElement
	}
	return 0
}

// Append appends o's encoding.
func (o *Op) Append(b []byte) []byte {
	b = appendID(append(b, version, kindOp, byte(o.Kind)), o.ID)
	if o.Kind == Increment {
		return binary.AppendVarint(b, o.Amount)
	}
	b = binary.AppendUvarint(b, uint64(o.Time))
	if o.Kind == Clear {
		return b
	}
	b = append(binary.AppendUvarint(b, uint64(len(o.Data))), o.Data...)
	if o.Kind == Assign {
		return b
	}
	return appendIDs(b, o.Observed)
}

// DecodeOp decodes one whole operation, whose Data aliases b. It fails with crdt.ErrEncoding. It checks form and sizes;
// Validate checks the rest.
func DecodeOp(b []byte) (Op, error) {
	r := open(b)
	r.head(version, kindOp)
	o := Op{Kind: Kind(r.Byte())}
	o.ID = r.id()
	switch o.Kind {
	case Increment:
		o.Amount = r.Varint()
	case Assign, Insert, Remove, Clear:
		o.Time = Time(r.Uvarint())
	default:
		r.Fail("operation of %s", o.Kind)
	}
	if limit := o.maxData(); limit > 0 {
		o.Data = r.Bytes(limit)
	}
	if o.Kind == Insert || o.Kind == Remove {
		o.Observed = r.idList(MaxObserved)
	}
	if err := r.Done(); err != nil {
		return Op{}, fmt.Errorf("operation: %w", err)
	}
	return o, nil
}

// appendIDs appends a number of ids and the ids, which are ascending.
func appendIDs(b []byte, list []ID) []byte {
	return wire.AppendList(b, list, func(id ID, b []byte) []byte { return appendID(b, id) })
}

func (r *reader) idList(limit int) []ID { return wire.List(&r.Reader, limit, r.id, ID.Compare) }
