package main

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
)

const tablePath = ".ci/slow.yaml"

// table is the content of that file, whose first lines explain the fields.
type table struct {
	Budget int
	Limit  int
	Steps  []step
}

type step struct {
	Name     string
	Seconds  int
	Packages []string
	E2E      []string
	Paths    []string
}

func readTable() (table, error) {
	var t table
	text, err := os.ReadFile(tablePath)
	if err != nil {
		return t, err
	}
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	if err := decoder.Decode(&t); err != nil {
		return t, fmt.Errorf("%s: %w", tablePath, err)
	}
	return t, nil
}

func names(steps []step) []string {
	return lists.Map(steps, func(s step) string { return s.Name })
}

func (s step) e2eFiles() []string {
	return lists.Map(s.E2E, func(name string) string { return "jepsen/e2e/" + name + "_test.go" })
}

// watches reports whether a change to a file selects the step.
func (s step) watches(file string) bool {
	below := func(path string) bool { return file == path || strings.HasPrefix(file, path+"/") }
	inPackage := func(dir string) bool {
		rest, ok := strings.CutPrefix(file, dir+"/")
		return ok && (!strings.Contains(rest, "/") || strings.HasPrefix(rest, "testdata/"))
	}
	return slices.ContainsFunc(s.Paths, below) || slices.ContainsFunc(s.Packages, inPackage) || slices.Contains(s.e2eFiles(), file)
}

// simulatedPath lists the end-to-end tests that the step `simulation` plays.
const simulatedPath = "jepsen/e2e/simulated.txt"

// skipSimulated returns the argument of `go test` that leaves those out.
func skipSimulated() ([]string, error) {
	text, err := os.ReadFile(simulatedPath)
	tests := lists.Filter(strings.Split(string(text), "\n"), func(line string) bool { return strings.HasPrefix(line, "Test") })
	return []string{"-skip=^(" + strings.Join(tests, "|") + ")$"}, err
}

// testArguments returns what `go test` needs to run the step.
func (s step) testArguments() ([]string, error) {
	if len(s.Packages) > 0 {
		return lists.Map(s.Packages, func(dir string) string { return "./" + dir }), nil
	}
	var tests []string
	for _, file := range s.e2eFiles() {
		found, err := testsIn(file)
		if err != nil {
			return nil, err
		}
		tests = append(tests, found...)
	}
	if len(tests) == 0 {
		return nil, fmt.Errorf("step %s has no tests in %s", s.Name, tablePath)
	}
	return []string{"./jepsen/e2e", "-run=^(" + strings.Join(tests, "|") + ")$"}, nil
}

var testFunction = regexp.MustCompile(`(?m)^func (Test\w+)\(\w+ \*testing\.T\)`)

func testsIn(file string) ([]string, error) {
	source, err := os.ReadFile(file)
	matches := testFunction.FindAllStringSubmatch(string(source), -1)
	return lists.Map(matches, func(match []string) string { return match[1] }), err
}
