package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/leftout"
)

// shellBlock matches the commands of a page.
var shellBlock = regexp.MustCompile("(?s)```sh\n(.*?)```")

// sqlBlock matches a job in SQL.
var sqlBlock = regexp.MustCompile("(?s)```sql\n(.*?)```")

// elsewhere are commands of these pages that other tests run: TestGoInstallGivesABinaryThatRunsTheREADMEsJob, TestTheDemoEndsWithEqualRowsDespiteItsFaults, TestTheCommandEndsAsPromisedAndLeavesNothing, and the suite itself.
var elsewhere = regexp.MustCompile(`^(go install |go run ./cmd/watershed demo$|go run ./jepsen$|go test |jepsen/suite\.sh)`)

// This test runs the commands of the README and then of docs/overview.md as they are printed, in a clean directory that holds
// the examples. `dev` runs beside what comes behind it, as in a terminal of its own.
func TestTheREADMERunsAsPrinted(t *testing.T) {
	t.Parallel()
	needPsql(t, "the README's commands")
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	var page []byte
	for _, name := range []string{"README.md", "docs/overview.md"} {
		text, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			t.Fatal(err)
		}
		page = append(page, text...)
	}
	dir, env := t.TempDir(), shellEnvironment(t)
	if err := os.Symlink(filepath.Join(root, "examples"), filepath.Join(dir, "examples")); err != nil {
		t.Fatal(err)
	}
	said, ran, psql := map[string]string{}, 0, "false"
	for _, block := range tutorialStep.FindAllSubmatch(page, -1) {
		for line := range strings.Lines(string(block[1])) {
			line = strings.TrimSpace(line)
			switch {
			case elsewhere.MatchString(line):
				continue
			case strings.HasPrefix(line, "watershed dev --data ./try"):
				flags := strings.Fields(strings.ReplaceAll(line, "examples/", root+"/examples/"))
				startDev(t, filepath.Join(dir, "try"), flags[4:]...)
				continue
			case strings.HasPrefix(line, "export "):
				out := shell(t, dir, env, line+"; printf %s \"$WATERSHED_ENDPOINT\"")
				env = append(env, "WATERSHED_ENDPOINT="+out)
				continue
			case strings.HasPrefix(line, "psql "):
				psql = line
			}
			said[line] = shell(t, dir, env, line)
			if shown := string(block[2]); shown != "" && said[line] != shown {
				t.Errorf("%s printed:\n%swant:\n%s", line, said[line], shown)
			}
			ran++
		}
	}
	if ran < 11 || !strings.Contains(said["watershed table get visits home"], "5") {
		t.Errorf("%d commands, which said %q", ran, said)
	}
	await(t, settleWithin, "rows of what was produced", func() (bool, string) {
		rows := shell(t, dir, env, psql)
		return strings.Contains(rows, " 584.90 |"), rows
	})
	if example, err := os.ReadFile(filepath.Join(root, "examples/shop/revenue.sql")); err != nil || !strings.Contains(string(example), sqlBlock.FindStringSubmatch(string(page))[1]) {
		t.Errorf("the README's job is not that of the examples: %v", err)
	}
}

func needPsql(t *testing.T, what string) {
	t.Helper()
	if _, err := exec.LookPath("psql"); err != nil {
		leftout.Skip(t, what, err)
	}
}

// shell runs a line as a shell does, and returns what it printed; it must succeed.
func shell(t *testing.T, dir string, env []string, line string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), commandWithin)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-euc", line)
	cmd.Dir, cmd.Env = dir, env
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatal(fmt.Errorf("%s: %w\n%s", line, err, out))
	}
	return string(out)
}
