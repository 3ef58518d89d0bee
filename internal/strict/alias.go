package strict

import (
	"fmt"
	"slices"

	"go.yaml.in/yaml/v3"
)

// Bounds on what the aliases of a file stand for, all together. A few lines of nested aliases can stand for gigabytes.
const (
	MaxAliasedValues = 100_000
	MaxAliasedBytes  = 4 << 20
)

// expansion replaces the aliases of one document by copies of what they name.
type expansion struct {
	*Reader
	values, bytes int
	open          map[*yaml.Node]bool // the nodes around the current one
}

// expand resolves aliases and merge keys (<<), so that no reader has to know of them. A copy keeps the place of its anchor, where
// a mistake in it is to be mended. expand returns false when it has reported an error.
func (r *Reader) expand(root *yaml.Node) bool {
	return (&expansion{Reader: r, open: map[*yaml.Node]bool{}}).within(root)
}

// within goes through the nodes in the file's order, so an anchor that is complete has been expanded before its aliases are.
func (x *expansion) within(n *yaml.Node) bool {
	x.open[n] = true
	defer delete(x.open, n)
	for i, child := range n.Content {
		if child.Kind != yaml.AliasNode {
			if len(child.Content) > 0 && !x.within(child) {
				return false
			}
			continue
		}
		if x.open[child.Alias] {
			x.Fail(child, "an alias outside its anchor", "the alias *%s is part of what it names", Shorten(child.Value))
			return false
		}
		n.Content[i] = x.copy(child.Alias)
		if x.exceeded() {
			x.Fail(child, fmt.Sprintf("at most %d values with %d MiB", MaxAliasedValues, MaxAliasedBytes>>20), "the aliases up to here stand for too much")
			return false
		}
	}
	return n.Kind != yaml.MappingNode || x.merge(n)
}

func (x *expansion) exceeded() bool { return x.values > MaxAliasedValues || x.bytes > MaxAliasedBytes }

func (x *expansion) copy(n *yaml.Node) *yaml.Node {
	x.values, x.bytes = x.values+1, x.bytes+len(n.Value)
	out := *n
	out.Anchor, out.Content = "", nil
	for _, child := range n.Content {
		if x.exceeded() {
			break
		}
		out.Content = append(out.Content, x.copy(child))
	}
	return &out
}

// merge puts the members that a mapping's << brings in its place. The mapping's own members win, then those of earlier mappings.
func (x *expansion) merge(n *yaml.Node) bool {
	isMerge := func(key *yaml.Node) bool { return key.Kind == yaml.ScalarNode && key.ShortTag() == "!!merge" }
	if !slices.ContainsFunc(n.Content, isMerge) {
		return true
	}
	has := map[string]bool{}
	for pair := range slices.Chunk(n.Content, 2) {
		has[pair[0].Value] = true
	}
	var members []*yaml.Node
	for pair := range slices.Chunk(n.Content, 2) {
		if !isMerge(pair[0]) {
			members = append(members, pair...)
			continue
		}
		from := pair[1:]
		if pair[1].Kind == yaml.SequenceNode {
			from = pair[1].Content
		}
		for _, m := range from {
			if m.Kind != yaml.MappingNode {
				x.Fail(pair[0], "a mapping, or a list of mappings", "<< merges %s", KindOf(m))
				return false
			}
			// Names are noted after the whole mapping, so that one that it has twice is still reported.
			first := len(members)
			for member := range slices.Chunk(m.Content, 2) {
				if !has[member[0].Value] {
					members = append(members, member...)
				}
			}
			for member := range slices.Chunk(members[first:], 2) {
				has[member[0].Value] = true
			}
		}
	}
	n.Content = members
	return true
}
