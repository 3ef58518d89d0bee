package lifecycle

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// sinkChanges returns the sinks that only one of two plans has, or nil.
func sinkChanges(before, after *plan.Plan) *watershedv1.SinkChanges {
	only := func(p, other *plan.Plan) []string {
		theirs := lists.Map(other.Emit.Sinks, sinkLabel)
		return lists.Filter(lists.Map(p.Emit.Sinks, sinkLabel), func(label string) bool { return !slices.Contains(theirs, label) })
	}
	added, removed := only(after, before), only(before, after)
	if len(added)+len(removed) == 0 {
		return nil
	}
	return &watershedv1.SinkChanges{Added: added, Removed: removed}
}

// sinkChangesSince is sinkChanges for a job's entry, which is zero if the job is new.
func sinkChangesSince(before catalog.Entry, after *plan.Plan) *watershedv1.SinkChanges {
	if len(before.File) == 0 || slices.Equal(before.File, after.File) {
		return nil
	}
	old, err := job.Load(before.Name, before.File, before.Pinned)
	if err != nil { // then it has written to no sink
		return nil
	}
	return sinkChanges(old, after)
}

func sinkLabel(s sinks.Sink) string { return s.Kind() + " " + s.Target() }
