package migrate

import "go.yaml.in/yaml/v3"

// watermarks writes out how the sources' watermarks follow their events: without a delay, and up to an hour ahead of the timestamps.
func watermarks(root *yaml.Node, _ Pins) {
	for _, stage := range stagesOf(root) {
		for _, source := range itemsOf(valueOf(stage, "sources")) {
			if valueOf(source, "topic") != nil {
				writeOut(source, "out_of_orderness", "0s")
				writeOut(source, "max_future", "1h")
			}
		}
	}
}
