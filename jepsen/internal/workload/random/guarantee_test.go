package random

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/versions"
)

const second = time.Second

// expect checks that an error has a text, or is nil if that is empty.
func expect(t *testing.T, name string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("%s: %v, want %q", name, err, want)
	}
}

// counted returns a record with the count of a key, or a tombstone for 0. Its second is also its offset and its revision.
func counted(key string, n, at int) record {
	r := record{Record: stream.Record{Region: "west", Offset: int64(at), Arrived: time.Duration(at) * second}}
	r.version = versions.Version{ID: versions.ID{Key: key}, Rank: versions.Rank{Revision: uint64(at)}, Retracted: n == 0}
	if n > 0 {
		r.row = row(fmt.Sprintf("k=%s n=%d", key, n))
	}
	return r
}

func TestEachWrongJourneyOfAGroupIsFound(t *testing.T) {
	a, b, c, onlyEast := counted("a", 1, 5), counted("b", 1, 25), counted("c", 1, 31), counted("d", 1, 29)
	for name, test := range map[string]struct {
		form       form
		east, west []record // what it has read, before and after its move at 30 s
		faults     []journal.Fault
		removed    []string
		want       string
	}{
		"an exact move":            {form: appends, east: []record{a, b}, west: []record{c}},
		"the last seconds again":   {form: appends, east: []record{a, b}, west: []record{b, c}},
		"from the end":             {form: appends, east: []record{a}, want: "missed 2 rows"},
		"from the beginning":       {form: appends, east: []record{a, b}, west: []record{a, b, c}, want: "25 s before its move"},
		"the same during a fault":  {form: appends, east: []record{a}, west: []record{a, b, c}, faults: []journal.Fault{{Begin: 20 * second}}, want: "again"},
		"no time to translate":     {form: appends, east: []record{a}, west: []record{a, b, c}, faults: []journal.Fault{{Begin: 9 * second}}},
		"long after a fault":       {form: appends, east: []record{a}, west: []record{a, b, c}, faults: []journal.Fault{{Begin: 1, End: 2}}, want: "again"},
		"a removal excuses no row": {form: appends, east: []record{a, b}, removed: []string{"east"}, want: "missed 1 rows"},
		"a skipped upsert":         {form: upserts, east: []record{a}, west: []record{c}, want: "missing"},
		"a key is never deleted":   {form: upserts, east: []record{a, b, onlyEast}, west: []record{c}, want: "not expected"},
		"it is restated":           {form: upserts, east: []record{a, b, onlyEast}, west: []record{c, counted("d", 0, 40)}},
		"its region never returns": {form: upserts, east: []record{a, b, onlyEast}, west: []record{c}, removed: []string{"east"}},
	} {
		j := journey{stays: []stay{{"east", 0, test.east}, {"west", 30 * second, test.west}}, removed: test.removed}
		s := sinks{spec: &spec{form: test.form}, topics: map[string][]record{"west": {a, b, c}}, faults: test.faults}
		expect(t, name, j.judge(s, []row{a.row, b.row, c.row}), test.want)
	}
}

func TestACountMayFallOnlyWithAReason(t *testing.T) {
	topic := []record{counted("a", 1010, 30), counted("a", 11, 40), counted("a", 1011, 41)}
	restored := func(region string, at time.Duration) []journal.Fault {
		return []journal.Fault{{End: at + second, Forgot: &journal.Amnesia{Region: region, To: at}}}
	}
	for name, test := range map[string]struct {
		writer  spec
		changed time.Duration
		faults  []journal.Fault
		want    string
	}{
		"without one":                {changed: time.Hour, want: "has fallen"},
		"its writer has a ttl":       {changed: time.Hour, writer: spec{ttl: true}},
		"the query has changed":      {changed: 35 * second},
		"its region is restored":     {changed: time.Hour, faults: restored("west", 35*second)},
		"it was restored long ago":   {changed: time.Hour, faults: restored("west", second), want: "has fallen"},
		"another region is restored": {changed: time.Hour, faults: restored("east", 35*second), want: "has fallen"},
	} {
		s := sinks{spec: &spec{form: upserts, writer: &test.writer}, unchangedUntil: test.changed, faults: test.faults}
		expect(t, name, s.judgeStream(topic), test.want)
	}
}

func TestABeatCountsOnce(t *testing.T) {
	key, number := beatOf(event(1, "t000017-us", 1, time.Time{}))
	if key != "t000017-us" || number != 17 {
		t.Fatalf("the beat is %q, number %d", key, number)
	}
	for want, rows := range map[string][]row{
		"":        {"k=t000017-us n=1", "k=k1 n=9"},
		"0 times": {"k=t000017-eu n=1"},
		"2 times": {"id=1 k=t000017-us", "id=1 k=t000017-us"},
		"3 times": {"k=t000017-us n=3"},
	} {
		expect(t, fmt.Sprint(rows), (&spec{fanOut: 1}).judgeBeats([]string{key}, rows), want)
	}
}

func TestASharedFolderMustEndWithTheHighestVersions(t *testing.T) {
	version := func(n int, epoch uint64) outlet.Version {
		return outlet.Version{Version: versions.Version{Rank: versions.Rank{Epoch: epoch}, Text: fmt.Sprintf(`{"n":%d}`, n)}}
	}
	for want, contents := range map[string]outlet.Contents{
		"":               {Versions: []outlet.Version{version(5, 2), version(3, 1)}},
		"missing":        {Versions: []outlet.Version{version(3, 2), version(5, 1)}},
		"a bad manifest": {Versions: []outlet.Version{version(5, 2)}, Flaws: []string{"a bad manifest"}},
	} {
		expect(t, want, (&spec{columns: []column{countColumn}}).judgeFolder(contents, []row{"n=5"}), want)
	}
}

func TestAStarvedRegionMustFailItsHealthCheck(t *testing.T) {
	for name, test := range map[string]struct {
		region           string
		at               time.Duration
		isolated, shared bool
		want             string
	}{
		"before it can know":     {region: "east", at: 9 * second},
		"later":                  {region: "east", at: 15 * second, want: "passes /freshz"},
		"after the fault":        {region: "east", at: 21 * second},
		"another region":         {region: "west", at: 15 * second},
		"others may be as stale": {region: "east", at: 15 * second, shared: true},
		"it can't know that":     {region: "east", at: 15 * second, shared: true, isolated: true, want: "passes /freshz"},
	} {
		faults := []journal.Fault{{Starved: &journal.Starvation{Region: "east", To: 20 * second, Isolated: test.isolated}}}
		if test.shared {
			faults = append(faults, journal.Fault{Begin: second})
		}
		_, err := judgePasses([]pass{{"node", test.region, test.at, test.at}}, faults, staleWithin)
		expect(t, name, err, test.want)
	}
}

func TestARestatedUpsertMayRepeatAndMayNotGoBack(t *testing.T) {
	for want, again := range map[string]record{"": counted("a", 5, 2), "has fallen": counted("a", 4, 3), "after a higher one": counted("a", 5, 1)} {
		again.Headers = map[string]string{"restated": "true"}
		s := sinks{spec: &spec{form: upserts}, unchangedUntil: time.Hour}
		expect(t, want, s.judgeStream([]record{counted("a", 5, 2), again}), want)
	}
}
