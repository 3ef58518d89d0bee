package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// The previous release is the only one from which a deployment is upgraded while it runs. Package fixtures has the data of all releases.
const (
	previousRelease = "df821e707"
	previousFormat  = 19
)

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
