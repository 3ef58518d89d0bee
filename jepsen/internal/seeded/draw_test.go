package seeded

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func TestChangedPackagesTakeTurnsWithTheirBugs(t *testing.T) {
	var s Set
	for i := range 20 {
		for _, folder := range []string{"a", "b", "a/c"} {
			s.Bugs = append(s.Bugs, Bug{Name: fmt.Sprint(folder, i), Folder: folder, Package: folder})
		}
	}
	far := Bug{Name: "far", Folder: "d", Package: "b"}
	s.Bugs = append(s.Bugs, far)
	changed := []string{"a/" + FileName, "b/b_test.go", "a/c/DESIGN.md"}

	first := map[Bug]bool{}
	for seed := range 400 {
		drawn := s.Draw(changed, fmt.Sprint(seed))
		want := slices.DeleteFunc(slices.Clone(s.Bugs), func(b Bug) bool { return b.Folder == "a/c" })
		if len(drawn) != len(want) || slices.ContainsFunc(want, func(b Bug) bool { return !slices.Contains(drawn, b) }) {
			t.Fatalf("got %v, want all of %v", drawn, want)
		}
		if drawn[0].Folder != drawn[perTurn-1].Folder || drawn[0].Folder == drawn[perTurn].Folder || drawn[2*perTurn] != far {
			t.Fatalf("the packages don't take turns: %v", drawn)
		}
		if again := s.Draw(changed, fmt.Sprint(seed)); !slices.Equal(again, drawn) {
			t.Fatalf("one seed gives %v and %v", drawn, again)
		}
		first[drawn[0]] = true
	}
	if len(first) != 40 {
		t.Errorf("only %d bugs ever come first", len(first))
	}
}

func TestABugNeedsTheOneOverlayWithItsSwitch(t *testing.T) {
	change := "file f.go\n+ var _ = mutant.On(\"x\")\n"
	tree := fstest.MapFS{"a/" + FileName: {Data: []byte("bug 1 x TestX\n")}, "b/" + FileName: {Data: []byte(change)}}
	if s, err := Load(tree); err != nil || s.Bugs[0].Folder != "b" || s.Bugs[0].Package != "a" {
		t.Errorf("got %+v, %v", s.Bugs, err)
	}
	tree["c/"+FileName] = tree["b/"+FileName]
	if _, err := Load(tree); err == nil || !strings.Contains(err.Error(), "x has a switch in b too") {
		t.Errorf("with switches in two overlays: %v", err)
	}
}
