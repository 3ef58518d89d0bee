package latency

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
)

const ms = time.Millisecond

// timelineOf returns a timeline whose events are produced at their stamps.
func timelineOf(job Job, stamps ...int64) *timeline {
	t := newTimeline(job, 0)
	for _, stamp := range stamps {
		t.add(stamp, time.UnixMilli(stamp))
	}
	return t
}

func expectLatencies(t *testing.T, line *timeline, want ...time.Duration) {
	t.Helper()
	var got []time.Duration
	for n := range line.last() {
		got = append(got, line.latency(n+1, time.Second))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the latencies are %v, want %v", got, want)
	}
}

func TestAnAppendedRowStandsOnlyForItsOwnEvent(t *testing.T) {
	line := timelineOf(Job{}, 10, 20, 30)
	line.arrive(2, time.UnixMilli(50))
	line.arrive(2, time.UnixMilli(60))
	line.arrive(3, time.UnixMilli(1031))
	expectLatencies(t, line, Missing, 30*ms, Missing)
	if line.arrive(4, time.UnixMilli(70)) {
		t.Error("a row of an event that was not produced is accepted")
	}
}

func TestAnUpdateStandsForTheEarlierEventsOfItsKey(t *testing.T) {
	line := timelineOf(Job{stride: 2}, 10, 20, 30, 40, 50)
	line.arrive(1, time.UnixMilli(15))
	line.arrive(5, time.UnixMilli(100))
	expectLatencies(t, line, 5*ms, Missing, 70*ms, Missing, 50*ms)
	if n := line.firstPending(1); n != 2 {
		t.Errorf("the first pending event is %d", n)
	}
}

func TestTheWatermarkMovesWhenEveryPartitionHasALaterEvent(t *testing.T) {
	line := timelineOf(Job{Origin: FromWatermark}, 10, 10, 20, 30, 40)
	for n := 1; n <= 3; n++ {
		line.arrive(n, time.UnixMilli(45))
	}
	expectLatencies(t, line, 15*ms, 15*ms, 5*ms, Missing, Missing)
	if line.overdue(4, time.Second) {
		t.Error("a row is overdue before the watermark has passed it")
	}
}

func TestAWindowIsTimedFromItsEnd(t *testing.T) {
	line := timelineOf(Job{Origin: FromWindowEnd}, 1200, 2000)
	line.arrive(1, time.UnixMilli(2030))
	line.arrive(2, time.UnixMilli(2990))
	expectLatencies(t, line, 30*ms, 0)
}

func TestTheEventOfARowIsItsColumnN(t *testing.T) {
	for row, want := range map[string]int{`{"n":7,"version":3}`: 7, `{"version":3,"n":12}`: 12, `{"n":null}`: 0, `{"version":3}`: 0} {
		if got, err := eventOf([]byte(row)); got != want || (err != nil) != (want == 0) {
			t.Errorf("%s: %d, %v", row, got, err)
		}
	}
}

func TestOnlyLightJobsRunSideBySide(t *testing.T) {
	jobs := []Job{{Name: "a"}, {Name: "b"}, {Name: "star", Replicated: true}, {Name: "q", Quiet: true}, {Name: "r", Quiet: true}}
	for rate, want := range map[int]string{10: "[star] 15s, [a b q r] 15s", 5000: "[a] 5s, [b] 5s, [star] 5s, [q r] 15s"} {
		rounds := lists.Map(Rounds(jobs, rate, 0), func(r Round) string {
			return fmt.Sprint(lists.Map(r.Jobs, func(j Job) string { return j.Name }), r.Duration)
		})
		if got := strings.Join(rounds, ", "); got != want {
			t.Errorf("at %d events a second the rounds are %s, want %s", rate, got, want)
		}
	}
}

func TestMissingRowsCountInPercentilesAndAreReported(t *testing.T) {
	steady := func(d time.Duration, count int) Sample { return slices.Repeat(Sample{d}, count) }
	r := Report{
		Jobs:    []Job{{Name: "a", Title: "A"}, {Name: "b", Title: "B"}, {Name: "c", Title: "C"}},
		Rates:   []int{10},
		Engines: []string{"new", "old"},
		Bound:   5 * time.Second,
		Results: map[Case]Result{
			{"a", 10, "new"}: {Sample: append(steady(50*ms, 98), Missing, Missing), Cores: 0.3},
			{"a", 10, "old"}: {Sample: steady(1000*ms, 100), Cores: 0.2},
			{"b", 10, "new"}: {Sample: Sample{20 * ms, 10 * ms, 500 * ms}},
			{"b", 10, "old"}: {Sample: steady(Missing, 3)},
			{"c", 10, "new"}: {},
		},
	}
	const head = "| job | events/s | new | old | ratio to old |\n|---|---|---|---|---|\n"
	want := head + `| A | 10 | 50 / > 5000 (2 of 100 not in 5 s) | 1000 / 1000 | 0.050 / > 5.00 |
| B | 10 | 20 / 500 (of 3) | none in 5 s | < 0.004 / < 0.10 |
| C | 10 | failed | n/a | - |
`
	if got := r.Latencies(); got != want {
		t.Errorf("the latencies are\n%swant\n%s", got, want)
	}
	if got := r.Cores(); got != head+"| A | 10 | 0.30 | 0.20 | 1.50 |\n" {
		t.Errorf("the cores are\n%s", got)
	}
}
