package house

import (
	"slices"
	"strings"
	"testing"
)

// levels is the diagram of the directories in ARCHITECTURE.md, from the bottom.
var levels = [][]string{
	{"internal"},
	{"crdt"},
	{"keyspace", "log", "proto"},
	{"processor", "failover"},
	{"region", "jepsen"},
	{"cmd", "bench", "deploy", "examples"},
}

// levelOf returns the folder of the picture that holds a package, and its level.
func levelOf(t *testing.T, pkg string) (string, int) {
	top, _, _ := strings.Cut(pkg, "/")
	level := slices.IndexFunc(levels, func(l []string) bool { return slices.Contains(l, top) })
	if level < 0 {
		t.Fatalf("%s is in no folder of the picture", pkg)
	}
	return top, level
}

func TestNoImportRunsUpwardBetweenFolders(t *testing.T) {
	for _, s := range sources(t) {
		if s.test() {
			continue
		}
		from, level := levelOf(t, s.room())
		for _, path := range s.imports() {
			if pkg, ours := strings.CutPrefix(path, module); ours {
				if to, other := levelOf(t, pkg); to != from && other >= level {
					t.Errorf("%s imports %s, which is not below %s", s.path, pkg, from)
				}
			}
		}
	}
}

// regionLevels is the diagram of the folders of region in ARCHITECTURE.md, from the bottom. Package region itself lies above them.
var regionLevels = []string{"base", "shard", "raft", "flow", "wan", "jobs", "api", "node"}

func TestNoImportRunsUpwardWithinRegion(t *testing.T) {
	level := func(pkg string) (int, bool) {
		below, inRegion := strings.CutPrefix(pkg, "region/")
		folder, _, _ := strings.Cut(below, "/")
		return slices.Index(regionLevels, folder), inRegion
	}
	for _, s := range sources(t) {
		from, inRegion := level(s.room())
		if !inRegion || s.test() {
			continue
		}
		if from < 0 {
			t.Errorf("%s is in none of the folders %v", s.path, regionLevels)
		}
		for _, path := range s.imports() {
			pkg := strings.TrimPrefix(path, module)
			if to, inRegion := level(pkg); inRegion && to > from {
				t.Errorf("%s imports %s, which is above it", s.path, pkg)
			}
		}
	}
}
