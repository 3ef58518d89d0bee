package migrate

import "go.yaml.in/yaml/v3"

// BeforeRaise is among a job's Pins while the previous format is in force. It is never stored.
const BeforeRaise = "before_raise"

// keepUntilRaise writes out the defaults by which nodes of the previous release judge records: watermarks without a delay, events up to
// an hour ahead of their timestamps, and folds that forget a key after 30 days.
func keepUntilRaise(root *yaml.Node, pins Pins) {
	if pins[BeforeRaise] == 0 {
		return
	}
	writeOut(valueOf(root, "fold"), "forget_after", "30d")
	for _, stage := range stagesOf(root) {
		for _, source := range itemsOf(valueOf(stage, "sources")) {
			if valueOf(source, "topic") != nil {
				writeOut(source, "out_of_orderness", "0s")
				writeOut(source, "max_future", "1h")
			}
		}
	}
}
