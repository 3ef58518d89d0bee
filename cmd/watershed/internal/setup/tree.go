package setup

import (
	"bytes"
	"errors"
	"iter"
	"slices"

	"go.yaml.in/yaml/v3"
)

// Settings stay trees of YAML from the operator's file to a node's. So every setting of a node passes through, and a mistake in one
// has its line. No function here changes its arguments, and nil is an empty mapping.

// members yields the names and values of a mapping.
func members(m *yaml.Node) iter.Seq2[*yaml.Node, *yaml.Node] {
	return func(yield func(name, value *yaml.Node) bool) {
		if !isMapping(m) {
			return
		}
		for pair := range slices.Chunk(m.Content, 2) {
			if !yield(pair[0], pair[1]) {
				return
			}
		}
	}
}

func isMapping(n *yaml.Node) bool { return n != nil && n.Kind == yaml.MappingNode }

// member returns the value of a name, or nil.
func member(m *yaml.Node, name string) *yaml.Node {
	for n, value := range members(m) {
		if n.Value == name {
			return value
		}
	}
	return nil
}

func only(m *yaml.Node, names ...string) *yaml.Node { return filter(m, names, true) }

func without(m *yaml.Node, names ...string) *yaml.Node { return filter(m, names, false) }

func filter(m *yaml.Node, names []string, keep bool) *yaml.Node {
	out := &yaml.Node{Kind: yaml.MappingNode}
	if m != nil {
		out.Line, out.Column = m.Line, m.Column
	}
	for name, value := range members(m) {
		if slices.Contains(names, name.Value) == keep {
			out.Content = append(out.Content, name, value)
		}
	}
	return out
}

// merge lays mappings over each other. Mappings in them are merged too, any other value replaces an earlier one, and null removes it.
func merge(layers ...*yaml.Node) *yaml.Node {
	out := &yaml.Node{Kind: yaml.MappingNode}
	for _, layer := range layers {
		if layer != nil && layer.Line > 0 {
			out.Line, out.Column = layer.Line, layer.Column
		}
		for name, value := range members(layer) {
			old := member(out, name.Value)
			if isMapping(value) {
				value = merge(old, value)
			}
			switch {
			case value.ShortTag() == "!!null":
				out = without(out, name.Value)
			case old == nil:
				out.Content = append(out.Content, name, value)
			default:
				out.Content[slices.Index(out.Content, old)] = value
			}
		}
	}
	return out
}

// mapping makes one of names and values in turn. Values are trees, lists of trees, or anything that YAML can encode.
func mapping(pairs ...any) *yaml.Node {
	out := &yaml.Node{Kind: yaml.MappingNode}
	for _, v := range pairs {
		out.Content = append(out.Content, treeOf(v))
	}
	return out
}

func treeOf(v any) *yaml.Node {
	switch v := v.(type) {
	case *yaml.Node:
		return v
	case []*yaml.Node:
		return &yaml.Node{Kind: yaml.SequenceNode, Content: v}
	}
	n := new(yaml.Node)
	if err := n.Encode(v); err != nil {
		panic(err) // all types that get here can be encoded
	}
	return rewrite(n, func(n *yaml.Node) { n.Line, n.Column = 0, 0 })
}

// rewrite returns a copy of a tree, after calling change with each node of the copy.
func rewrite(n *yaml.Node, change func(*yaml.Node)) *yaml.Node {
	out := *n
	out.Content = nil
	for _, child := range n.Content {
		out.Content = append(out.Content, rewrite(child, change))
	}
	change(&out)
	return &out
}

// placed gives a place to the nodes that the file does not have.
func placed(tree, at *yaml.Node) *yaml.Node {
	return rewrite(tree, func(n *yaml.Node) {
		if n.Line == 0 {
			n.Line, n.Column = at.Line, at.Column
		}
	})
}

// header begins the files that people might edit.
const header = "# Written by `watershed init`, which undoes edits: change the deployment's file instead.\n"

// render returns a tree as a file. That does not depend on the layout of the operator's file, or on its comments.
func render(tree *yaml.Node) []byte {
	plain := rewrite(tree, func(n *yaml.Node) {
		if n.ShortTag() == "!!str" {
			*n = *treeOf(n.Value) // with the quotes that "no" needs for Helm
		} else {
			*n = yaml.Node{Kind: n.Kind, Value: n.Value, Content: n.Content}
		}
	})
	out := bytes.NewBufferString(header)
	encoder := yaml.NewEncoder(out)
	encoder.SetIndent(2)
	if err := errors.Join(encoder.Encode(plain), encoder.Close()); err != nil {
		panic(err) // the tree was read or encoded before
	}
	return out.Bytes()
}
