package house

import (
	"go/ast"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/jepsen/internal/seeded"
)

// Running the seeded bugs takes long, so one that changed code has left behind would be found late.
func TestEverySeededBugAppliesAndHasItsTest(t *testing.T) {
	tree := os.DirFS("../..")
	set, err := seeded.Load(tree)
	if err != nil || len(set.Bugs) == 0 {
		t.Fatalf("no seeded bugs are found: %v", err)
	}
	call := regexp.MustCompile(`mutant\.On\("([^"]+)"\)`)
	switches := map[string]bool{}
	note := func(text string) {
		for _, m := range call.FindAllStringSubmatch(text, -1) {
			switches[m[1]] = true
		}
	}
	for _, p := range set.Patches {
		text, err := p.Apply(tree)
		if err != nil {
			t.Error(err)
		}
		note(text)
	}
	functions := map[string]bool{}
	for _, s := range sources(t) {
		if slices.Contains(s.imports(), seeded.Switches) { // a simulation may misbehave itself
			note(readFile(t, "../../"+s.path))
		}
		for _, d := range s.file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok {
				functions[s.room()+" "+f.Name.Name] = true
			}
		}
	}
	for _, bug := range set.Bugs {
		if !switches[bug.Name] {
			t.Errorf("the bug %s has no switch", bug.Name)
		}
		if test, _, _ := strings.Cut(bug.Test, "/"); !functions[bug.Package+" "+test] {
			t.Errorf("the bug %s names the test %s, which %s lacks", bug.Name, test, bug.Package)
		}
	}
	for name := range switches {
		if !slices.ContainsFunc(set.Bugs, func(b seeded.Bug) bool { return b.Name == name }) {
			t.Errorf("the switch %s has no line `bug` in its overlay", name)
		}
	}
}

func TestTheProductHasNoSeededBugs(t *testing.T) {
	for _, s := range sources(t) {
		if !s.test() && slices.Contains(s.imports(), seeded.Switches) {
			t.Errorf("%s imports internal/mutant: put the switch in %s/%s", s.path, s.room(), seeded.FileName)
		}
	}
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
