package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func realTable(t *testing.T) table {
	t.Chdir("../../..")
	table, err := readTable()
	if err != nil {
		t.Fatal(err)
	}
	return table
}

func TestAChangedPathSelectsItsStep(t *testing.T) {
	table := realTable(t)
	for file, want := range map[string]string{
		"log/pulsar/read.go":         "pulsar",
		"region/wan/peer/feed.go":    "exchange",
		"jepsen/e2e/helm_test.go":    "e2e-kubernetes",
		"failover/spin/election.pml": "spin",
	} {
		for seed := range 50 {
			if p := table.choose([]string{file}, fmt.Sprint(seed)); !slices.Contains(names(p.selected), want) {
				t.Fatalf("%s does not select %s:\n%v", file, want, p)
			}
		}
	}
	if p := table.choose([]string{"log/pulsarx/a.go"}, ""); len(p.selected) > 0 {
		t.Errorf("an unwatched path selects steps:\n%v", p)
	}
}

func TestEveryStepHasItsTurnWithinTheBudget(t *testing.T) {
	table := realTable(t)
	var everything []string
	for _, s := range table.Steps {
		if len(s.Packages) > 0 {
			everything = append(everything, s.Packages[0]+"/a.go")
		} else {
			everything = append(everything, s.Paths[0])
		}
	}
	for _, changed := range [][]string{nil, everything} {
		ran := map[string]bool{}
		for seed := range 20 * len(table.Steps) { // so many that chance leaves no step out
			p, seconds := table.choose(changed, fmt.Sprint(seed)), 0
			for _, s := range p.steps() {
				ran[s.Name] = true
				seconds += s.Seconds
			}
			if seconds > table.Budget {
				t.Fatalf("%d s exceed the budget:\n%v", seconds, p)
			}
			if changed != nil && len(p.selected)+len(p.deferred) != len(table.Steps) {
				t.Fatalf("an affected step is neither run nor reported:\n%v", p)
			}
		}
		if len(ran) != len(table.Steps) {
			t.Errorf("with %d changed files, only these steps ever run: %v", len(changed), ran)
		}
	}
}

func TestSlowStepsGetOnlyWhatIsLeftOfTheLimit(t *testing.T) {
	table := realTable(t)
	for spent, want := range map[int]int{0: table.Budget, table.Limit - 100: 100, table.Limit + 100: 0} {
		most := 0
		for seed := range 100 {
			p, seconds := table.after(spent).choose([]string{"log/pulsar/read.go"}, fmt.Sprint(seed)), 0
			for _, s := range p.steps() {
				seconds += s.Seconds
			}
			most = max(most, seconds)
			if !slices.Contains(names(slices.Concat(p.selected, p.deferred)), "pulsar") {
				t.Fatalf("after %d s an affected step is neither run nor reported:\n%v", spent, p)
			}
		}
		if most > want || most < want/2 {
			t.Errorf("after %d s the steps take up to %d s, want about %d", spent, most, want)
		}
	}
}

func TestEveryLongTestBelongsToAStep(t *testing.T) {
	table := realTable(t)
	covered := []string{"jepsen/e2e", "jepsen/e2e/layouts_test.go"} // the latter runs for every change
	for _, s := range table.Steps {
		covered = slices.Concat(covered, s.Packages, s.e2eFiles())
		for _, path := range slices.Concat(s.Packages, s.e2eFiles(), s.Paths) {
			if _, err := os.Stat(path); err != nil {
				t.Errorf("step %s: %v", s.Name, err)
			}
		}
	}

	files, _ := filepath.Glob("jepsen/e2e/*_test.go")
	for _, file := range files {
		if tests, err := testsIn(file); err != nil || len(tests) > 0 && !slices.Contains(covered, filepath.ToSlash(file)) {
			t.Errorf("add %s to a step in %s (error: %v)", file, tablePath, err)
		}
	}

	for _, dir := range packagesWithLongTests(t) {
		if !slices.Contains(covered, dir) {
			t.Errorf("add the package %s to a step in %s", dir, tablePath)
		}
	}
}

// packagesWithLongTests returns those whose tests reach a package that skips tests in a plain `go test`.
func packagesWithLongTests(t *testing.T) (dirs []string) {
	const template = `{{.ImportPath}};{{join .Imports " "}};{{join .TestImports " "}} {{join .XTestImports " "}}`
	listed, err := exec.Command("go", "list", "-f", template, "./...").Output()
	if err != nil {
		t.Fatal(err)
	}
	imports, testImports := map[string][]string{}, map[string][]string{}
	for line := range strings.Lines(strings.ReplaceAll(string(listed), "github.com/watershed-db/watershed/", "")) {
		fields := strings.Split(line, ";")
		imports[fields[0]] = strings.Fields(fields[1])
		testImports[fields[0]] = strings.Fields(fields[2])
	}

	known := map[string]bool{"internal/long": true, "jepsen/kafka": true}
	var skips func(dir string) bool
	skips = func(dir string) bool {
		if _, ok := known[dir]; !ok {
			known[dir] = slices.ContainsFunc(imports[dir], skips)
		}
		return known[dir]
	}
	for dir, imported := range testImports {
		if len(imported) > 0 && (skips(dir) || slices.ContainsFunc(imported, skips)) {
			dirs = append(dirs, dir)
		}
	}
	if !slices.Contains(dirs, "processor/emit/postgres") { // it reaches internal/long only through jepsen/postgres
		t.Fatalf("found only %v", dirs)
	}
	return dirs
}
