// Package migrate turns the job files that earlier releases have stored into current ones.
//
// A stored file leaves out the options for which its release had a default. Where today's default differs, and the job's state or its
// sinks depend on it, the package writes the option out. So the parser knows one set of defaults. Only this package and package
// retired know the versions that those releases have pinned. It is pure.
package migrate

import "go.yaml.in/yaml/v3"

// Pins are the versions that a job has stored beside its file, by name.
type Pins map[string]uint16

// steps rewrite a file in this order. Each one is about one subject, and has a file of its own.
var steps = []func(root *yaml.Node, pins Pins){quoteNull, keepUntilRaise, keepMaxSession, keepDelivery, keepOutward}

// Job rewrites the tree of a job or a pipe that was stored before format 20. Its state keeps its meaning.
func Job(root *yaml.Node, pins Pins) {
	if root.Kind != yaml.MappingNode {
		return
	}
	for _, step := range steps {
		step(root, pins)
	}
}

// valueOf returns the value of a mapping's member, or nil. The mapping may be nil too.
func valueOf(mapping *yaml.Node, name string) *yaml.Node {
	for i := 1; mapping != nil && mapping.Kind == yaml.MappingNode && i < len(mapping.Content); i += 2 {
		if mapping.Content[i-1].Value == name {
			return mapping.Content[i]
		}
	}
	return nil
}

// writeOut gives a mapping a member that it lacks.
func writeOut(mapping *yaml.Node, name, value string) {
	if mapping == nil || mapping.Kind != yaml.MappingNode || valueOf(mapping, name) != nil {
		return
	}
	for _, text := range []string{name, value} {
		mapping.Content = append(mapping.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: text, Line: mapping.Line, Column: mapping.Column})
	}
}
