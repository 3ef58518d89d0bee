package catalog

import (
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
)

// HasFixedEpoch reports whether some pins have plan.FixedEpochPin.
func HasFixedEpoch(pins []job.Pinned) bool { return job.HasPin(pins, plan.FixedEpochPin) }

// SetFixedEpoch returns a copy of some pins, with or without plan.FixedEpochPin.
func SetFixedEpoch(pins []job.Pinned, fixed bool) []job.Pinned {
	return job.WithPin(pins, plan.FixedEpochPin, fixed)
}

// unfixEpochs takes the fixed epoch from all generations of a job if one of them lacks it. They may share a topic, in which a row under
// the fixed epoch could not correct one under an owner's. The catalog must be a clone.
func (r *Catalog) unfixEpochs(l Lineage) {
	fixed := lists.Filter(l.Generations, func(g Generation) bool { return HasFixedEpoch(r.live[g.Name].Pinned) })
	if len(fixed) == len(l.Generations) {
		return
	}
	for _, g := range fixed {
		e := r.live[g.Name]
		e.Pinned = SetFixedEpoch(e.Pinned, false)
		r.live[g.Name] = e
	}
}
