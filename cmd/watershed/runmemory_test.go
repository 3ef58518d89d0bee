package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/long"
)

// Each run has a process of its own, since the heap that counts is the process's.
func TestARunStaysWithinItsMemoryOrSaysWhyNot(t *testing.T) {
	long.Test(t, "it fills the memory of several processes")
	const source = "{name: j, sources: [{topic: t, format: json, time: {field: ts, unit: ms}, "
	var records strings.Builder
	for i := range 60_000 {
		fmt.Fprintf(&records, `{"ts":%d,"k":"%-200d"}`+"\n", i, i*7919)
	}
	dir := files(t, map[string]string{
		"in.jsonl": records.String(),
		"sessions": source + "key: [k], aggregates: {a: min(k), b: max(k)}}], window: {session: 1h}}",
		"distinct": source + "aggregates: {n: distinct(k)}}], window: {tumbling: 1h}}",
	})
	temp := t.TempDir()
	run := func(job, tmpdir string, flags ...string) (stdout []byte, stderr string) {
		cmd := exec.CommandContext(t.Context(), os.Args[0], append([]string{"run", "--job", filepath.Join(dir, job), "--input", "t=" + dir + "/in.jsonl"}, flags...)...)
		var errs bytes.Buffer
		cmd.Env, cmd.Stderr = append(os.Environ(), commandVar+"=1", "TMPDIR="+tmpdir), &errs
		stdout, err := cmd.Output()
		if (err == nil) != (errs.Len() == 0) || strings.Count(errs.String(), "\n") > 1 {
			t.Fatalf("%s %v: %v\n%s", job, flags, err, &errs)
		}
		return stdout, errs.String()
	}
	want, _ := run("sessions", temp+"/missing") // without a folder, what fits stays in memory
	if got, stderr := run("sessions", temp+"/missing", "--memory", "96MiB", "--temp-dir", temp); bytes.Count(want, []byte("\n")) != 60_000 || !bytes.Equal(got, want) {
		t.Errorf("%d bytes of rows, and %d with --memory: %s", len(want), len(got), stderr)
	}
	for says, args := range map[string][]string{
		"--temp-dir":                          {"sessions", temp + "/missing", "--memory", "96MiB"},
		"the memory limit is 96MiB: raise --": {"distinct", temp, "--memory", "96MiB"},
		"want at least 96MiB":                 {"distinct", temp, "--memory", "1MiB"},
		"want an existing directory":          {"distinct", temp, "--temp-dir", temp + "/missing"},
	} {
		if out, stderr := run(args[0], args[1], args[2:]...); len(out) > 0 || !strings.Contains(stderr, says) {
			t.Errorf("%v: %d bytes of rows, and %q; want %q", args, len(out), stderr, says)
		}
	}
	if left, err := os.ReadDir(temp); len(left) > 0 || err != nil {
		t.Errorf("left behind: %v, %v", left, err)
	}
}
