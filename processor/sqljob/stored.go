package sqljob

import "maps"

// sourceNames returns sourcemap.Map.Sources. Sources that share a topic go by its name, since one could be taken for another.
func sourceNames(stages []*stage) map[string]string {
	names := map[string]string{}
	for _, s := range stages {
		for _, input := range s.inputs() {
			topic := input.in.topic
			if topic == "" {
				continue
			}
			name := input.in.create.Name.Text
			if other, shared := names[topic]; shared && other != name {
				name = topic
			}
			names[topic] = name
		}
	}
	maps.DeleteFunc(names, func(topic, name string) bool { return name == topic })
	return names
}
