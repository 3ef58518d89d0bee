package nemesis

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

func TestAStepThatCannotBePlayedIsRefused(t *testing.T) {
	for step, want := range map[string]string{
		"fault: kill, on: [us-east/3, owner/leader, arbiter]":                            "",
		"fault: slow-link, on: [clients], to: [rest, webhook], by: 64kbit":               "",
		"fault: clock-drift, on: [all], by: -0.9%":                                       "",
		"fault: kil, on: [all]":                                                          "take one of kill",
		"fault: broker-errors, on: [owner/kafka], by: REQUEST_TIMED_OUT":                 "",
		"fault: broker-errors, on: [owner/kafka], by: 3s":                                "NOT_ENOUGH_REPLICAS",
		"fault: swap-addresses, on: [us-east/1, arbiter]":                                "",
		"fault: reuse-address, on: [us-east]":                                            "names no hosts",
		"fault: raise":                                                                   "need each other",
		"fault: kill":                                                                    "names no hosts",
		"fault: kill, on: [us-east/4]":                                                   `can't hit "us-east/4"`,
		"fault: kill, on: [arbiter/2]":                                                   `can't hit "arbiter/2"`,
		"fault: kill, on: [ap-south]":                                                    "us-east, eu-west, arbiter",
		"fault: kill, on: [postgres]":                                                    `can't hit "postgres"`,
		"fault: kill, on: [all], by: 3s":                                                 "takes no `by`",
		"fault: kill-server, on: [us-east]":                                              `can't hit "us-east"`,
		"fault: partition, on: [us-east]":                                                "names no hosts",
		"fault: partition, on: [rest], to: [us-east]":                                    `can't hit "rest"`,
		"fault: kill-server, on: [s3]":                                                   "needs s3 in `servers`",
		"fault: trim, on: [owner]":                                                       "needs archive in `servers`",
		"fault: abandon-region, on: [owner]":                                             "needs mirror in `servers`",
		strings.Repeat("fault: remove-region, on: [owner]}, {", 3) + "fault: add-region": "room for 3",
		"fault: empty-disk, on: [us-east]":                                               "one node",
		"fault: rescale, on: [owner], by: 0shards":                                       "as in 4shards",
		"fault: force, on: [owner]":                                                      "does not fit",
		"fault: flip, on: [arbiter]":                                                     "one region with data",
		"fault: loss, on: [us-east], to: [rest], by: 0.1":                                "as in 10%",
		"fault: delay, on: [us-east], to: [rest]":                                        "as in 200ms",
	} {
		s, err := schedule.Parse([]byte("topology: 2x3w\nworkloads: [owned]\nsteps: [{" + step + "}]"))
		if err != nil {
			t.Fatal(err)
		}
		if err := Check(s); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", step, err, want)
		}
	}
}

func TestAViolationNamesTheBuildsThatRanAtItsTime(t *testing.T) {
	faults := []journal.Fault{{Name: "kill", Begin: 1, End: 2}, {Name: "upgrade", Begin: 10, End: 20, Seen: true}}
	book := verdict.Book{Build: func(at time.Duration) string { return Builds{OldName: "v1", NewName: "v2"}.At(at, faults) }}
	book.ViolatedAt(5, verdict.Output, "a")
	book.ViolatedAt(15, verdict.Output, "b")
	book.Violated(verdict.Output, "c")
	got := lists.Map(book.Of(verdict.Output).Findings, func(f verdict.Finding) string { return f.Summary })
	want := []string{"under the old build, v1: a", "under both builds side by side: b", "found under the new build, v2: c"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
