package outbox

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// MaxOutletName bounds the name of an outlet. Job files stay below it.
const MaxOutletName = 2048

// unnamedOutlet is the outlet whose name is neither stored nor sent. Every generation has its
// outbox, as the first of its Set, and its commands stand outside a For. Only this file tells it from the others.
const unnamedOutlet = "kafka"

// EncodedName returns what commands call an outlet: its name, or "" for unnamedOutlet.
func EncodedName(outlet string) string {
	if outlet == unnamedOutlet {
		return ""
	}
	return outlet
}

// DecodeName is the inverse of EncodedName.
func DecodeName(name string) string { return cmp.Or(name, unnamedOutlet) }

// Index returns the place of the outbox with an EncodedName, or -1. It finds an Unused one too, which may have a plan to close.
func (s Set) Index(encoded string) int {
	for i := range s {
		if EncodedName(s[i].Outlet) == encoded {
			return i
		}
	}
	return -1
}

// The first bytes of the names of dirty rows. The generation follows, for a named outlet its hash, then the window end (8 bytes,
// sign bit inverted) and the key. The value is the index of the last change.
const (
	unnamedPrefix = 'd'
	namedPrefix   = 'D'
	marksPrefix   = 'M' // see State.records
)

// prefix returns what the names of a generation's dirty rows begin with; those of all generations if none is given.
func prefix(first byte, id ...byte) []byte { return keyspace.MetaKey([]byte{first}, id) }

// IsDirtyRow reports whether the first byte of a small value's name is that of a dirty row, or of what belongs to marks.
func IsDirtyRow(kind byte) bool {
	return kind == unnamedPrefix || kind == namedPrefix || kind == marksPrefix
}

// hash stands for the outlet in the names of its dirty rows.
func (o *State) hash() [16]byte {
	sum := sha256.Sum256([]byte(o.Outlet))
	return [16]byte(sum[:])
}

// key returns the prefix of the names of the outbox's dirty rows.
func (o *State) key(id crdt.GenerationID) []byte {
	if o.Outlet == unnamedOutlet {
		return prefix(unnamedPrefix, id[:]...)
	}
	hash := o.hash()
	return append(prefix(namedPrefix, id[:]...), hash[:]...)
}

// Prefixes returns what the names of the set's dirty rows begin with.
func (s Set) Prefixes(id crdt.GenerationID) [][]byte {
	list := [][]byte{prefix(unnamedPrefix, id[:]...)}
	if len(s) > 1 {
		list = append(list, prefix(namedPrefix, id[:]...))
	}
	return append(list, prefix(marksPrefix, id[:]...))
}

// LoadDirtyRows loads the stored dirty rows of all generations. scan calls f with each value below a prefix, and the rest of its
// name. of reads a generation from a name, and returns its set.
func LoadDirtyRows(scan func(prefix []byte, f func(name, value *catalog.Reader)), of func(name *catalog.Reader) Set) {
	scan(prefix(unnamedPrefix), func(name, value *catalog.Reader) { of(name)[0].load(name, value) })
	scan(prefix(namedPrefix), func(name, value *catalog.Reader) {
		s, hash := of(name), name.Take16()
		for i := 1; i < len(s); i++ {
			if s[i].hash() == hash {
				s[i].load(name, value)
				return
			}
		}
		name.Fail("of no outlet")
	})
}

// Append appends the set without its dirty rows. It must be the end of its record.
func (s Set) Append(b []byte) []byte {
	unfilled := slices.ContainsFunc(s, func(o State) bool { return o.Unfilled != 0 })
	rescaled := unfilled || slices.ContainsFunc(s, func(o State) bool { return o.Handoff != Handoff{} })
	shared := rescaled || slices.ContainsFunc(s, func(o State) bool { return o.SharedTarget })
	restates := shared || slices.ContainsFunc(s, func(o State) bool { return len(o.Restatements) > 0 })
	delivers := restates || slices.ContainsFunc(s, func(o State) bool { return o.Release.ByRow || o.releasing.ByRow || o.Eager })
	marked := delivers || slices.ContainsFunc(s, func(o State) bool { return o.marks != changeMarks{} })
	repaired := marked || slices.ContainsFunc(s, func(o State) bool { return o.Repairs != Repairs{} })
	corrected := repaired || slices.ContainsFunc(s, func(o State) bool { return o.Corrections != Corrections{} || o.Void || o.Rescan > 0 })
	if b = s[0].Append(b); len(s) == 1 && !corrected {
		return b
	}
	b = wire.AppendList(b, s[1:], func(o State, b []byte) []byte { return o.Append(wire.AppendBytes(b, o.Outlet)) })
	for i := 0; i < len(s) && corrected; i++ {
		b = binary.AppendUvarint(wire.AppendBool(s[i].Corrections.append(b), s[i].Void), s[i].Rescan)
	}
	for i := 0; i < len(s) && repaired; i++ {
		b = s[i].Repairs.append(b)
	}
	for i := 0; i < len(s) && marked; i++ {
		b = s[i].marks.append(b)
	}
	for i := 0; i < len(s) && delivers; i++ {
		b = wire.AppendBool(s[i].releasing.append(s[i].Release.append(b)), s[i].Eager)
	}
	for i := 0; i < len(s) && restates; i++ {
		b = wire.AppendList(b, s[i].Restatements, Restatement.append)
	}
	for i := 0; i < len(s) && shared; i++ {
		b = wire.AppendBool(b, s[i].SharedTarget)
	}
	for i := 0; i < len(s) && rescaled; i++ {
		b = s[i].Handoff.append(b)
	}
	for i := 0; i < len(s) && unfilled; i++ {
		b = binary.AppendUvarint(b, s[i].Unfilled)
	}
	return b
}

// ReadSet decodes what Set.Append wrote, for any job that a shard has taken: each sink and each edge may have an outbox.
func ReadSet(r *catalog.Reader) Set {
	s := NewSet()
	if s[0].Read(r); r.Err != nil || len(r.B) == 0 {
		return s
	}
	s = append(s, wire.List(&r.Reader, len(r.B), func() State {
		o := newFor(r.Text(MaxOutletName), 0)
		o.Read(r)
		return o
	}, nil)...)
	if r.Err == nil && len(r.B) > 0 {
		for i := range s {
			s[i].Corrections, s[i].Void, s[i].Rescan = readCorrections(r), r.Bool(), r.Uvarint()
		}
	}
	if r.Err == nil && len(r.B) > 0 {
		for i := range s {
			s[i].Repairs = readRepairs(r)
		}
	}
	if r.Err == nil && len(r.B) > 0 {
		for i := range s {
			s[i].marks = readChangeMarks(r)
		}
	}
	if r.Err == nil && len(r.B) > 0 {
		for i := range s {
			s[i].Release = readRelease(r)
			s[i].releasing = readRelease(r)
			s[i].Eager = r.Bool()
		}
	}
	if r.Err == nil && len(r.B) > 0 {
		for i := range s {
			s[i].Restatements = wire.List(&r.Reader, maxRestatements, func() Restatement { return readRestatement(r) }, nil)
		}
	}
	if r.Err == nil && len(r.B) > 0 {
		for i := range s {
			s[i].SharedTarget = r.Bool()
		}
	}
	if r.Err == nil && len(r.B) > 0 {
		for i := range s {
			s[i].Handoff = readHandoff(r)
		}
	}
	if r.Err == nil && len(r.B) > 0 {
		for i := range s {
			s[i].Unfilled = r.Uvarint()
		}
	}
	return s
}

// Body is what a shard's log can hold.
type Body interface {
	AppendBody(b []byte) []byte
	ReadBody(r *catalog.Reader)
}

// Command is a Batch, Done, Inherit, Unsent or Repair. To says which outbox it is about.
type Command interface {
	Body
	Of() crdt.GenerationID
}

// To returns what the shard's log holds for a command about the outbox of an outlet.
func To(outlet string, c Command) Body {
	if outlet == unnamedOutlet {
		return c
	}
	return &For{Outlet: outlet, Command: c}
}

// Shared reports whether an entry of a shard's log says what only the outbox of a shared sink has.
func Shared(c Body) bool {
	inherit, ok := bare(c).(*Inherit)
	return ok && inherit.shared()
}

// Staged reports whether an entry of a shard's log is a Done for all dirty rows.
func Staged(c Body) bool {
	done, ok := bare(c).(*Done)
	return ok && done.All
}

// Refills reports whether an entry of a shard's log says that a sink has lost rows.
func Refills(c Body) bool {
	inherit, ok := bare(c).(*Inherit)
	return ok && inherit.Step == InheritLost
}

// Repairing reports whether an entry of a shard's log is a Repair, or a Done that is Written.
func Repairing(c Body) bool {
	done, closes := bare(c).(*Done)
	_, repairs := bare(c).(*Repair)
	return repairs || (closes && done.Written)
}

// ClosesEagerly reports whether an entry of a shard's log is a Done that is Eager.
func ClosesEagerly(c Body) bool {
	done, ok := bare(c).(*Done)
	return ok && done.Eager
}

// bare is the inverse of To.
func bare(c Body) Body {
	if named, ok := c.(*For); ok {
		return named.Command
	}
	return c
}

// For is a Command about the outbox of a named outlet.
type For struct {
	Outlet  string
	Command Command
}

// What a For holds. The numbers are on disk.
const (
	forPlan = iota + 1
	forDone
	forInherit
	forUnsent
	forRepair
)

func (c *For) AppendBody(b []byte) []byte {
	b = wire.AppendBytes(b, c.Outlet)
	switch c.Command.(type) {
	case *Batch:
		b = append(b, forPlan)
	case *Done:
		b = append(b, forDone)
	case *Inherit:
		b = append(b, forInherit)
	case *Unsent:
		b = append(b, forUnsent)
	case *Repair:
		b = append(b, forRepair)
	default:
		return b
	}
	return c.Command.AppendBody(b)
}

func (c *For) ReadBody(r *catalog.Reader) {
	c.Outlet = r.Text(MaxOutletName)
	if c.Outlet == "" {
		r.Fail("an outlet without a name")
	}
	switch kind := r.Byte(); kind {
	case forPlan:
		c.Command = &Batch{}
	case forDone:
		c.Command = &Done{}
	case forInherit:
		c.Command = &Inherit{}
	case forUnsent:
		c.Command = &Unsent{}
	case forRepair:
		c.Command = &Repair{}
	default:
		r.Fail("outbox command of kind %d", kind)
		return
	}
	c.Command.ReadBody(r)
}

// Apply applies a command.
func (s *Step) Apply(c Command) {
	if s.Feeds > 0 {
		s.planFeed(c)
		return
	}
	switch c := c.(type) {
	case *Batch:
		s.OpenBatch(c)
	case *Done:
		s.Done(c)
	case *Inherit:
		s.Inherit(c)
	case *Unsent:
		s.Unsent(c)
	case *Repair:
		s.Repair(c)
	}
}
