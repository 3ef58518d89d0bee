package migrate

import "go.yaml.in/yaml/v3"

// keepOutward keeps the keys that a job's sinks have, and the quotes around their JSON. Pipes and folds have neither option.
func keepOutward(root *yaml.Node, _ Pins) {
	given := map[string]bool{}
	for i := 0; i < len(root.Content); i += 2 {
		given[root.Content[i].Value] = true
	}
	if !given["sources"] || given["fold"] {
		return
	}
	for _, option := range [][2]string{{"row_keys", "plain"}, {"json_columns", "text"}} {
		if !given[option[0]] {
			root.Content = append(root.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: option[0]}, &yaml.Node{Kind: yaml.ScalarNode, Value: option[1]})
		}
	}
}
