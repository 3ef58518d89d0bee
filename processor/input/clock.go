package input

import (
	"github.com/watershed-db/watershed/internal/zone"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/times"
)

// NewClock returns the clock for times that are declared so.
func NewClock(t plan.Time) (*times.Clock, error) {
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
