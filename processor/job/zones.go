package job

import (
	"fmt"
	"time"

	"github.com/watershed-db/watershed/keyspace"
)

// zoneWarnings tells of each stage whose local windows end within the windows that it reads. A row can't be split between two of them.
func (j *Job) zoneWarnings() []string {
	var warnings []string
	var inner keyspace.Window // of the latest stage that aggregates
	for _, s := range j.Stages() {
		if s.selects != nil || s.inherits {
			continue
		}
		if inner.Size > 0 && inner.Kind == keyspace.Tumbling && s.Window.Zone != nil && endsWithin(s.Window, inner) {
			warnings = append(warnings, fmt.Sprintf("the windows in %s end within those of the stage before, so some events count in a "+
				"neighbouring window: give that stage windows that end with them, such as of 15 minutes", s.Window.Zone))
		}
		inner = s.Window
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
