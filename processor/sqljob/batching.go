package sqljob

// batchOption is window.every for a view whose author can't tell whether it has a global window, as in a script.
const batchOption = "batch_interval"

// sendInBatches follows batchOption if the job's sinks would get each change of a global window.
func (s *script) sendInBatches(root *node) {
	interval := optionAt(s.view.Options, batchOption)
	global := globalStages(s.stages)[s.stages[len(s.stages)-1]]
	if interval == nil || !global || s.sinks == nil || s.wantsFinalRows() {
		return
	}
	if root.part("window") == nil {
		root.add(globalWindow(interval))
	}
	if w := root.part("window"); w.part("global") != nil && w.part("every") == nil && w.part("count") == nil {
		w.add(text(interval, "every", interval.Text))
	}
}
