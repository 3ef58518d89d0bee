package strict

import (
	"fmt"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// flat writes a node on one line, and an alias that is left as such.
func flat(n *yaml.Node) string {
	if n.Kind == yaml.ScalarNode || n.Kind == yaml.AliasNode {
		return map[yaml.Kind]string{yaml.AliasNode: "*"}[n.Kind] + n.Value
	}
	var parts []string
	for _, child := range n.Content {
		parts = append(parts, flat(child))
	}
	return "(" + strings.Join(parts, " ") + ")"
}

func TestAliasesAreExpandedWithinABound(t *testing.T) {
	bomb := "a0: &a0 [x, x]\n"
	for i := 1; i < 60; i++ {
		bomb += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d]\n", i, i-1)
	}
	for text, want := range map[string]string{
		"{a: &k [x, y], b: *k}":                                 "(a (x y) b (x y))",
		"{a: &k x, b: &l [*k], c: *l, *k : 1}":                  "(a x b (x) c (x) x 1)",
		"{a: &k {x: 1, y: 2}, b: {<<: *k, y: 3}}":               "(a (x 1 y 2) b (x 1 y 3))",
		"{a: &k {x: 1}, b: &l {x: 2, z: 2}, c: {<<: [*k, *l]}}": "(a (x 1) b (x 2 z 2) c (x 1 z 2))",
		"{a: &k {<<: {x: 1}}, b: {<<: *k}}":                     "(a (x 1) b (x 1))",
		"{a: &k [x], b: {<<: *k}}":                              `f:1:17: << merges the text "x"`,
		"a: &k [*k]":                                            "f:1:8: the alias *k is part of what it names",
		bomb:                                                    "expected at most 100000 values with 4 MiB",
		"a: &k " + strings.Repeat("x", 1<<19) + "\nb: [" + strings.Repeat("*k, ", 9) + "]": "f:2:37: the aliases up to here stand for too much",
	} {
		r := Reader{File: "f"}
		got := ""
		if root := r.Document([]byte(text), "thing", ""); root == nil {
			got = r.Errs.Error()
		} else {
			got = flat(root)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%.60s: got %.200s, want %s", text, got, want)
		}
	}
}
