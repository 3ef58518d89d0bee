package catalog

import (
	"encoding/binary"
	"math"

	"github.com/watershed-db/watershed/crdt/wire"
)

// Defaults is what a deployment has chosen for the jobs whose files make no choice.
type Defaults struct {
	// Partial, Auto and PartialAfter are as in job.Emit.
	Partial, Auto bool
	PartialAfter  int64
}

// The bits of the first byte.
const partialFlag, autoFlag = 1, 2

// Format returns the first format that can store the Defaults.
func (d Defaults) Format() uint32 {
	if d.Auto {
		return 19
	}
	return 13
}

func (d Defaults) appendTo(b []byte) []byte {
	return binary.AppendUvarint(append(b, wire.Flag(d.Partial, partialFlag)|wire.Flag(d.Auto, autoFlag)), uint64(d.PartialAfter))
}

func (r *Reader) defaults() Defaults {
	flags := r.UvarintTo(partialFlag | autoFlag)
	return Defaults{Partial: flags&partialFlag != 0, Auto: flags&autoFlag != 0, PartialAfter: int64(r.UvarintTo(math.MaxInt64))}
}

// Defaults returns the deployment's choice. It is zero until one is made.
func (r *Catalog) Defaults() Defaults { return r.defaults }

func (r *Catalog) enterDefaults(e Entry) { r.defaults = e.defaults() }

// defaults returns the value of an entry with the op DefaultsSet.
func (e Entry) defaults() Defaults {
	value := Reader{wire.Reader{B: e.File}}
	return value.defaults()
}

// SetDefaults replaces the Defaults.
type SetDefaults struct {
	Epoch    uint64
	Defaults Defaults
}

// AppendBody implements Body.
func (c *SetDefaults) AppendBody(b []byte) []byte {
	return c.Defaults.appendTo(binary.AppendUvarint(b, c.Epoch))
}

// ReadBody implements Body.
func (c *SetDefaults) ReadBody(r *Reader) {
	c.Epoch = r.Uvarint()
	c.Defaults = r.defaults()
}

// Prepare implements Command.
func (c *SetDefaults) Prepare(o Owner) (Command, error) {
	c.Epoch = o.Epoch
	return c, nil
}

// Raise implements Command.
func (c *SetDefaults) Raise(epoch uint64) { c.Epoch = max(c.Epoch, epoch) }

// Entry implements Command.
func (c *SetDefaults) Entry(r *Catalog, _ Deployment) (Entry, error) {
	if r.defaults == c.Defaults {
		return Entry{}, NoChange{}
	}
	e := r.Next(c.Epoch, DefaultsSet)
	e.File = c.Defaults.appendTo(nil)
	return e, nil
}
