package house

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// manualWords bounds the pages below docs that people write. Words are counted as wc -w counts them, with those of code and tables.
const manualWords = 132_000

// generatedPage repeats the help of all commands.
const generatedPage = "docs/reference/commands.md"

func TestTheManualStaysBelowItsWordLimit(t *testing.T) {
	words := 0
	for name, text := range texts(t) {
		if strings.HasPrefix(name, "docs/") && path.Ext(name) == ".md" && name != generatedPage {
			words += len(strings.Fields(text))
		}
	}
	if words == 0 {
		t.Fatal("the manual is not found")
	}
	if words >= manualWords {
		t.Errorf("docs has %d words, and must stay below %d: delete a subject, or what another page says too", words, manualWords)
	}
}

// With Go's defaults, all commands of a reader share one build cache, and the shell stays as it was.
func TestThePagesThatBuildSetNoFlags(t *testing.T) {
	setting := regexp.MustCompile(`(?m)^(source .*|.*\b(CGO_ENABLED|GOFLAGS)=.*)$`)
	for _, name := range []string{"README.md", "CONTRIBUTING.md", "docs/operations/install.md"} {
		if got := setting.FindAllString(readFile(t, "../../"+name), -1); len(got) > 0 {
			t.Errorf("%s builds with %q, want Go's defaults", name, got)
		}
	}
}

func TestTheFlagsAreSetOnceAndBeforeThoseOfTheUser(t *testing.T) {
	flagsAfter := func(script string) string {
		cmd := exec.CommandContext(t.Context(), "sh", "-euc", script+"; go env GOFLAGS")
		cmd.Dir, cmd.Env = "../..", append(os.Environ(), "GOFLAGS=-tags=mine")
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return strings.TrimSpace(string(out))
	}
	once, twice := flagsAfter(". .ci/flags.sh"), flagsAfter(". .ci/flags.sh; . .ci/flags.sh")
	if !strings.HasPrefix(once, "-trimpath ") || !strings.HasSuffix(once, " -tags=mine") || twice != once {
		t.Errorf("the flags are\n%s\nand after a second time\n%s", once, twice)
	}
}

// Go compiles all packages again for other settings, which costs minutes.
func TestScriptsBuildWithTheSameFlags(t *testing.T) {
	builds := regexp.MustCompile(`(?m)^[^#\n]*\bgo (build|install|run|test|tool|vet) `)
	scripts, _ := filepath.Glob("../../jepsen/*.sh")
	benchmarks, _ := filepath.Glob("../../bench/*.sh")
	others := []string{"../../.ci/run", "../../.ci/lint", "../../.ci/api", "../../.ci/tools", "../../deploy/release.sh"}
	for _, name := range slices.Concat(scripts, benchmarks, others) {
		if text := readFile(t, name); builds.MatchString(text) && !regexp.MustCompile(`(?m)^(source|\.) .*\.ci/flags\.sh`).MatchString(text) {
			t.Errorf("%s builds, and does not source .ci/flags.sh", strings.TrimPrefix(name, "../../"))
		}
	}
}
