package dev

import (
	"slices"
	"testing"
)

func TestTheLayoutOfAnOlderBuildGetsPortsForSQLOnce(t *testing.T) {
	dir := t.TempDir()
	old, err := newLayout([]string{"a", "b"}, "w", 3, 2)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range old.Regions {
		for i := range r.Nodes {
			r.Nodes[i].SQL = 0
		}
	}
	if err := writeJSON(layoutFile(dir), old); err != nil {
		t.Fatal(err)
	}
	var ports [2][]int
	for i := range ports {
		l, err := openLayout(Options{Data: dir})
		if err != nil {
			t.Fatal(err)
		}
		ports[i] = l.ports()
	}
	if !slices.Equal(ports[0], ports[1]) {
		t.Errorf("the ports are %v, and then %v", ports[0], ports[1])
	}
	for i, was := range old.ports() {
		if p := ports[0][i]; p == 0 || was != 0 && p != was || slices.Index(ports[0], p) != i {
			t.Errorf("port %d has become %d, among %v", was, p, ports[0])
		}
	}
}
