package job

import (
	"cmp"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
)

// splitWindows lists the stages whose local windows end within the windows that they read. A row can't be split between two of them.
// It is no mistake of the file, since such jobs may be running.
func (j *draft) splitWindows() (errs strict.ErrorList) {
	passed := make([]keyspace.Window, len(j.Stages())) // by stage: of the latest on the way to it that aggregates
	for _, s := range j.Stages() {
		var inner keyspace.Window
		for _, e := range s.Edges {
			inner = cmp.Or(inner, passed[e.From])
		}
		passed[s.Number] = inner
		if s.selects != nil || s.Inherits {
			continue
		}
		if inner.Size > 0 && inner.Kind == keyspace.Tumbling && s.Window.Zone != nil && endsWithin(s.Window, inner) {
			errs = append(errs, strict.Error{Line: s.windowAt.line, Column: s.windowAt.column,
				What: fmt.Sprintf("the windows in %s end within the windows of %s that they read, so some events would count in a neighbouring window",
					s.Window.Zone, strict.FormatDuration(inner.Size)),
				Expected: "earlier windows that end with them, such as of 15 minutes"})
		}
		passed[s.Number] = s.Window
	}
	return errs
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
