package migrate

import "go.yaml.in/yaml/v3"

// valuesOf returns the values of a mapping's members, or nil for any other node.
func valuesOf(n *yaml.Node) (values []*yaml.Node) {
	for i := 1; n != nil && n.Kind == yaml.MappingNode && i < len(n.Content); i += 2 {
		values = append(values, n.Content[i])
	}
	return values
}

// itemsOf returns the items of a list, or nil for any other node.
func itemsOf(n *yaml.Node) []*yaml.Node {
	if n == nil || n.Kind != yaml.SequenceNode {
		return nil
	}
	return n.Content
}
