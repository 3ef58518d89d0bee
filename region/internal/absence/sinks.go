package absence

import (
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/plan"
)

// Stoppable returns the sinks that get no new rows while a source can't be read, unless the job goes on without it.
func Stoppable(j *plan.Plan) []sinks.Sink {
	return lists.Filter(j.Emit.Sinks, func(s sinks.Sink) bool { return needsWatermark(j, j.DeliveryOf(sinks.OutletOf(s))) })
}

func needsWatermark(j *plan.Plan, d plan.Delivery) bool {
	switch {
	case !Timed(j), j.SendsAhead(), d.Early, d.SkipsAbsent:
		return false
	case d.ByRow:
		return d.Holds
	}
	return true
}

// Stops reports whether a source that can't be read stops any of a job's sinks, or its queries if it has no sink.
func Stops(j *plan.Plan) bool {
	return len(Stoppable(j)) > 0 || (len(j.Emit.Sinks) == 0 && Timed(j))
}

// Names lists sinks for a message.
func Names(list []sinks.Sink) string {
	return strings.Join(lists.Map(list, func(s sinks.Sink) string { return s.Kind() + ":" + s.Target() }), ", ")
}
