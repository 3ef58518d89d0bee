package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/long"
)

const module = "github.com/watershed-db/watershed"

// This test installs the module by its name, as a user does who has no checkout, and runs an example job. The
// repository stands in for the one on GitHub, and the module cache for the proxy. No package of ours is in the build cache under that
// version, so they are compiled without optimization. The libraries are there, with the settings in GOFLAGS.
func TestGoInstallGivesABinaryThatRunsTheREADMEsJob(t *testing.T) {
	t.Parallel()
	long.Test(t, "it builds everything once more")
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	run := func(env []string, name string, args ...string) string {
		t.Helper()
		cmd := exec.Command(name, args...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), env...)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
		}
		return strings.TrimSpace(string(out))
	}
	repository := filepath.Join(dir, "watershed.git")
	run(nil, "git", "clone", "-q", "--bare", root, repository)
	commit := run(nil, "git", "-C", root, "rev-parse", "HEAD")
	cache := run(nil, "go", "env", "GOMODCACHE")
	run([]string{
		"GOBIN=" + dir, "GOMODCACHE=" + filepath.Join(dir, "modules"), "GOFLAGS=-modcacherw " + os.Getenv("GOFLAGS"),
		"GOPROXY=file://" + filepath.Join(cache, "cache", "download"), "GONOPROXY=" + module, "GOSUMDB=off", "GOVCS=*:git",
		"GIT_CONFIG_COUNT=1", fmt.Sprintf("GIT_CONFIG_KEY_0=url.%s.insteadOf", repository), "GIT_CONFIG_VALUE_0=https://" + module,
	}, "go", "install", "-trimpath", "-ldflags=-w", "-gcflags="+module+"/...=-N -l -dwarf=false", module+"/cmd/watershed@"+commit)

	examples := filepath.Join(root, "examples", "surge")
	rows := run(nil, filepath.Join(dir, "watershed"), "run", "--job", filepath.Join(examples, "surge.yaml"),
		"--input", "ride-requests="+filepath.Join(examples, "ride-requests.jsonl"), "--input", "driver-pings="+filepath.Join(examples, "driver-pings.jsonl"))
	if lines := strings.Split(rows, "\n"); len(lines) != 24 || !strings.HasPrefix(lines[0], `{"window_start":"2026-06-01T08:00:00Z"`) {
		t.Errorf("%d rows:\n%s", len(lines), rows)
	}
}
