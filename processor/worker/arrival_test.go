package worker

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/job"
)

func TestTheClockOfArrivalsFollowsTheRecordsAndNotTheNode(t *testing.T) {
	const stamp = 1_700_000_000_000
	for _, wrongBy := range []time.Duration{0, time.Hour, -time.Hour} {
		var c arrivalClock
		now := time.UnixMilli(stamp).Add(wrongBy)
		c.arrived(now, stamp, stamp)
		if got, want := c.through(now.Add(5*time.Second)), stamp+(5*time.Second-arrivalMargin).Milliseconds(); got != want {
			t.Errorf("with a clock that is wrong by %v, no more records are expected up to %d, want %d", wrongBy, got, want)
		}
	}
}

func TestAPromptClockWaitsAsLongAsTheSlowestRecentRecordTook(t *testing.T) {
	const ms = time.Millisecond
	now, c := time.UnixMilli(1_700_000_000_000), arrivalClock{prompt: true}
	for i, step := range []struct{ after, first, newest, want time.Duration }{
		{0, 5 * ms, 5 * ms, 5*ms + promptMargin},
		{time.Second, 500 * ms, 5 * ms, 500*ms + promptMargin}, // a producer that lingers
		{time.Second, 5 * ms, 5 * ms, 500*ms + promptMargin},
		{time.Second, time.Hour, 5 * ms, 5*ms + arrivalMargin},
		{2 * hastyFor, 7 * ms, 7 * ms, 7*ms + promptMargin},
	} {
		now = now.Add(step.after)
		if c.arrived(now, now.Add(-step.first).UnixMilli(), now.Add(-step.newest).UnixMilli()); c.lag() != step.want {
			t.Errorf("step %d: the clock is %v behind, want %v", i, c.lag(), step.want)
		}
	}
}

const arrivalJob = `
name: counts
sources:
  - topic: events
    format: json
    time: $timestamp
    processing_time: true
    key: [k]
    aggregates: {n: count()}
window: {tumbling: 1m}
`

// windowEnd is the end of a window of arrivalJob.
var windowEnd = time.UnixMilli(1_700_000_040_000)

// roundTrip is that to other regions.
const roundTrip = 150 * time.Millisecond

// quietTask returns a task whose first source has had a record 50 ms before windowEnd, and whose second has had none.
func quietTask(t *testing.T, file string, replicated bool) *task {
	b, f := newBench(t, 1), bareFeeder(t)
	j, err := job.LoadEither("job", []byte(file))
	if err != nil {
		t.Fatal(err)
	}
	f.job, f.origin, f.shards, f.w.region = j, "here", keyspace.AllShards(1), b.region
	f.w.config.Region.ID, f.w.config.Shards, f.w.config.Replicated = "here", 1, replicated
	if replicated {
		f.w.config.RoundTrip = func() time.Duration { return roundTrip }
	}
	k := newTask(f, -1)
	k.measureLink()
	k.side.start(f)
	if err := k.begin(t.Context(), b.sources); err != nil {
		t.Fatal(err)
	}
	for _, s := range k.sources {
		s.open, s.heard = true, windowEnd.Add(-time.Hour)
	}
	k.confirmEnds(windowEnd.Add(-time.Second))
	s, stamp := k.sources[0], windowEnd.Add(-50*time.Millisecond)
	if err := k.fold(s, &fetched{}, []log.Record{{Timestamp: stamp.UnixMilli(), Value: []byte(`{"k":"k"}`)}}); err != nil {
		t.Fatal(err)
	}
	k.moved(s, stamp, stamp.UnixMilli())
	return k
}

// confirmEnds has the logs say that all was read, and returns up to which time shards would then close windows.
func (t *task) confirmEnds(asked time.Time) int64 {
	for _, s := range t.sources {
		s.answer(asked, log.End{Committed: s.taken, Written: s.taken}, true)
	}
	t.detectIdle(asked)
	if slices.ContainsFunc(t.sources, func(s *source) bool { return s.state != idle }) {
		return 0
	}
	return t.idleThrough()
}

func TestTheClockClosesAWindowPromptlyUnlessThatCouldCostARecord(t *testing.T) {
	sink := func(corrections string) string {
		return arrivalJob + "emit: {sinks: [{kafka: {topic: out, form: append, corrections: " + corrections + ", columns: {k: text, n: int}}}]}"
	}
	for name, c := range map[string]struct {
		file       string
		replicated bool
		want       time.Duration
	}{
		"no sink":                        {arrivalJob, false, promptMargin},
		"corrections appended":           {sink("append"), false, promptMargin},
		"corrections rejected":           {sink("reject"), false, arrivalMargin},
		"other regions":                  {arrivalJob, true, promptMargin + roundTrip},
		"rejected, beside other regions": {sink("reject"), true, arrivalMargin},
		"a longer idle_after":            {strings.Replace(arrivalJob, "key:", "idle_after: 3s\n    key:", 1), false, 3*time.Second + promptMargin},
	} {
		k, asked := quietTask(t, c.file, c.replicated), windowEnd.Add(-40*time.Millisecond)
		for k.confirmEnds(asked) < windowEnd.UnixMilli() && asked.Sub(windowEnd) < time.Minute {
			asked = asked.Add(k.endsPause(asked))
		}
		if got := asked.Sub(windowEnd); got < c.want-50*time.Millisecond || got > c.want+askSlack {
			t.Errorf("%s: the window closes %v after its end, want %v", name, got, c.want)
		}
	}
}

func TestAFarRegionDelaysAWindowByNoMoreThanASecond(t *testing.T) {
	if c := (arrivalClock{prompt: true, link: time.Minute}); c.lag() != arrivalMargin {
		t.Errorf("the clock is %v behind", c.lag())
	}
}

// Each idle flag is a message to the other regions.
func TestASourceWithShortPausesIsNotFlaggedIdleBesideOtherRegions(t *testing.T) {
	for replicated, want := range map[bool]bool{false: true, true: false} {
		k, flags := quietTask(t, strings.Replace(arrivalJob, "1m", "1s", 1), replicated), 0
		s := k.sources[0]
		for i := range 100 {
			now := windowEnd.Add(time.Duration(i+1) * 700 * time.Millisecond)
			record := log.Record{Offset: s.taken, Timestamp: now.UnixMilli(), Value: []byte(`{"k":"k"}`)}
			if err := k.fold(s, &fetched{}, []log.Record{record}); err != nil {
				t.Fatal(err)
			}
			k.moved(s, now, record.Timestamp)
			if k.confirmEnds(now.Add(690*time.Millisecond)) != 0 {
				flags++
			}
		}
		if flags > 0 != want {
			t.Errorf("with other regions (%t) it is flagged %d times", replicated, flags)
		}
	}
}

func TestAnOpenTransactionKeepsAWindowOpenWhateverTheClockSays(t *testing.T) {
	k, asked := quietTask(t, arrivalJob, false), windowEnd.Add(2*promptMargin)
	s := k.sources[0]
	s.answer(asked, log.End{Committed: s.taken, Written: s.taken + 1}, true)
	if k.detectIdle(asked); s.state != awake {
		t.Errorf("the source's state is %d", s.state)
	}
}

func TestAShardIsToldOfAWindowsEndAgainWhenSlowRecordsHaveReachedIt(t *testing.T) {
	for _, c := range []struct {
		replicated bool
		shard      int // the node has no copy of shard 0
		told       int
		last       time.Duration
	}{
		{false, 0, 2, arrivalMargin - promptMargin},
		{true, 1, 2, arrivalMargin - promptMargin - roundTrip},
		{true, 0, 1, 0},
	} {
		k := quietTask(t, arrivalJob, c.replicated)
		k.f.w.region = newBench(t, 2).region
		to, told := &target{shard: c.shard, flaggedTo: windowEnd.UnixMilli() - 10_000}, 0
		for k.idleUpTo = to.flaggedTo; k.idleUpTo < windowEnd.UnixMilli()+10_000; k.idleUpTo += 50 {
			if k.passesClock(to) {
				to.flaggedTo, told = k.idleUpTo, told+1
			}
		}
		if after := to.flaggedTo - windowEnd.UnixMilli(); told != c.told || after != c.last.Milliseconds() {
			t.Errorf("%+v: it is told %d times, last %d ms after the end", c, told, after)
		}
	}
}

func TestAnIdleTaskAsksItsLogsNoMoreOftenForTheEndsOfWindows(t *testing.T) {
	for _, size := range []string{"10ms", "500ms", "1s", "5s", "1m"} {
		k, asks := quietTask(t, strings.Replace(arrivalJob, "1m", size, 1), false), 0
		for now := windowEnd; now.Sub(windowEnd) < 600*endsInterval; now = now.Add(k.endsPause(now)) {
			asks++
		}
		if asks > 602 {
			t.Errorf("with windows of %s it asks %d times in 600 intervals", size, asks)
		}
	}
}
