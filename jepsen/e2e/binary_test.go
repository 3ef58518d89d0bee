package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/jepsen/browser"
	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/pulsar"
	"github.com/watershed-db/watershed/jepsen/s3"
)

const (
	// binaryEnv names a binary to test instead of one that is built here.
	binaryEnv = "WATERSHED_BINARY"
	// flagsEnv holds flags for the build, such as -race.
	flagsEnv = "WATERSHED_BUILD_FLAGS"
)

// built is the folder that holds the binary once it is built.
var built string

func TestMain(m *testing.M) {
	if os.Getenv("WATERSHED_SOCKET") != "" {
		serveDigits()
	}
	dir, err := os.MkdirTemp("", "watershed-e2e-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	built = dir
	races := filepath.Join(dir, "race")
	err = errors.Join(os.Setenv("GORACE", "log_path="+races), s3.SetCredentials()) // the first is read by processes that are built with -race
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	status := m.Run()
	browser.Close()
	pulsar.CloseShared()
	if !sayRaces(races) {
		status = 1
	}
	if err := os.RemoveAll(dir); err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	os.Exit(status)
}

// sayRaces prints what processes have found of data races in files of a name with their pids behind it; false if there is any.
func sayRaces(name string) (none bool) {
	files, err := filepath.Glob(name + ".*")
	for _, file := range files {
		text, e := os.ReadFile(file)
		err = errors.Join(err, e)
		fmt.Fprintf(os.Stderr, "%s\n", text)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	return err == nil && len(files) == 0
}

var build = sync.OnceValues(func() (string, error) {
	if path := os.Getenv(binaryEnv); path != "" {
		return filepath.Abs(path)
	}
	path := filepath.Join(built, "watershed")
	args := append([]string{"build", "-o", path}, strings.Fields(os.Getenv(flagsEnv))...)
	cmd := exec.Command("go", append(args, "../../cmd/watershed")...)
	if slices.Contains(args, "-race") {
		cmd.Env = append(os.Environ(), "CGO_ENABLED=1")
	}
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("build watershed: %w\n%s", err, out)
	}
	return path, nil
})

// binary returns the path of the watershed under test; that makes the test a long one.
func binary(t testing.TB) string {
	t.Helper()
	long.Test(t, "it drives processes")
	path, err := build()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// commandWithin bounds a command that is to end by itself.
const commandWithin = 3 * time.Minute

// result is what a command that ended left.
type result struct {
	stdout, stderr []byte
	status         int
}

// watershed runs a command to its end. stdin may be nil.
func watershed(t testing.TB, stdin io.Reader, args ...string) result {
	t.Helper()
	return watershedWith(t, nil, stdin, args...)
}

// watershedWith is watershed with further variables in the environment.
func watershedWith(t testing.TB, env []string, stdin io.Reader, args ...string) result {
	t.Helper()
	return watershedWithin(t, commandWithin, env, stdin, args...)
}

// watershedWithin is watershedWith for a command that must end by a deadline of its own.
func watershedWithin(t testing.TB, within time.Duration, env []string, stdin io.Reader, args ...string) result {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	cmd := exec.CommandContext(ctx, binary(t), args...)
	var stdout, stderr bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, &stdout, &stderr
	cmd.Env = append(environment(), env...)
	cmd.WaitDelay = 5 * time.Second
	p, err := child.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	err = wait(p)
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) || ctx.Err() != nil {
		t.Fatalf("watershed %s: %v: %v\n%s", strings.Join(args, " "), err, ctx.Err(), stderr.Bytes())
	}
	return result{stdout.Bytes(), stderr.Bytes(), cmd.ProcessState.ExitCode()}
}

// environment is this process's without what would change how watershed behaves, but for a seeded bug.
func environment() []string {
	var env []string
	for _, e := range os.Environ() {
		if name, _, _ := strings.Cut(e, "="); name == "WATERSHED_MUTANT" || !strings.HasPrefix(name, "WATERSHED_") {
			env = append(env, e)
		}
	}
	return env
}

// must runs a command that is to succeed, and returns what it printed.
func must(t testing.TB, args ...string) []byte {
	t.Helper()
	r := watershed(t, nil, args...)
	if r.status != 0 {
		t.Fatalf("watershed %s: status %d: %s", strings.Join(args, " "), r.status, r.stderr)
	}
	return r.stdout
}

// mustFlip runs `owner flip`. A flip reverts if the new owner is silent for half a lease, as on a busy machine. It is then tried again, twice.
func mustFlip(t testing.TB, flags ...string) {
	t.Helper()
	args := append([]string{"owner", "flip"}, flags...)
	for range 2 {
		r := watershed(t, nil, args...)
		if r.status == 0 {
			return
		}
		if said := string(r.stderr); !strings.Contains(said, "did not take over in time") && !strings.Contains(said, "of the shard did not complete") {
			t.Fatalf("watershed %s: status %d: %s", strings.Join(args, " "), r.status, said)
		}
		t.Logf("%s", r.stderr)
	}
	must(t, args...)
}

// refused asserts that a command failed with a status and one line on standard error that holds want, and printed
// nothing else.
func (r result) refused(t testing.TB, status int, want ...string) {
	t.Helper()
	if r.status != status {
		t.Errorf("status %d, want %d: %s", r.status, status, r.stderr)
	}
	if len(r.stdout) > 0 {
		t.Errorf("standard output holds %.200q", r.stdout)
	}
	line := strings.TrimSuffix(string(r.stderr), "\n")
	if line == "" || strings.Contains(line, "\n") || len(line) == len(r.stderr) {
		t.Errorf("standard error is not one line: %q", r.stderr)
	}
	for _, w := range want {
		if !strings.Contains(line, w) {
			t.Errorf("%q does not say %q", line, w)
		}
	}
}

// sameRows compares rows byte for byte and shows the first that differs.
func sameRows(t testing.TB, what string, got, want []byte) {
	t.Helper()
	if bytes.Equal(got, want) {
		return
	}
	g, w := bytes.Split(got, []byte("\n")), bytes.Split(want, []byte("\n"))
	at := 0
	for at < len(g) && at < len(w) && bytes.Equal(g[at], w[at]) {
		at++
	}
	line := func(lines [][]byte) string {
		if at < len(lines) {
			return string(lines[at])
		}
		return "(none)"
	}
	t.Errorf("%s: %d rows, want %d; row %d differs:\n got %s\nwant %s", what, len(g)-1, len(w)-1, at+1, line(g), line(w))
}
