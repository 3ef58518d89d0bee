package house

import (
	"path"
	"strings"
	"testing"
)

// No other page lists what a package does, so its doc comment must.
func TestEveryPackageHasOneDocComment(t *testing.T) {
	comments := map[string]int{}
	for name := range texts(t) {
		if path.Ext(name) == ".go" && !strings.Contains(name, "/_") { // also generated files, which sources leaves out
			comments[path.Dir(name)] = 0
		}
	}
	for _, s := range sources(t) {
		doc, name := s.file.Doc.Text(), s.file.Name.Name
		if doc == "" {
			continue
		}
		comments[path.Dir(s.path)]++
		if name != "main" && !strings.HasPrefix(doc, "Package "+name+" ") {
			t.Errorf("%s: begin the package's comment with %q", s.path, "Package "+name)
		}
	}
	for dir, n := range comments {
		if n != 1 {
			t.Errorf("%s has %d package comments, want one that says what the package does", dir, n)
		}
	}
}
