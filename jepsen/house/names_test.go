package house

import (
	"go/ast"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/leftout"
)

// `go test -run` passes when its pattern matches nothing, so a script that names a renamed test would run none and say nothing.
func TestScriptsAndPagesNameOnlyTestsThatExist(t *testing.T) {
	var tests []string
	for _, s := range sources(t) {
		for _, d := range s.file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && s.test() {
				tests = append(tests, f.Name.Name)
			}
		}
	}
	files, err := exec.Command("git", "-C", "../..", "ls-files", "*.sh", "*.md", ".ci").Output()
	if err != nil {
		leftout.Skip(t, "the names of files", err)
	}
	named := regexp.MustCompile(`\b(Test[A-Z]\w*)(\.\*)?`)
	for _, file := range strings.Fields(string(files)) {
		text, err := os.ReadFile(filepath.Join("../..", file))
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range named.FindAllStringSubmatch(string(text), -1) {
			if !slices.ContainsFunc(tests, func(name string) bool { return name == m[1] || m[2] != "" && strings.HasPrefix(name, m[1]) }) {
				t.Errorf("%s names %s, which is no test", file, m[1])
			}
		}
	}
}
