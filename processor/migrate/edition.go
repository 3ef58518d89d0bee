package migrate

import (
	"slices"

	"go.yaml.in/yaml/v3"
)

// keepDelivery writes out how a job delivers its rows that was stored without edition 2027, which is what today's defaults were called.
func keepDelivery(root *yaml.Node, pins Pins) {
	named := textOf(root, "edition")
	if named == "2027" || (named == "" && pins[EditionPin] > 0) {
		return
	}
	for i := 0; i < len(root.Content); i += 2 {
		if root.Content[i].Value == "edition" {
			root.Content = slices.Delete(root.Content, i, i+2)
		}
	}
	if valueOf(root, "to") != nil { // a pipe has none of these options
		return
	}
	imply(root, "parallelism", "all")

	emit := valueOf(root, "emit")
	var topics, others []*yaml.Node
	for _, sink := range itemsOf(valueOf(emit, "sinks")) {
		imply(valueOf(sink, "files"), "every", "10s")
		if topic := valueOf(sink, "kafka"); topic != nil {
			topics = append(topics, topic)
		} else if len(sink.Content) == 2 {
			others = append(others, sink.Content[1])
		}
	}
	for _, topic := range topics {
		imply(topic, "form", "rows")
		if appends(topic) {
			imply(topic, "corrections", "append")
		}
	}
	if topics != nil && textOf(root, "scope") != "region" && !slices.ContainsFunc(topics, choosesWriter) {
		imply(emit, "from", "owner")
	}
	keepWaiting(emit, topics, others)
}

// keepWaiting makes the whole job wait for an unreachable region if a topic of appends does so without being told.
func keepWaiting(emit *yaml.Node, topics, others []*yaml.Node) {
	waits := func(sink *yaml.Node) bool { return valueOf(sink, "unreachable") != nil }
	if valueOf(emit, "unreachable") != nil || !slices.ContainsFunc(topics, appends) || slices.ContainsFunc(topics, waits) {
		return
	}
	imply(emit, "unreachable", "wait")
	for _, sink := range others {
		if appends(sink) {
			imply(sink, "unreachable", "wait")
		}
	}
}

func appends(sink *yaml.Node) bool { return textOf(sink, "form") == "append" }

// choosesWriter reports whether a Kafka sink says which regions write the job's topics, or needs all of them to.
func choosesWriter(topic *yaml.Node) bool {
	return valueOf(topic, "from") != nil || textOf(topic, "form") == "upsert" || textOf(topic, "corrections") == "reject"
}

func textOf(mapping *yaml.Node, name string) string {
	if value := valueOf(mapping, name); value != nil {
		return value.Value
	}
	return ""
}

// imply gives a mapping, which may be nil, a member that it lacks. The member has no place in the file; see Implied.
func imply(mapping *yaml.Node, name, value string) {
	if mapping != nil && mapping.Kind == yaml.MappingNode && valueOf(mapping, name) == nil {
		mapping.Content = append(slices.Clip(mapping.Content), &yaml.Node{Kind: yaml.ScalarNode, Value: name}, &yaml.Node{Kind: yaml.ScalarNode, Value: value})
	}
}

// Implied reports whether a value is an option of delivery that the stored file lacks.
func Implied(value *yaml.Node) bool { return value.Line == 0 }
