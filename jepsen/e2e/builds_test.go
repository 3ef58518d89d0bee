package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/long"
)

// formatCommits returns the commit of each format, and the newest format.
func formatCommits() (commits map[int]string, newest int) { return format.Commits, format.Newest }

// releases names the released commits by their formats. A release can be much later than the commit that introduced its format.
var releases = map[int]string{1: "8bd1cb2", 6: "a4078d4", 12: "139ff7e5", 16: "23dfad1a", 17: "cb6af059", 18: "aa47196d", 19: "df821e707"}

// writersOf returns the commits from which an upgrade of a format is tested.
func writersOf(number int) []string {
	commits := slices.Compact([]string{format.Commits[number], releases[number]})
	return slices.DeleteFunc(commits, func(commit string) bool { return commit == "" })
}

// The newest format may lack its commit for a while, since no commit can name itself.
func TestEveryFormatHasACommitAndAUse(t *testing.T) {
	commits, newest := formatCommits()
	if len(additions) != newest {
		t.Errorf("there are %d formats, and additions says what %d of them have added", newest, len(additions))
	}
	for format := 1; format <= newest; format++ {
		commit, named := commits[format]
		if !named && format < newest {
			t.Errorf("internal/format names no commit for format %d", format)
		}
		if named && long.Wanted() {
			inHistory(t, commit)
		}
	}
}

// inHistory fails for a commit that a fresh clone would lack, such as one that was rebased.
func inHistory(t testing.TB, commit string) {
	t.Helper()
	if out, err := exec.Command("git", "merge-base", "--is-ancestor", commit, "HEAD").CombinedOutput(); err != nil {
		t.Fatalf("commit %s is not in this clone's history; a shallow clone gets it by `git fetch --unshallow`: %v: %s", commit, err, out)
	}
}

var building sync.Mutex

// buildOf returns the path of the binary of a commit. It is built from this repository's history, once on a machine.
func buildOf(t testing.TB, commit string) string {
	t.Helper()
	binary(t)
	inHistory(t, commit)
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(cache, "watershed-release", commit)
	building.Lock()
	defer building.Unlock()
	if _, err = os.Stat(path); err != nil {
		err = buildCommit(commit, path)
	}
	if err != nil {
		t.Fatal(err)
	}
	return path
}

func buildCommit(commit, path string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	source, err := os.MkdirTemp(filepath.Dir(path), "source-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(source)
	for _, args := range [][]string{
		{"git", "-C", "../..", "archive", "--format=tar", "--output=" + filepath.Join(source, "source.tar"), commit},
		{"tar", "-C", source, "-xf", filepath.Join(source, "source.tar")},
		{"go", "build", "-C", source, "-o", "watershed-release", "./cmd/watershed"},
	} {
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", strings.Join(args, " "), err, out)
		}
	}
	return os.Rename(filepath.Join(source, "watershed-release"), path)
}
