package matrix

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/memdb"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
)

func kindNamed(name string) kind {
	k, _ := lists.Find(kinds, func(k kind) bool { return k.name == name })
	return k
}

func wantFlaw(t *testing.T, name string, flaws tables.Flaws, want string) {
	t.Helper()
	if (len(flaws) == 0) != (want == "") || (len(flaws) > 0 && !strings.Contains(flaws[0].What, want)) {
		t.Errorf("%s: %v, want %q", name, flaws, want)
	}
}

func TestEachKindOfWrongUpdateIsFound(t *testing.T) {
	h := history{logs: logs{
		{{Payer: 1, Payee: 2, Amount: 5, Sent: 10, known: 11}, {Payer: 2, Payee: 1, Amount: 3, Sent: 30, known: 31},
			{Payer: 1, Payee: 4, Amount: 2, Sent: 50, known: 51}},
		{{Payer: 3, Payee: 1, Amount: 7, Sent: 20, known: 21}, {Payer: 3, Payee: 1, Amount: 1, Sent: 25, known: 40}},
	}, states: []memdb.State{{accountsTable: {0: 5, 1: 5}}, {accountsTable: {0: 3, 1: 7}}}}
	row := func(k, v, n0, n1 int) string {
		return fmt.Sprintf(`{"k":%d,"v":%d,"version":1,"n0":%d,"n1":%d}`, k, v, n0, n1)
	}
	sink := func(row string) sighting { return sighting{by: inUpserts, rows: []string{row}} }
	query := func(rows ...string) sighting { return sighting{by: inQuery, rows: rows} }
	deletion := func(k int) sighting {
		return sighting{by: inUpserts, rows: []string{fmt.Sprintf(`{"k":%d}`, k)}, deletes: true}
	}
	restored := func(x sighting) sighting { x.at = time.Minute; return x }
	for name, c := range map[string]struct {
		kind string
		seen []sighting
		flaw string
	}{
		"right":                       {"balances", []sighting{sink(row(1, -5, 1, 0)), sink(row(1, 2, 1, 1)), query(row(1, -5, 1, 0), row(2, 5, 1, 0))}, ""},
		"a record is on its way":      {"balances", []sighting{sink(row(1, 5, 2, 1))}, ""},
		"half of a transfer":          {"balances", []sighting{sink(row(1, -5, 1, 1))}, "never true"},
		"beyond the logs":             {"balances", []sighting{sink(row(1, 6, 4, 2))}, "never true"},
		"a lane is behind":            {"balances", []sighting{sink(row(1, -2, 2, 0))}, "acknowledged earlier"},
		"that record has arrived":     {"balances", []sighting{sink(row(1, 3, 3, 1))}, "acknowledged earlier"},
		"backwards":                   {"balances", []sighting{sink(row(1, 2, 1, 1)), sink(row(1, -5, 1, 0))}, "go back"},
		"a topic after old disks":     {"balances", []sighting{sink(row(1, 2, 1, 1)), restored(sink(row(1, -5, 1, 0)))}, "go back"},
		"a query after old disks":     {"totals", []sighting{query(row(0, 0, 1, 1), row(1, 14, 1, 1)), restored(query(row(0, 0, 1, 0), row(1, 10, 1, 0)))}, ""},
		"a query of two cuts":         {"balances", []sighting{query(row(1, -5, 1, 0), row(2, 5, 1, 1))}, "one cut"},
		"a query lacks a row":         {"balances", []sighting{query(row(1, -5, 1, 0))}, "one cut"},
		"an empty answer at first":    {"balances", []sighting{query(), query(row(1, -5, 1, 0), row(2, 5, 1, 0))}, ""},
		"an empty answer later":       {"balances", []sighting{query(row(1, -5, 1, 0), row(2, 5, 1, 0)), query()}, "never gone"},
		"a query of two versions":     {"sums", []sighting{query(row(1, 7, 2, 0), strings.Replace(row(3, 7, 1, 0), `"version":1`, `"version":2`, 1))}, "two versions"},
		"a row goes":                  {"payers", []sighting{sink(row(2, -5, 1, 0)), deletion(2)}, ""},
		"a row is deleted too soon":   {"payers", []sighting{sink(row(2, -5, 1, 0)), deletion(2), sink(row(2, 2, 1, 1))}, "never gone"},
		"a row that stays is deleted": {"balances", []sighting{sink(row(1, -5, 1, 0)), restored(deletion(1))}, "never gone"},
		"a query loses a sum":         {"sums", []sighting{query(row(1, 7, 2, 0), row(3, 7, 1, 0)), query(row(1, 7, 2, 0))}, "never gone"},
		"sums of prefixes":            {"sums", []sighting{query(row(1, 7, 2, 0), row(3, 7, 1, 0))}, ""},
		"a sum skips a record":        {"sums", []sighting{query(row(1, 7, 2, 0), row(3, 1, 1, 0))}, "never true"},
		"whole transactions":          {"captured", []sighting{sink(row(0, 5, 0, 0)), query(row(0, 3, 1, 0), row(1, 7, 1, 0))}, ""},
		"half of a transaction":       {"captured", []sighting{sink(row(0, 3, 0, 0))}, "never true"},
		"beyond the database's log":   {"captured", []sighting{sink(row(0, 3, 2, 0))}, "never true"},
	} {
		judge := cuts{file: file{kind: kindNamed(c.kind), lanes: len(h.logs), firstConsistent: 1, partial: true}, history: h, regions: 1,
			forgot: []journal.Amnesia{{To: time.Second}}}
		wantFlaw(t, name, judge.judge(c.seen), c.flaw)
	}
}

func TestPartialLeavesARegionOutOnlyAroundAnOutage(t *testing.T) {
	h := history{logs: logs{{{Sent: 30 * time.Second}}, {{Sent: 20 * time.Second, known: 21 * time.Second}}}}
	for _, c := range []struct {
		begin, end time.Duration
		excused    bool
	}{{15, 25, true}, {32, 33, true}, {5, 15, false}, {40, 45, false}} {
		judge := cuts{file: file{kind: kindNamed("balances"), lanes: 2, partial: true}, history: h, regions: 2,
			faults: []journal.Fault{{Begin: c.begin * time.Second, End: c.end * time.Second}}}
		if err := judge.checkCut(cut{1, 0}, 35*time.Second); (err == nil) != c.excused {
			t.Errorf("with an outage from %d s to %d s: %v", c.begin, c.end, err)
		}
	}
}

func TestAFastClockExcusesNoReordering(t *testing.T) {
	h := history{logs: logs{{{Sent: 23 * time.Second}}, {{Sent: 20 * time.Second, known: 21 * time.Second}}}}
	for _, kind := range []string{"payers", "balances"} {
		judge := cuts{file: file{kind: kindNamed(kind), lanes: 2, partial: true}, history: h, regions: 1,
			faults: []journal.Fault{{Name: fastProducers, End: 21 * time.Second}}}
		if judge.checkCut(cut{1, 0}, time.Minute) == nil {
			t.Errorf("%s may count a record before one that was acknowledged two seconds earlier", kind)
		}
	}
}

func TestEachKindOfWrongAppendIsFound(t *testing.T) {
	// The job is replaced when its watermark is at 20 s, which is acknowledged at 30 s. Only the second version has the value 200.
	all := []row{{k: 1, t: 1000, v: 500}, {k: 2, t: 2000, v: 200}, {k: 3, t: 25_000, v: 200}, {k: 4, t: 26_000, v: 500}, {k: 5, t: 40_000, v: 500},
		{k: 6, t: 41_000, v: 200}}
	judge := finals{file{kind: kindNamed("filter")}, all, timeline{{math.MinInt64, never}, {20_000, 30_000}}}
	by := func(version int64, r row) sighting {
		return sighting{by: inAppends, rows: []string{fmt.Sprintf(`{"k":%d,"t":%d,"v":%d,"version":%d}`, r.k, r.t, r.v, version)}}
	}
	right := []sighting{by(1, all[0]), by(1, all[3]), by(2, all[4]), by(2, all[5])}
	with := func(x sighting) []sighting { return append(slices.Clone(right), x) }
	for name, c := range map[string]struct {
		seen []sighting
		flaw string
	}{
		"right":                {right, ""},
		"an earlier boundary":  {with(by(2, all[2])), ""},
		"another value":        {with(by(2, row{k: 3, t: 25_000, v: 201})), "false"},
		"below the threshold":  {with(by(1, all[2])), "false"},
		"a tombstone":          {with(sighting{by: inAppends, rows: []string{""}, deletes: true}), "can't be read"},
		"by both versions":     {with(by(2, all[3])), "twice"},
		"an alert of the past": {with(by(2, all[1])), "past"},
		"by the old job":       {[]sighting{right[0], right[1], by(1, all[4]), right[3]}, "outdated"},
	} {
		flaws, missing := judge.judgeAll(c.seen)
		wantFlaw(t, name, flaws, c.flaw)
		if missing != nil {
			t.Errorf("%s: %v", name, missing)
		}
	}
	for i := range right {
		if _, missing := judge.judgeAll(slices.Delete(slices.Clone(right), i, i+1)); missing == nil {
			t.Errorf("the lack of %v is not found", right[i])
		}
	}
}

func TestARoundSetsEachKindOfJobAgainstEachOperation(t *testing.T) {
	for n := range uint64(20) {
		pairs := map[[2]string]bool{}
		for seed := n * round; seed < (n+1)*round; seed++ {
			for _, k := range kindsOf(seed, Jobs) {
				for _, operation := range Operations(seed) {
					pairs[[2]string{k.name, operation}] = true
				}
			}
		}
		if len(pairs) != len(kinds)*len(operations) {
			t.Errorf("round %d has %d pairs", n, len(pairs))
		}
	}
}

func TestAPairCountsOnlyWithRowsOnBothSidesOfItsOperation(t *testing.T) {
	f := file{kind: kindNamed("sums"), firstConsistent: 1}
	at := func(at time.Duration, version int) sighting {
		return sighting{by: inUpserts, at: at, rows: []string{fmt.Sprintf(`{"k":1,"v":1,"n0":1,"version":%d}`, version)}}
	}
	replaced := command{operation: replace, begin: 10, end: 20, version: 2}
	if f.checkSpan([]sighting{at(5, 1), at(25, 2)}, inUpserts, replaced) != nil {
		t.Error("rows of both versions don't count")
	}
	for _, seen := range [][]sighting{{at(5, 1), at(25, 1)}, {at(15, 1), at(25, 2)}, {at(5, 1), at(15, 2)}} {
		if f.checkSpan(seen, inUpserts, replaced) == nil {
			t.Errorf("%v counts", seen)
		}
	}
}
