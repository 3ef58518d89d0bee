package strict

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// step says how a node is reached from the one around it.
type step struct {
	parent *yaml.Node
	index  int // in its Content
}

// pathOf returns the path of a value or of its name. Only a file with mistakes pays for finding it.
func (r *Reader) pathOf(n *yaml.Node) string {
	if r.steps == nil && r.root != nil {
		r.steps = map[*yaml.Node]step{}
		r.noteSteps(r.root)
	}
	var names []string
	for s := r.steps[n]; s.parent != nil; s = r.steps[s.parent] {
		if s.parent.Kind == yaml.MappingNode {
			names = append(names, fmt.Sprintf(".%.100s", s.parent.Content[s.index-s.index%2].Value))
		} else {
			names = append(names, fmt.Sprintf("[%d]", s.index))
		}
	}
	slices.Reverse(names)
	return strings.TrimPrefix(strings.Join(names, ""), ".")
}

func (r *Reader) noteSteps(parent *yaml.Node) {
	for i, n := range parent.Content {
		r.steps[n] = step{parent, i}
		r.noteSteps(n)
	}
}
