package service

import (
	"slices"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
)

// withUniqueRows adds job.UniqueRows to the pins of a new generation that aggregates other jobs' appended rows.
func (s jobService) withUniqueRows(pins []job.Pinned, j *plan.Plan) []job.Pinned {
	if !s.o.Coordinator.WantsUniqueRows(j, s.before...) {
		return pins
	}
	return append(slices.Clip(pins), job.UniqueRows())
}
