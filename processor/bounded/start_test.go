package bounded

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

func startJob(window, start string) string {
	return fmt.Sprintf(`name: rides
start: %s
sources:
  - {topic: rides, format: json, time: {field: ts, unit: ms}, out_of_orderness: 1s, key: [k], aggregates: {n: count()}}
window: %s
`, start, window)
}

// scattered returns events of a few keys from a time on, about a step apart, some of them late.
func scattered(from, step int64) (lines [][]byte) {
	random := rand.New(rand.NewPCG(1, 2))
	for i := range int64(600) {
		lines = append(lines, fmt.Appendf(nil, `{"ts":%d,"k":%d}`, from+i*step-random.Int64N(30*step), random.IntN(20)))
	}
	return lines
}

// rowsFrom returns a job's rows of the windows that begin at or after a time.
func rowsFrom(t *testing.T, j *plan.Plan, lines [][]byte, from int64) (printed []string, stats Stats) {
	t.Helper()
	cfg := config(t, lines)
	cfg.Job = j
	r, err := New(cfg)
	if err == nil {
		stats, err = r.Read(t.Context())
	}
	if err == nil {
		err = r.Rows(func(row *rows.Row) error {
			if row.Start >= from {
				printed = append(printed, string(rows.NewJSON(j.Last()).AppendRow(nil, row, true)))
			}
			return nil
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	return printed, stats
}

func TestRowsFromAStartAreThoseOfAFullRead(t *testing.T) {
	long.Test(t, "it tries many random cases")
	const day = 24 * 3600_000
	first := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
	for window, step := range map[string]int64{
		"{tumbling: 5s}": 100, "{tumbling: 5s, offset: 2s}": 100, "{hopping: 6s, every: 2s}": 100, "{hopping: 7s, every: 3s}": 100,
		"{cumulative: 10s, every: 2s}": 100, "{session: 2s}": 100, "{hopping: 3d, every: 1d, zone: Europe/Zurich}": day / 10, "{tumbling: 1mo}": day,
	} {
		t.Run(window, func(t *testing.T) {
			lines, whole := scattered(first, step), parse(t, startJob(window, "earliest"))
			for start := first + 200*step; start < first+300*step; start += 5 * step {
				j := parse(t, startJob(window, time.UnixMilli(start).UTC().Format(time.RFC3339Nano)))
				from := j.FirstWindow(start)
				if !strings.Contains(window, "session") {
					from = start // no window that begins in between may be missing
				}
				want, all := rowsFrom(t, whole, lines, from)
				got, stats := rowsFrom(t, j, lines, crdt.MinTime)
				if len(want) == 0 || !slices.Equal(got, want) {
					t.Fatalf("from %d on:\n%s\nwant:\n%s", start, strings.Join(got, "\n"), strings.Join(want, "\n"))
				}
				if stats.Filtered < 100 || stats.Events != all.Events {
					t.Fatalf("from %d on: %+v", start, stats)
				}
			}
		})
	}
}

func TestAGlobalWindowCountsTheEventsFromItsStart(t *testing.T) {
	lines := [][]byte{[]byte(`{"ts":1499,"k":1}`), []byte(`{"ts":1500,"k":1}`), []byte(`{"ts":1499,"k":2}`)}
	rows, stats := rowsFrom(t, parse(t, startJob("{global: true}", "1970-01-01T00:00:01.5Z")), lines, crdt.MinTime)
	if len(rows) != 1 || !strings.Contains(rows[0], `"n":1`) || stats.Filtered != 2 {
		t.Errorf("%v, %+v", rows, stats)
	}
}

func TestARunTakesAllEventsOfAJobThatStartsLatestAndSaysSo(t *testing.T) {
	cfg := config(t, scattered(0, 100))
	cfg.Job = parse(t, startJob("{tumbling: 5s}", "latest"))
	r, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	stats, err := r.Read(t.Context())
	if warnings := strings.Join(r.Warnings(), "\n"); err != nil || stats.Filtered > 0 || !strings.Contains(warnings, "start is latest") {
		t.Errorf("%+v, %v: %s", stats, err, warnings)
	}
}
