package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/jepsen/child"
)

// asCommand makes the test binary the command, also in the processes that the command starts.
const asCommand = "JEPSEN_TEST_AS_COMMAND"

func TestMain(m *testing.M) {
	if os.Getenv(asCommand) != "" {
		main()
		return
	}
	m.Run()
}

// trial is one run of the command, with a temporary folder of its own.
type trial struct {
	*child.Process
	cmd      *exec.Cmd
	tmp, out string
	said     child.Tail
}

func start(t *testing.T, args ...string) *trial {
	t.Helper()
	r := &trial{tmp: t.TempDir(), out: t.TempDir()}
	r.cmd = exec.Command(os.Args[0], append(args, "--out", r.out)...)
	r.cmd.Stdout, r.cmd.Stderr, r.cmd.Env = &r.said, &r.said, append(os.Environ(), asCommand+"=1", "TMPDIR="+r.tmp)
	var err error
	r.Process, err = child.Start(r.cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Kill)
	return r
}

// processes returns the command lines that name the trial's folder.
func (r *trial) processes() (found string) {
	files, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, name := range files {
		if line, _ := os.ReadFile(name); strings.Contains(string(line), r.tmp) {
			found += strings.ReplaceAll(string(line), "\x00", " ") + "\n"
		}
	}
	return found
}

// ends waits for the command's end with a status and texts, and until nothing of it is left.
func (r *trial) ends(t *testing.T, status int, texts ...string) {
	t.Helper()
	<-r.Done()
	if got := r.cmd.ProcessState.ExitCode(); got != status {
		t.Errorf("status %d, want %d:\n%s", got, status, &r.said)
	}
	for _, text := range texts {
		if !strings.Contains(r.said.String(), text) {
			t.Errorf("it has not said %q:\n%s", text, &r.said)
		}
	}
	await(t, "nothing is to be left", func() (bool, error) {
		files, _ := os.ReadDir(r.tmp)
		mounts, _ := os.ReadFile("/proc/mounts")
		left := r.processes()
		return len(files) == 0 && left == "" && !strings.Contains(string(mounts), r.tmp), fmt.Errorf("%v %s", files, left)
	})
}

func await(t *testing.T, what string, done func() (bool, error)) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	if err := workload.Await(ctx, what, done); err != nil {
		t.Fatal(err)
	}
}

func TestTheCommandEndsAsPromisedAndLeavesNothing(t *testing.T) {
	long.Test(t, "it runs deployments")
	binary := filepath.Join(t.TempDir(), "watershed")
	if out, err := exec.Command("go", "build", "-o", binary, "../cmd/watershed").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	small := []string{"--topology", "1x1", "--workload", "crdts", "--servers", "none"}
	for name, c := range map[string]struct {
		signal syscall.Signal
		flags  []string
		status int
		texts  []string
	}{
		"Ctrl-C":               {syscall.SIGINT, nil, undecided, []string{"Interrupted", "report.html"}},
		"SIGKILL":              {syscall.SIGKILL, nil, -1, nil},
		"SIGKILL with proxies": {syscall.SIGKILL, []string{"--proxies"}, -1, []string{"proxies on loopback"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel() // also two runs at once
			r := start(t, slices.Concat(small, c.flags, []string{"--watershed", binary, "--for", "1h"})...)
			await(t, "a node is to run", func() (bool, error) { return r.Ended() || strings.Contains(r.processes(), "node --config"), nil })
			r.Signal(c.signal)
			r.ends(t, c.status, c.texts...)
		})
	}
	t.Run("a violation", func(t *testing.T) {
		t.Parallel()
		// At its second start, this node says what a wrong one would.
		wrong, file := filepath.Join(t.TempDir(), "wrong"), filepath.Join(t.TempDir(), "schedule.yaml")
		script := fmt.Sprintf("#!/bin/sh\n[ -e \"$3.ran\" ] && echo replicas differ\n[ $1 = node ] && touch \"$3.ran\"\nexec %q \"$@\"\n", binary)
		steps := "topology: 1x1\nworkloads: [crdts]\nlength: 1s\nsteps: [{fault: freeze, on: [all]}, {at: 100ms, fault: kill, on: [all]}]"
		if err := errors.Join(os.WriteFile(wrong, []byte(script), 0o700), os.WriteFile(file, []byte(steps), 0o600)); err != nil {
			t.Fatal(err)
		}
		r := start(t, "--watershed", wrong, "--schedule", file)
		shrunk := filepath.Join(r.out, "seed-0", "shrunk.yaml")
		r.ends(t, violated, "replicas differ", "--schedule "+shrunk)
		if text, err := os.ReadFile(shrunk); !strings.HasSuffix(string(text), "steps:\n  - {at: 100ms, fault: kill, on: [all]}\n") {
			t.Errorf("it is shrunk to %s, %v", text, err)
		}
		for _, name := range []string{"report.html", "seed-0/us-east-1.log"} {
			if text, err := os.ReadFile(filepath.Join(r.out, name)); !strings.Contains(string(text), "replicas differ") {
				t.Errorf("%s does not show it: %v", name, err)
			}
		}
	})
}
