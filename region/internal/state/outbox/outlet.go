package outbox

import (
	"crypto/sha256"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// Bounds of what is stored and sent of a generation's outlets. Job files stay below both.
const (
	MaxOutlets    = 64
	MaxOutletName = 2048
)

// NewFor returns the outbox of an outlet other than Kafka, which the command at index adds to a generation. Its plans count on from
// that index, so they lie above all plans of an earlier outlet of the same name, whose cursor the sink may still have.
func NewFor(outlet string, index uint64) State {
	o := New()
	o.Outlet, o.Last = outlet, index
	return o
}

// nameOfOutlet is to the dirty rows of a named outlet what nameOf is to Kafka's. The outlet's Hash stands behind the generation.
const nameOfOutlet = 'D'

// OutletKey returns what the names of the dirty rows of a generation's named outlets begin with; of all for none.
func OutletKey(id ...byte) []byte { return keyspace.MetaKey([]byte{nameOfOutlet}, id) }

// Hash stands for the outlet in the names of its dirty rows.
func (o *State) Hash() [16]byte {
	sum := sha256.Sum256([]byte(o.Outlet))
	return [16]byte(sum[:])
}

// Key returns the prefix of the names of the outbox's dirty rows.
func (o *State) Key(id crdt.GenerationID) []byte {
	if o.Outlet == "" {
		return Key(id[:]...)
	}
	hash := o.Hash()
	return append(OutletKey(id[:]...), hash[:]...)
}

// AppendList appends the outboxes of named outlets, without their dirty rows.
func AppendList(b []byte, list []State) []byte {
	return wire.AppendList(b, list, func(o State, b []byte) []byte { return o.Append(wire.AppendBytes(b, o.Outlet)) })
}

// ReadList decodes what AppendList wrote.
func ReadList(r *registry.Reader) []State {
	return wire.List(&r.Reader, MaxOutlets, func() State {
		o := NewFor(r.Text(MaxOutletName), 0)
		o.Read(r)
		return o
	}, nil)
}

// Command is a Plan, Done, Inherit or Unsent. By itself it is about the outbox of the Kafka outlet.
type Command interface {
	AppendBody(b []byte) []byte
	ReadBody(r *registry.Reader)
	Of() crdt.GenerationID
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
)

func (c *For) AppendBody(b []byte) []byte {
	b = wire.AppendBytes(b, c.Outlet)
	switch c.Command.(type) {
	case *Plan:
		b = append(b, forPlan)
	case *Done:
		b = append(b, forDone)
	case *Inherit:
		b = append(b, forInherit)
	case *Unsent:
		b = append(b, forUnsent)
	default:
		return b
	}
	return c.Command.AppendBody(b)
}

func (c *For) ReadBody(r *registry.Reader) {
	c.Outlet = r.Text(MaxOutletName)
	if c.Outlet == "" {
		r.Fail("an outlet without a name")
	}
	switch kind := r.Byte(); kind {
	case forPlan:
		c.Command = &Plan{}
	case forDone:
		c.Command = &Done{}
	case forInherit:
		c.Command = &Inherit{}
	case forUnsent:
		c.Command = &Unsent{}
	default:
		r.Fail("outbox command of kind %d", kind)
		return
	}
	c.Command.ReadBody(r)
}

// Apply applies a command.
func (s *Step) Apply(c Command) {
	switch c := c.(type) {
	case *Plan:
		s.Plan(c)
	case *Done:
		s.Done(c)
	case *Inherit:
		s.Inherit(c)
	case *Unsent:
		s.Unsent(c)
	}
}
