package e2e

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func startingJob(name, more string) string {
	return fmt.Sprintf(`name: %s
sources:
  - {topic: taps, format: json, time: {field: ts, unit: ms}, max_future: 2s, idle_after: 1s, key: [who], aggregates: {n: count()}}
window: {hopping: 3s, every: 1s}
%s
`, name, more)
}

// taps is two regions whose jobs read the topic taps.
type taps struct {
	t *testing.T
	*dev
	*traffic
}

// produce writes an event for each tenth of a second to both regions. Each is a second ahead of its timestamp.
func (x taps) produce(from time.Time, d time.Duration) {
	x.t.Helper()
	for _, cl := range x.clients {
		var records []*kgo.Record
		for i := range int32(d / (100 * time.Millisecond)) {
			at := from.Add(time.Duration(i) * 100 * time.Millisecond)
			records = append(records, &kgo.Record{Topic: "taps", Partition: i % 2, Timestamp: at,
				Value: fmt.Appendf(nil, `{"ts":%d,"who":%d}`, at.Add(time.Second).UnixMilli(), i%3)})
		}
		noError(x.t, cl.ProduceSync(x.t.Context(), records...).FirstErr())
	}
}

func (x taps) ask(region string, args ...string) []byte {
	x.t.Helper()
	return must(x.t, append(args, x.endpoint(region)...)...)
}

type tapsSource struct {
	Idle             bool
	Behind           int64
	Events, Filtered int
}

// await waits until a region has a job in a state, and the sum over its four sources fulfils a condition. It is idle if any of them is.
func (x taps) await(region, name, state string, cond func(sum tapsSource) bool) {
	x.t.Helper()
	await(x.t, settleWithin, name+" in "+region, func() (bool, string) {
		r := watershed(x.t, nil, append([]string{"job", "show", name, "--output", "json"}, x.endpoint(region)...)...)
		var job struct {
			State   string
			Sources []tapsSource
		}
		var sum tapsSource
		err := json.Unmarshal(r.stdout, &job)
		for _, s := range job.Sources {
			sum = tapsSource{sum.Idle || s.Idle, sum.Behind + s.Behind, sum.Events + s.Events, sum.Filtered + s.Filtered}
		}
		return err == nil && job.State == state && len(job.Sources) == 4 && cond(sum), fmt.Sprintf("%+v %s", job, r.stderr)
	})
}

// awaitAsWhole waits until a job has exactly the rows that the job whole has from the job's start on, and returns that start.
func (x taps) awaitAsWhole(name string) string {
	x.t.Helper()
	var job struct{ Start string }
	noError(x.t, json.Unmarshal(x.ask(east, "explain", name, "--output", "json"), &job))
	want := string(x.ask(east, "query", "whole", "--from", job.Start, "--output", "csv"))
	for _, region := range x.regions() {
		await(x.t, settleWithin, "the rows of "+name+" in "+region, func() (bool, string) {
			r := watershed(x.t, nil, append([]string{"query", name, "--output", "csv"}, x.endpoint(region)...)...)
			return string(r.stdout) == want && strings.Count(want, "\n") > 10, fmt.Sprintf("%s%s\nwant:\n%s", r.stdout, r.stderr, want)
		})
	}
	return job.Start
}

func TestAJobStartsAndPausesAlikeInARegionThatHearsOfItLate(t *testing.T) {
	t.Parallel()
	d := startDev(t, t.TempDir(), "--regions", east+","+west, "--nodes", "1", "--shards", "2", "--partitions", "2", "--job", writeJob(t, startingJob("whole", "")))
	x, began := taps{t, d, newTraffic(t, d.deployment, nil, "rows")}, time.Now().Truncate(time.Second).Add(-time.Minute)
	x.produce(began, 40*time.Second)
	d.order("cut", east, west)
	start := began.Add(20500 * time.Millisecond).Format(time.RFC3339Nano)
	x.ask(east, "job", "apply", writeJob(t, startingJob("later", "start: "+start+"\nemit: {from: owner, sinks: [{kafka: {topic: rows}}]}")),
		writeJob(t, startingJob("fresh", "start: latest")))
	now := time.Now()
	x.produce(now, 10*time.Second)
	d.order("heal", east, west)
	x.await(east, "whole", "running", func(sum tapsSource) bool { return sum.Events == 1000 })
	first := x.awaitAsWhole("later")
	x.awaitAsWhole("fresh")
	x.await(west, "later", "running", func(sum tapsSource) bool { return sum.Events == 620 && sum.Filtered == 20 && sum.Idle })
	x.consume(east, settleWithin, "the first window's rows", func(rec *kgo.Record) (bool, string) {
		var row struct {
			Start time.Time `json:"window_start"`
		}
		if noError(t, json.Unmarshal(rec.Value, &row)); row.Start.Before(began.Add(21 * time.Second)) {
			t.Errorf("the job starts at %s, and has sent %s", first, rec.Value)
		}
		return row.Start.After(now), string(rec.Value)
	}, "rows")

	x.ask(west, "job", "pause", "later")
	for _, region := range d.regions() {
		x.await(region, "later", "paused", func(sum tapsSource) bool { return !sum.Idle })
	}
	x.produce(now.Add(10*time.Second), 5*time.Second)
	x.await(east, "whole", "running", func(sum tapsSource) bool { return sum.Events == 1100 })
	x.await(east, "later", "paused", func(sum tapsSource) bool { return sum.Events == 620 && sum.Behind == 50 })
	if metric(t, d.Regions[east].HTTP[0], `watershed_job_paused{job_name="later"}`) != 1 {
		t.Error("the metric does not show the pause")
	}
	if said := x.ask(east, "job", "resume", "later", "--rate", "100", "--output", "table"); !slices.Contains(strings.Fields(string(said)), "100") {
		t.Errorf("resume says %s", said)
	}
	if metric(t, d.Regions[east].HTTP[0], `watershed_job_rate_limit{job_name="later"}`) != 100 {
		t.Error("the metric does not show the limit")
	}
	x.awaitAsWhole("later")
}
