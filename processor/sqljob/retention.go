package sqljob

import (
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql"
)

// takeDelivery removes retention = 'delivery' from the view's options. It gives way to any retention or ttl that the plan needs, so the
// view is planned without it. The result puts it into the job file if there is still room.
func (s *script) takeDelivery() (restore func(root *node)) {
	kept := optionAt(s.view.Options, "retention")
	if kept == nil || kept.Text != plan.ForDelivery {
		return func(*node) {}
	}
	s.view, s.delivers = new(*s.view), true
	s.view.Options = lists.Filter(s.view.Options, func(o sql.Option) bool { return o.Value != kept })
	return func(root *node) {
		if !hasOption(s.options, "retention") && !hasOption(s.options, "ttl") {
			root.add(text(kept, "retention", plan.ForDelivery))
		}
	}
}
