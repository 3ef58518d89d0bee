package house

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// seededBug is where a switch stands.
type seededBug struct{ name, file, function string }

var mutantRow = regexp.MustCompile("^\\| \\w+ \\| (\\S+) \\| `(\\S+)` (\\w+)[^|]* \\| \\./(\\S+) \\| (\\w+)\\S* \\|$")

// Running the seeded bugs takes long, so a row that moved code has left behind would be found late.
func TestEverySeededBugHasItsRowItsSwitchAndItsTest(t *testing.T) {
	switches, functions := map[seededBug]bool{}, map[string]bool{}
	for _, s := range withOverlay(t, sources(t)) {
		for _, d := range s.file.Decls {
			function := ""
			if f, ok := d.(*ast.FuncDecl); ok {
				function = f.Name.Name
				functions[s.room()+" "+function] = true
			}
			for _, name := range switchesIn(d) {
				switches[seededBug{name, s.path, function}] = true
			}
		}
	}
	listed := map[string]bool{}
	for line := range strings.Lines(readFile(t, "../mutants.md")) {
		if !strings.HasPrefix(line, "| ") || strings.HasPrefix(line, "| no. ") {
			continue
		}
		row := mutantRow.FindStringSubmatch(strings.TrimSpace(line))
		if row == nil {
			t.Errorf("mutants.md: want | number | name | `file` function | ./package | test |, got %s", line)
			continue
		}
		bug := seededBug{row[1], row[2], row[3]}
		listed[bug.name] = true
		if !switches[bug] {
			t.Errorf("mutants.md: %s has no switch in %s of %s%s", bug.name, bug.function, bug.file, placesOf(bug.name, switches))
		}
		if !functions[row[4]+" "+row[5]] {
			t.Errorf("mutants.md: %s names the test %s, which %s lacks", bug.name, row[5], row[4])
		}
	}
	for bug := range switches {
		if !listed[bug.name] {
			t.Errorf("%s: the switch %s has no row in mutants.md", bug.file, bug.name)
		}
	}
}

// Users read and build these packages as a part of their own programs.
func TestTheClientAndTheSDKHaveNoSwitches(t *testing.T) {
	for _, s := range sources(t) {
		if (within(s.room(), "proto") || within(s.room(), "processor/sdk")) && slices.Contains(s.imports(), module+"internal/mutant") {
			t.Errorf("%s imports internal/mutant: put the switch in jepsen/mutants.overlay", s.path)
		}
	}
}

// withOverlay replaces the files that mutants.overlay changes, as mutants.sh does. It fails if a replacement no longer applies.
func withOverlay(t *testing.T, all []source) []source {
	readFile(t, "../mutants.sh") // go test caches a result until a file changes that the test itself has read
	readFile(t, "../mutants.overlay")
	dir := t.TempDir()
	if out, err := exec.Command("../mutants.sh", "--overlay", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for i, s := range all {
		changed := filepath.Join(dir, s.path)
		if _, err := os.Stat(changed); err != nil {
			continue
		}
		file, err := parser.ParseFile(s.fset, changed, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		all[i].file = file
	}
	return all
}

// switchesIn returns the names in the calls of mutant.On.
func switchesIn(d ast.Decl) (names []string) {
	ast.Inspect(d, func(n ast.Node) bool {
		call, ok := n.(*ast.CallExpr)
		if !ok || len(call.Args) != 1 {
			return true
		}
		if literal, ok := call.Args[0].(*ast.BasicLit); ok && literal.Kind == token.STRING && types.ExprString(call.Fun) == "mutant.On" {
			name, _ := strconv.Unquote(literal.Value)
			names = append(names, name)
		}
		return true
	})
	return names
}

func placesOf(name string, switches map[seededBug]bool) (places string) {
	for bug := range switches {
		if bug.name == name {
			places += "; there is one in " + bug.function + " of " + bug.file
		}
	}
	return places
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
