package table

import (
	"fmt"
)

// Type is the type of a table. Its number is stored and never changes its meaning.
type Type uint8

// The types of tables that all regions write.
const (
	TypeCounter  Type = 1 // grows only
	TypeUpDown   Type = 2
	TypeRegister Type = 3 // the last writer wins
	TypeSet      Type = 4 // a remove removes what it has observed
	TypeLWWSet   Type = 5 // per element the last writer wins
)

var typeNames = [...]string{TypeCounter: "counter", TypeUpDown: "updown", TypeRegister: "register", TypeSet: "set",
	TypeLWWSet: "lww-set"}

// ParseType returns the type that a table's file calls name, and whether there is one.
func ParseType(name string) (Type, bool) {
	for t := TypeCounter; int(t) < len(typeNames); t++ {
		if typeNames[t] == name {
			return t, true
		}
	}
	return 0, false
}

// String returns the type's name in a table's file.
func (t Type) String() string {
	if t >= TypeCounter && int(t) < len(typeNames) {
		return typeNames[t]
	}
	return fmt.Sprintf("type(%d)", uint8(t))
}

// stamped reports whether operations on values of t have stamps.
func (t Type) stamped() bool { return t == TypeRegister || t == TypeLWWSet }

func (t Type) takes(k Kind) bool {
	switch t {
	case TypeCounter, TypeUpDown:
		return k == Increment
	case TypeRegister:
		return k == Assign || k == Clear
	case TypeSet, TypeLWWSet:
		return k == Insert || k == Remove
	}
	return false
}

// kinds returns the names of the operations that t takes.
func (t Type) kinds() []string {
	var names []string
	for k := Increment; k <= Remove; k++ {
		if t.takes(k) {
			names = append(names, k.String())
		}
	}
	return names
}

// Value is the state of one key in one copy of a shard: a function of the operations that it holds, of the floor below
// which it holds them all, and of what it has folded. Joining copies joins those sets of operations, and so is
//
//	idempotent:  join(a, a) = a
//	commutative: join(a, b) = join(b, a)
//	associative: join(join(a, b), c) = join(a, join(b, c))
//
// Values that hold the same operations and were folded by equal Sessions have equal encodings. A Value is not safe for
// concurrent use.
type Value interface {
	// Apply applies an operation that has passed Op.Validate, like joining a copy that holds only that operation. It counts
	// once, however often and in whatever order it arrives. Apply reports whether the value changed. The value may retain
	// o's Data.
	Apply(o *Op) bool
	// Join merges another copy of the same key, and reports whether the value changed. other is not modified, and neither
	// value modifies what they share afterwards. It panics if other has another Go type.
	Join(other Value) bool
	// Fold drops what is kept only for operations that can no longer arrive: single operations go into a prefix of their
	// session, sessions into the value's base, removals out of it. s are the Sessions of the same copy. The visible value
	// does not change.
	Fold(s *Sessions)
	// Empty reports whether the value equals New with the given floor, that of the copy's Sessions. It need not be stored
	// then.
	Empty(floor int64) bool
	// Append appends the value's encoding.
	Append(b []byte) []byte
}

// New returns an empty value of type t, for a copy whose Sessions have the given floor: operations below it have left nothing. It panics
// if t is not a valid type.
func New(t Type, floor int64) Value {
	switch t {
	case TypeCounter, TypeUpDown:
		return &Counter{floor: floor}
	case TypeRegister:
		return &Register{floor: floor}
	case TypeSet:
		return &Set{seen: ids{floor: floor}}
	case TypeLWWSet:
		return &LWWSet{floor: floor}
	}
	panic(fmt.Sprintf("table: a value of %s", t))
}

// The first byte of every encoding is the version, the second one of these. A counter that only grows is stored like any
// other.
const (
	version byte = 1

	kindCounter   byte = 1
	kindRegister  byte = 2
	kindSet       byte = 3
	kindLWWSet    byte = 4
	kindOp        byte = 5
	kindSessions  byte = 6
	kindTips      byte = 7
	kindDrawnTips byte = 8 // of format 2
)

// TypeOf returns the type of an encoded value, and whether it is known. Every counter is TypeUpDown, even one that only
// grows.
func TypeOf(b []byte) (Type, bool) {
	if len(b) < 2 || b[0] != version {
		return 0, false
	}
	switch b[1] {
	case kindCounter:
		return TypeUpDown, true
	case kindRegister:
		return TypeRegister, true
	case kindSet:
		return TypeSet, true
	case kindLWWSet:
		return TypeLWWSet, true
	}
	return 0, false
}

// Decode decodes one whole value of type t, which does not alias b. It fails with crdt.ErrEncoding, also if b holds a value
// of another type. It accepts only the one encoding that Append would write. It panics if t is not a valid type.
func Decode(t Type, b []byte) (Value, error) {
	r := open(b)
	var v Value
	switch t {
	case TypeCounter, TypeUpDown:
		v = r.counter()
	case TypeRegister:
		v = r.register()
	case TypeSet:
		v = r.set()
	case TypeLWWSet:
		v = r.lwwSet()
	default:
		panic(fmt.Sprintf("table: a value of %s", t))
	}
	if err := r.Done(); err != nil {
		return nil, fmt.Errorf("%s: %w", t, err)
	}
	return v, nil
}
