package play

import (
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestAStallIsAViolationAtItsBoundUnlessTheMachineExplainsIt(t *testing.T) {
	const s = time.Second
	for _, c := range []struct {
		lasts, grace time.Duration
		load         float64
		want         verdict.Status
	}{
		{s, 0, 1, verdict.Unchecked},
		{s + s/10, 0, 5, verdict.Violated},
		{10 * s, RealGrace, 1, verdict.Unchecked},
		{38 * s, RealGrace, 1, verdict.Violated},
		{38 * s, RealGrace, 5, verdict.Undecided},
	} {
		book, machine := new(verdict.Book), new(stage.Machine)
		for at := time.Duration(0); at < time.Minute; at += s / 4 {
			machine.Record(at, c.load)
		}
		judgeStall(book, journal.Stall{Gap: journal.Gap{Series: "rows", From: s, To: s + c.lasts}, Allowed: s}, c.grace, nil, machine)
		if got := book.Of(verdict.Service); got.Status != c.want {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}

func TestAlarmsInALogAreViolations(t *testing.T) {
	for _, c := range []struct {
		log     string
		flipped bool
		want    verdict.Status
	}{
		{"[INFO] started\n", false, verdict.Held},
		{"[INFO] started\npanic: nil map\n", false, verdict.Violated},
		{"====\nWARNING: DATA RACE\nRead at\n", false, verdict.Violated},
		{"[ERROR] replicas differ: shard=1", true, verdict.Violated},
		{"[ERROR] the replica is damaged and out\n", false, verdict.Violated},
		{"[ERROR] the replica is damaged and out\n", true, verdict.Held},
	} {
		book := new(verdict.Book)
		if judgeLog(book, "n", c.log, c.flipped); verdict.Worst(book.All()) != c.want {
			t.Errorf("%q: %s, want %s", c.log, verdict.Worst(book.All()), c.want)
		}
	}
}

func TestADifferenceInAnAuditViolatesConvergence(t *testing.T) {
	for want, report := range map[verdict.Status]*watershedv1.AuditReport{
		verdict.Held:     {Cells: 3},
		verdict.Violated: {Cells: 3, Differences: []*watershedv1.AuditDifference{{Generation: "fares"}}},
	} {
		book := new(verdict.Book)
		if judgeAudit(book, "the audit", report); verdict.Worst(book.All()) != want {
			t.Errorf("%v: %v", report, book.All())
		}
	}
}
