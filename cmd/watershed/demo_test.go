package main

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"os/signal"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/cmd/watershed/internal/demo"
	"github.com/watershed-db/watershed/internal/long"
)

// commandVar makes this process run a command line instead of the tests, since commands start further processes of their own.
const commandVar = "WATERSHED_TEST_COMMAND"

func TestMain(m *testing.M) {
	if os.Getenv("WATERSHED_SOCKET") != "" {
		serveParts()
	}
	if os.Getenv(commandVar) != "" {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		status := execute(ctx, os.Args[1:], os.Stdout, os.Stderr)
		stop()
		os.Exit(status)
	}
	os.Exit(m.Run())
}

func TestTheDemoEndsWithEqualRowsDespiteItsFaults(t *testing.T) {
	long.Test(t, "the demo takes half a minute")
	t.Setenv(commandVar, "1")
	t.Setenv("TMPDIR", t.TempDir())
	out, stderr, status := watershed(t, "demo", "--duration", "20s", "--rate", "400", "--output", "json")
	var v demo.Report
	if err := json.Unmarshal(out, &v); err != nil || status != 0 {
		t.Fatalf("status %d, %v\n%s%s", status, err, out, stderr)
	}
	if !v.OK || !v.Alike || !v.Sink.Equal || v.Windows < 3 || v.Rows < 50 || v.Events.Late == 0 || v.Events.Implausible == 0 ||
		v.Drill.Killed == "" || v.Drill.Heal <= 0 || v.Drill.Restart <= 0 || v.Drill.Flipped != "eu-west" || v.Drill.Lost != "eu-west" ||
		v.Drill.Takeover <= 0 || v.Drill.Rejoined <= 0 || v.FirstNewRow <= 0 {
		t.Errorf("%s%s", out, stderr)
	}
	requireTheREADMEsLines(t, v.Table())
	if g := v.Group; g == nil || len(g.Regions) != 2 || g.Lost != 0 || g.Rows != v.Rows {
		t.Errorf("the consumer group has not moved with all %d rows: %+v", v.Rows, g)
	}
	left, err := os.ReadDir(os.Getenv("TMPDIR"))
	if err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

// requireTheREADMEsLines checks that each line of the README's excerpt begins a line of a report. Numbers differ between runs.
func requireTheREADMEsLines(t *testing.T, report string) {
	t.Helper()
	page, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	excerpt := regexp.MustCompile("(?s)from its report:\n\n```text\n(.+?)\n```").FindSubmatch(page)
	if excerpt == nil {
		t.Fatal("the README shows nothing of the demo's report")
	}
	number := regexp.MustCompile(`\d+`)
	for line := range strings.SplitSeq(string(excerpt[1]), "\n") {
		if !strings.Contains("\n"+number.ReplaceAllString(report, "N"), "\n"+number.ReplaceAllString(line, "N")) {
			t.Errorf("the README shows %q, but the demo prints:\n%s", line, report)
		}
	}
}

// An interrupt ends the demo at once, and nothing is left.
func TestDemoIsInterrupted(t *testing.T) {
	long.Test(t, "it starts the demo")
	t.Setenv(commandVar, "1")
	t.Setenv("TMPDIR", t.TempDir())
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
	defer cancel()
	var out, errs bytes.Buffer
	if status := execute(ctx, []string{"demo"}, &out, &errs); status == cli.StatusOK || out.Len() > 0 {
		t.Errorf("status %d, %s%s", status, out.String(), errs.String())
	}
	left, err := os.ReadDir(os.Getenv("TMPDIR"))
	if err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

func TestDemoAndDevRefuseWrongArguments(t *testing.T) {
	for _, args := range [][]string{{"--duration", "1s"}, {"--duration", "0"}, {"--keep", "--duration", "1s"}, {"--rate", "1"}, {"--output", "xml"}, {"now"}} {
		out, stderr, status := watershed(t, append([]string{"demo"}, args...)...)
		if status != cli.StatusUsage || len(out) > 0 || stderr == "" {
			t.Errorf("%q: status %d, %s%s", args, status, out, stderr)
		}
	}
	for _, args := range [][]string{{"--regions", "A"}, {"--nodes", "2"}, {"--kafka", "x"}, {"restart"}, {"cut", "a"}} {
		out, stderr, status := watershed(t, append([]string{"dev", "--data", t.TempDir()}, args...)...)
		if status != cli.StatusUsage || len(out) > 0 || stderr == "" {
			t.Errorf("%q: status %d, %s%s", args, status, out, stderr)
		}
	}
}
