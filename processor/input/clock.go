package input

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/zone"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/times"
)

// Clock reads event times, in the version that the job has pinned.
type Clock interface {
	Parse(v crdt.Value) (int64, error)
}

// NewClock returns the clock for times that are declared so.
func NewClock(t plan.Time) (Clock, error) {
	if t.Reader > 1 {
		z, err := zone.Load(t.Zone)
		if err != nil {
			return nil, err
		}
		c, err := times.NewClock(t.Unit, t.Layout, z)
		if err == nil {
			c.Integers = t.Integers
		}
		return c, err
	}
	f, err := times.Format{}, error(nil)
	switch {
	case t.Unit != "":
		f, err = times.UnitTime(t.Unit)
	case t.Layout != "":
		f, err = times.LayoutTime(t.Layout, "UTC")
	}
	return &f, err
}
