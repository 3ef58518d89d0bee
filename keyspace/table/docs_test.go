package table

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// This test holds docs/reference/tables.md to the parser: its example is a table, and its tables have the fields and types that are taken.
func TestTheTablesPageAgreesWithTheParser(t *testing.T) {
	text, err := os.ReadFile("../../docs/reference/tables.md")
	if err != nil {
		t.Fatal(err)
	}
	_, example, _ := strings.Cut(string(text), "```yaml\n")
	example, _, _ = strings.Cut(example, "```")
	if _, err := Parse("tables.md", []byte(example)); err != nil {
		t.Errorf("the example: %v", err)
	}
	_, err = Parse("tables.md", []byte(example+"zz: 1\n"))
	if err == nil {
		t.Fatal("an unknown field is taken")
	}
	_, fields, _ := strings.Cut(err.Error(), "expected one of ")
	for heading, known := range map[string][]string{"The table": strings.Split(fields, ", "), "Types": slices.Clone(typeNames)} {
		_, section, _ := strings.Cut(string(text), "\n## "+heading+"\n")
		section, _, _ = strings.Cut(section, "\n## ")
		var got []string
		for _, row := range regexp.MustCompile("(?m)^\\| `([^`]+)` \\|").FindAllStringSubmatch(section, -1) {
			got = append(got, row[1])
		}
		slices.Sort(got)
		slices.Sort(known)
		if !slices.Equal(got, known) {
			t.Errorf("%s: the page has %v, the parser %v", heading, got, known)
		}
	}
}
