package job

import (
	"cmp"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/keyspace"
)

// zoneWarnings tells of each stage whose local windows end within the windows that it reads. A row can't be split between two of them.
func (j *Job) zoneWarnings() []string {
	var warnings []string
	passed := make([]keyspace.Window, len(j.Stages())) // by stage: of the latest on the way to it that aggregates
	for _, s := range j.Stages() {
		var inner keyspace.Window
		for _, e := range s.wiring.Edges {
			inner = cmp.Or(inner, passed[e.From])
		}
		passed[s.number] = inner
		if s.selects != nil || s.inherits {
			continue
		}
		if inner.Size > 0 && inner.Kind == keyspace.Tumbling && s.Window.Zone != nil && endsWithin(s.Window, inner) {
			warnings = append(warnings, fmt.Sprintf("the windows in %s end within those of the stage before, so some events count in a "+
				"neighbouring window: give that stage windows that end with them, such as of 15 minutes", s.Window.Zone))
		}
		passed[s.number] = s.Window
	}
	return warnings
}

// endsWithin reports whether an outer window ends where no inner one does. It tries each month of a fixed year, to meet summer time.
func endsWithin(outer, inner keyspace.Window) bool {
	for month := time.January; month <= time.December; month++ {
		end := outer.NextEnd(time.Date(2025, month, 15, 0, 0, 0, 0, time.UTC).UnixMilli())
		if inner.NextEnd(end-1) != end {
			return true
		}
	}
	return false
}
