package house

import (
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// manualWords bounds the pages below docs. Words are counted as wc -w counts them, with those of code and tables.
const manualWords = 150_000

func TestTheManualStaysBelowItsWordLimit(t *testing.T) {
	words := 0
	for name, text := range texts(t) {
		if strings.HasPrefix(name, "docs/") && path.Ext(name) == ".md" {
			words += len(strings.Fields(text))
		}
	}
	if words == 0 {
		t.Fatal("the manual is not found")
	}
	if words >= manualWords {
		t.Errorf("docs has %d words, and must stay below %d: shorten a page, or delete what another one says too", words, manualWords)
	}
}

// Go compiles all packages again for other settings, which costs a reader minutes.
func TestThePagesThatBuildSetTheSameFlagsOnce(t *testing.T) {
	setting := regexp.MustCompile(`(?m)^.*\b(CGO_ENABLED|GOFLAGS)=.*$`)
	files := texts(t)
	want := setting.FindString(files["README.md"])
	if !strings.HasPrefix(want, "export ") {
		t.Errorf("README.md does not export its settings for all commands: %q", want)
	}
	for _, name := range []string{"README.md", "CONTRIBUTING.md", "docs/operations/install.md", ".ci/flags.sh"} {
		if got := setting.FindAllString(readFile(t, "../../"+name), -1); len(got) != 1 || strings.TrimSpace(got[0]) != want {
			t.Errorf("%s builds with %q, want only %q", name, got, want)
		}
	}
}

func TestScriptsBuildWithTheFlagsOfTheREADME(t *testing.T) {
	builds := regexp.MustCompile(`(?m)^[^#\n]*\bgo (build|install|run|test|tool|vet) `)
	scripts, _ := filepath.Glob("../../jepsen/*.sh")
	for _, name := range append(scripts, "../../.ci/run", "../../.ci/lint", "../../.ci/api", "../../.ci/tools") {
		if text := readFile(t, name); builds.MatchString(text) && !regexp.MustCompile(`(?m)^source .*\.ci/flags\.sh`).MatchString(text) {
			t.Errorf("%s builds, and does not source .ci/flags.sh", strings.TrimPrefix(name, "../../"))
		}
	}
}
