package job

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// documented returns the names in the first column of the table under a heading of a page.
func documented(t *testing.T, page, heading string) []string {
	t.Helper()
	_, rest, ok := strings.Cut(page, "\n## "+heading+"\n")
	if !ok {
		t.Fatalf("no heading %s", heading)
	}
	rest, _, _ = strings.Cut(rest, "\n## ")
	var names []string
	for _, line := range strings.Split(rest, "\n") {
		if !strings.HasPrefix(line, "| `") {
			continue
		}
		first, _, _ := strings.Cut(line[2:], "|")
		for _, name := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(first, -1) {
			names = append(names, name[1])
		}
	}
	slices.Sort(names)
	return names
}

func referencePage(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("../../docs/reference/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Each table of docs/reference/jobs.md has the fields that the parser takes, and no others. The parser lists them when the first
// example of docs/reference/job-file.md gets an unknown one.
func TestTheJobsPageAgreesWithTheParser(t *testing.T) {
	page := referencePage(t, "jobs.md")
	_, example, _ := strings.Cut(referencePage(t, "job-file.md"), "```yaml\n")
	example, _, _ = strings.Cut(example, "```")
	if _, err := LoadJob("job-file.md", []byte(example)); err != nil {
		t.Errorf("the example: %v", err)
	}
	for heading, place := range map[string][2]string{
		"The job": {"window:", "zz: 1\nwindow:"}, "A source": {"    where:", "    zz: 1\n    where:"}, "CSV": {"{separator:", "{zz: 1, separator:"},
		"Process":    {"    where: \"fare > 0\"\n", "    process: {zz: 1}\n"},
		"Event time": {"{field: ts, unit", "{zz: 1, field: ts, unit"}, "Windows": {"{tumbling:", "{zz: 1, tumbling:"},
		"Emission": {"emit:\n", "emit:\n  zz: 1\n"}, "Side outputs": {"{late:", "{zz: 1, late:"},
	} {
		if !strings.Contains(example, place[0]) {
			t.Fatalf("no %q in the example", place[0])
		}
		_, err := LoadJob("job-file.md", []byte(strings.Replace(example, place[0], place[1], 1)))
		if err == nil {
			t.Fatalf("%s: an unknown field is taken", heading)
		}
		_, list, _ := strings.Cut(err.Error(), "expected one of ")
		known := strings.Split(strings.Split(list, "\n")[0], ", ")
		slices.Sort(known)
		if got := documented(t, page, heading); !slices.Equal(got, known) {
			t.Errorf("%s: the page has %v, the parser %v", heading, got, known)
		}
	}
}

func TestTheAggregatesPageAgreesWithTheParser(t *testing.T) {
	if got := documented(t, referencePage(t, "aggregates.md"), "All aggregates"); !slices.Equal(got, aggregatorNames) {
		t.Errorf("the page has %v, the parser %v", got, aggregatorNames)
	}
}

func TestTheExamplesOfJobFilesAreValid(t *testing.T) {
	const name = "job-file.md"
	examples := regexp.MustCompile("(?s)```yaml\n(name: .*?)```").FindAllStringSubmatch(referencePage(t, name), -1)
	if len(examples) == 0 {
		t.Errorf("%s has no example", name)
	}
	for _, example := range examples {
		j, err := LoadEither(name, []byte(example[1]))
		if err == nil {
			err = j.Review.Unsaid
		}
		if err != nil {
			t.Errorf("%s\n%v", example[1], err)
		}
	}
}
