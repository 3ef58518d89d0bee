package expr

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the tables of functions in the reference")

var (
	tableOfFunctions = regexp.MustCompile(`(?m)^\| function \| result \| in SQL \|\n(\|.*\n)+`)
	callInUsage      = regexp.MustCompile(`^text matches .*|\w+\(([^()]|\([^()]*\))*\)`)
)

// columnInSQL returns what the reference says of a function in SQL.
func columnInSQL(f function) string {
	var names []string
	for _, name := range f.sql {
		if name == f.name {
			names = append(names, sameInSQL)
		} else {
			names = append(names, "`"+name+"`")
		}
	}
	return strings.Trim(strings.Join(names, ", ")+"; "+f.inSQL, "; ")
}

func TestTheReferenceHasTheRowOfEachFunction(t *testing.T) {
	const path = "../../docs/reference/expressions.md"
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	prose := tableOfFunctions.Split(string(page), -1)
	if len(prose) != len(tables)+1 {
		t.Fatalf("the page has %d tables of functions, want %d", len(prose)-1, len(tables))
	}
	var want strings.Builder
	for i, table := range tables {
		want.WriteString(prose[i] + "| function | result | in SQL |\n|---|---|---|\n")
		for _, f := range table {
			if f.doc == "" || !strings.Contains(f.usage, f.name) {
				t.Errorf("the row of %s lacks its description or its usage", f.name)
			}
			fmt.Fprintf(&want, "| %s | %s | %s |\n", callInUsage.ReplaceAllString(f.usage, "`$0`"), f.doc, columnInSQL(f))
		}
	}
	want.WriteString(prose[len(tables)])
	if *update {
		if err := os.WriteFile(path, []byte(want.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if want.String() != string(page) {
		t.Errorf("%s is out of date: go test ./processor/expr -run %s -update", path, t.Name())
	}
}
