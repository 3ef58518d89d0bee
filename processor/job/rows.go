package job

import (
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
)

// rowMembers are the members that a row has besides its values.
var rowMembers = []string{"window_start", "window_end", "key", "revision", "complete", "retracted"}

// valueNames returns the names of a row's values: the aggregates, then the derived values, or those of them that it shows.
func (j *draft) valueNames() []string {
	if j.selects != nil {
		return lists.Map(j.selects.Gives, func(c plan.RowColumn) string { return c.Name })
	}
	aggregates := lists.Map(j.windows.Aggregates, func(a plan.Aggregate) string { return a.Name })
	derived := lists.Map(j.windows.Derived, func(d plan.Derived) string { return d.Name })
	return plan.Shown(j.windows.Show, append(aggregates, derived...))
}
