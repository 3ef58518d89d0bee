package migrate

import "go.yaml.in/yaml/v3"

// watermarks writes out how the sources' watermarks follow their events: without a delay, and up to an hour ahead of the timestamps.
func watermarks(root *yaml.Node, _ Pins) {
	stages := []*yaml.Node{root}
	if named := valueOf(root, "stages"); named != nil {
		for i := 1; i < len(named.Content); i += 2 {
			stages = append(stages, named.Content[i])
		}
	}
	for _, stage := range stages {
		sources := valueOf(stage, "sources")
		if sources == nil {
			continue
		}
		for _, source := range sources.Content {
			if valueOf(source, "topic") != nil {
				writeOut(source, "out_of_orderness", "0s")
				writeOut(source, "max_future", "1h")
			}
		}
	}
}
