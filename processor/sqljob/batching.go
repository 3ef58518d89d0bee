package sqljob

// batchOption is window.every for a view whose author can't tell whether it has a global window, as in a script.
const batchOption = "batch_interval"

// writeTrigger says when the sinks get the rows of a global window, unless the view does.
func (s *script) writeTrigger(last *stage) {
	if s.sinks == nil || hasOption(last.options, "window", "every") || hasOption(last.options, "window", "count") {
		return
	}
	switch interval := optionAt(s.view.Options, batchOption); {
	case interval != nil && globalStages(s.stages)[last] && !s.wantsFinalRows():
		last.node.member(globalWindow(interval)).add(text(interval, "every", interval.Text))
	case len(s.stages) == 1 && last.grouped && last.windows == nil && !hasOption(last.options, "window"):
		// The job file has this default only where there are stages or a select.
		last.node.member(globalWindow(last)).add(text(s.view, "every", "change"))
	}
}
