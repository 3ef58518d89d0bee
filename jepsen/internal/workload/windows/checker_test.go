package windows

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/jepsen/oracle"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

var events = &stream.Stream{Topic: &stream.Topic{Name: "events"}, Unit: time.Second}

// world has the regions east and west. Each has one partition, whose record i has the time of second i+1 and the key k(i%2). That key
// is on shard i%2. Record 2 is garbage.
type world struct {
	*checker
	job     *job
	records []stream.Record
	whole   []oracle.Partition
	now     time.Duration
}

const logLength = 12

func newWorld(t *testing.T) *world {
	t.Helper()
	j := &job{name: "j", key: "k", retention: 2000, expiring: 1000,
		file: events.Source("key: [k]", "aggregates: {n: count()}") + "window: {tumbling: 1s}\n"}
	w := &world{checker: &checker{book: new(verdict.Book), ends: stream.Offsets{}}, job: j}
	for _, region := range []string{"east", "west"} {
		log := oracle.Partition{Region: region, Topic: events.Name}
		for i := range int64(logLength) {
			value, at := fmt.Appendf(nil, `{"ts":%d,"k":"k%d"}`, (i+1)*1000, i%2), time.Duration(i)*time.Second
			if i == 2 {
				value = []byte("garbage")
			}
			log.Records = append(log.Records, oracle.Record{Offset: i, Value: value})
			w.records = append(w.records, stream.Record{Region: region, Offset: i, Value: value, Time: time.Unix(i, 0), Arrived: at})
		}
		w.whole, w.ends[source(region)] = append(w.whole, log), logLength
	}
	w.digest()
	var err error
	j.oracle, err = oracle.New([]byte(j.file), stream.Exprs())
	if err != nil {
		t.Fatal(err)
	}
	all, err := newTruth(j, w.whole)
	if err != nil {
		t.Fatal(err)
	}
	w.truths = map[*job]truth{j: all}
	return w
}

func source(region string) oracle.Source { return oracle.Source{Region: region, Topic: events.Name} }

func (w *world) digest() { w.logs = digest(events.Name, w.records, time.Unix(0, 0), 500) }

// answer returns the right answer of a region that has read the two logs up to offsets.
func (w *world) answer(region string, east, west int64) *answer {
	w.now += time.Second
	a := &answer{query: query{job: w.job}, by: region, begin: w.now, end: w.now + time.Millisecond}
	points := stream.Offsets{source("east"): east, source("west"): west}
	watermark := min(watermarkAt(w.logs[source("east")], east), watermarkAt(w.logs[source("west")], west))
	for shard := range uint32(2) {
		state := &watershedv1.ShardState{Shard: shard, Region: region, AppliedIndex: uint64(east + west), WatermarkMs: watermark, HorizonMs: math.MinInt64}
		for s, offset := range points {
			state.Points = append(state.Points, &watershedv1.SourcePoint{Region: s.Region, Topic: s.Topic, Offset: offset,
				WatermarkMs: watermarkAt(w.logs[s], offset), Counts: w.truths[w.job].counts(s, offset)})
		}
		a.Shards = append(a.Shards, state)
	}
	result, _ := w.job.oracle.RunTo(w.whole, points) // it has run on the whole logs
	for _, r := range result.Rows {
		a.Rows = append(a.Rows, stream.Row{Line: string(r.Line), Row: &watershedv1.Row{WindowStartMs: &r.Start, WindowEndMs: &r.End,
			Revision: uint64(r.Records), Complete: r.End <= watermark, Shard: uint32(r.Start/1000+1) % 2}})
	}
	return a
}

// see has every check of a running load judge answers.
func (w *world) see(answers ...*answer) {
	for _, a := range answers {
		w.placed.learn(a.Rows)
		w.checkForm(a, 2)
		w.checkRows(a, w.whole)
		w.checkHistory(a.brief())
	}
}

func with(a *answer, changes ...func(*answer)) *answer {
	for _, change := range changes {
		change(a)
	}
	return a
}

func local(a *answer)     { a.local = true }
func inSession(a *answer) { a.session = true }
func lessARow(a *answer)  { a.Rows = a.Rows[1:] }

// watermark moves the shards' watermarks, and marks the rows by it.
func watermark(ms int64) func(*answer) {
	return func(a *answer) {
		a.Shards[0].WatermarkMs, a.Shards[1].WatermarkMs = ms, ms
		for _, r := range a.Rows {
			r.Complete = r.GetWindowEndMs() <= ms
		}
	}
}

// horizon moves the shards' horizons, and removes the rows below it. Each shard counts some records as expired.
func horizon(ms int64, expired uint64) func(*answer) {
	return func(a *answer) {
		for _, shard := range a.Shards {
			shard.HorizonMs, shard.Expired = ms, expired
		}
		a.Rows = slices.DeleteFunc(a.Rows, func(r stream.Row) bool { return r.GetWindowEndMs() <= ms })
	}
}

// silence has east's record 4 arrive long after record 3 was sent.
func (w *world) silence() {
	w.records[4].Arrived += stream.IdleAfter
	w.digest()
}

// expire lets the horizon pass east's records 4 and 5 while east is idle, and then counts some of them on each shard.
func (w *world) expire(counted uint64) {
	w.silence()
	w.see(with(w.answer("east", 4, 11), watermark(10_500), horizon(7000, 0)), with(w.answer("east", 11, 11), horizon(7000, counted)))
}

var histories = []struct {
	name     string
	violates []verdict.Promise
	play     func(w *world)
}{
	{"right answers", nil, func(w *world) { w.see(w.answer("east", 0, 0), w.answer("east", 5, 4), w.answer("west", 5, 4)) }},
	{"a row is missing", []verdict.Promise{verdict.Answers}, func(w *world) { w.see(with(w.answer("east", 5, 4), lessARow)) }},
	{"a value is wrong", []verdict.Promise{verdict.Answers}, func(w *world) {
		w.see(with(w.answer("east", 5, 4), func(a *answer) { a.Rows[0].Line = strings.Replace(a.Rows[0].Line, `"n":2`, `"n":3`, 1) }))
	}},
	{"rows are older than the points", []verdict.Promise{verdict.Answers}, func(w *world) {
		w.see(with(w.answer("east", 6, 4), func(a *answer) { a.Rows = w.answer("east", 5, 4).Rows }))
	}},
	{"a key is on two shards", []verdict.Promise{verdict.Answers}, func(w *world) {
		w.see(with(w.answer("east", 6, 4), func(a *answer) { a.Rows[2].Shard = 0 }))
	}},
	{"a shard is missing", []verdict.Promise{verdict.Answers}, func(w *world) {
		w.see(with(w.answer("east", 1, 1), func(a *answer) { a.Shards = a.Shards[:1] }))
	}},
	{"a point is beyond its log", []verdict.Promise{verdict.Answers}, func(w *world) {
		w.see(with(w.answer("east", logLength, logLength), func(a *answer) { a.Shards[0].Points[0].Offset++ }))
	}},
	{"retention removes old rows", nil, func(w *world) { w.see(with(w.answer("east", 8, 8), horizon(5500, 0))) }},
	{"retention removes rows too soon", []verdict.Promise{verdict.Answers}, func(w *world) { w.see(with(w.answer("east", 8, 8), horizon(6000, 0))) }},

	{"an open row is complete", []verdict.Promise{verdict.Complete}, func(w *world) {
		w.see(with(w.answer("east", 5, 4), func(a *answer) { a.Rows[len(a.Rows)-1].Complete = true }))
	}},
	{"the watermark passes a busy partition", []verdict.Promise{verdict.Complete}, func(w *world) {
		w.see(w.answer("west", 2, 2), with(w.answer("west", 4, 9), watermark(8500)))
	}},
	{"the watermark passes a silent partition", nil, func(w *world) {
		w.silence()
		w.see(w.answer("west", 2, 2), with(w.answer("west", 4, 9), watermark(8500)), with(w.answer("west", 6, 9), watermark(8500)))
	}},
	{"a partition stays idle after its silence", []verdict.Promise{verdict.Complete}, func(w *world) {
		w.silence()
		w.see(with(w.answer("west", 6, 8), watermark(7500)), with(w.answer("west", 6, 9), watermark(8500)))
	}},
	{"the watermark passes all partitions", []verdict.Promise{verdict.Complete}, func(w *world) {
		w.see(with(w.answer("west", 4, 4), watermark(9000)))
	}},
	{"a partition's watermark is not its log's", []verdict.Promise{verdict.Complete}, func(w *world) {
		w.see(with(w.answer("west", 4, 4), func(a *answer) { a.Shards[0].Points[0].WatermarkMs++ }))
	}},

	{"garbage is counted", []verdict.Promise{verdict.Accounts}, func(w *world) {
		w.see(with(w.answer("east", 4, 4), func(a *answer) { a.Shards[1].Points[0].Counts = []uint64{4, 0, 0, 0, 0} }))
	}},
	{"expired records are counted", nil, func(w *world) { w.expire(1) }},
	{"expired records are not counted", []verdict.Promise{verdict.Accounts}, func(w *world) { w.expire(0) }},
	{"expired records come back to a region that has forgotten", nil, func(w *world) {
		w.faults = []journal.Fault{{Begin: 1, End: 2, Forgot: &journal.Amnesia{Region: "east"}}}
		w.expire(0)
	}},
	{"expired records are counted twice", []verdict.Promise{verdict.Accounts}, func(w *world) { w.expire(2) }},

	{"points go back in a region", []verdict.Promise{verdict.Monotonic}, func(w *world) { w.see(w.answer("east", 6, 4), w.answer("east", 5, 4)) }},
	{"a local answer is older", nil, func(w *world) { w.see(w.answer("east", 6, 4), with(w.answer("east", 5, 4), local)) }},
	{"another region is behind", nil, func(w *world) { w.see(w.answer("east", 6, 4), w.answer("west", 5, 4)) }},
	{"answers overlap", nil, func(w *world) {
		w.see(w.answer("east", 6, 4), with(w.answer("east", 5, 4), func(a *answer) { a.begin = 0 }))
	}},
	{"a region has forgotten", nil, func(w *world) {
		w.faults = []journal.Fault{{Begin: 1500 * time.Millisecond, End: 1600 * time.Millisecond, Forgot: &journal.Amnesia{Region: "east"}}}
		w.see(w.answer("east", 6, 4), w.answer("east", 5, 4))
	}},
	{"points go back long after a region has forgotten", []verdict.Promise{verdict.Monotonic}, func(w *world) {
		w.faults = []journal.Fault{{Begin: 1, End: 2, Forgot: &journal.Amnesia{Region: "east"}}}
		w.see(w.answer("east", 6, 4), w.answer("east", 5, 4))
	}},
	{"a replica's watermark goes back", []verdict.Promise{verdict.Monotonic}, func(w *world) {
		w.see(w.answer("east", 6, 6), with(w.answer("east", 7, 7), local, watermark(3000)))
	}},
	{"a session goes back in another region", []verdict.Promise{verdict.Monotonic}, func(w *world) {
		w.see(with(w.answer("east", 6, 4), inSession), with(w.answer("west", 5, 6), inSession))
	}},
	{"an answer lacks the points asked for", []verdict.Promise{verdict.Monotonic}, func(w *world) {
		w.see(with(w.answer("west", 5, 6), func(a *answer) { a.seen = w.answer("east", 6, 4).Shards[0].Points }))
	}},

	{"equal points have other rows", []verdict.Promise{verdict.Convergence}, func(w *world) {
		w.checkHistory(w.answer("east", 5, 4).brief())
		w.checkHistory(with(w.answer("west", 5, 4), lessARow).brief())
	}},
	{"the end is right", nil, func(w *world) {
		a := with(w.answer("east", logLength, logLength), horizon(4000, 0))
		w.see(a)
		w.checkFinal(a, w.truths[w.job].rows)
	}},
	{"the end lacks a key that no answer had", []verdict.Promise{verdict.Convergence}, func(w *world) {
		a := w.answer("east", logLength, logLength)
		a.Rows = slices.DeleteFunc(a.Rows, func(r stream.Row) bool { return r.GetShard() == 1 })
		w.see(a)
		w.checkFinal(a, w.truths[w.job].rows)
	}},
}

func TestEachWrongHistoryViolatesItsPromiseAndNoRightOneDoes(t *testing.T) {
	for _, h := range histories {
		t.Run(h.name, func(t *testing.T) {
			w := newWorld(t)
			h.play(w)
			for _, v := range w.book.All() {
				if (len(v.Findings) > 0) != slices.Contains(h.violates, v.Promise) || v.Status == verdict.Undecided {
					t.Errorf("%s is %s: %v", v.Name, v.Status, v.Findings)
				}
			}
		})
	}
}

func TestANodeIsDrainedOnlyAtTheEndsWithAllWindowsClosed(t *testing.T) {
	w := newWorld(t)
	if err := w.drained(w.answer("east", logLength, logLength)); err != nil {
		t.Errorf("at the ends: %v", err)
	}
	if w.drained(with(w.answer("east", logLength, logLength), watermark(3000))) == nil {
		t.Error("it is drained with open windows")
	}
	far, near := w.drained(w.answer("east", logLength, 3)), w.drained(w.answer("east", logLength, 4))
	if far == nil || near == nil || far.Error() == near.Error() {
		t.Errorf("progress does not show: %v, then %v", far, near)
	}
}

func TestJobsHaveEveryKindOfWindowThatTheFormatAllows(t *testing.T) {
	for format, kinds := range map[int][]string{
		gridFormat - 1: {"expiring", "global", "hopping", "session", "tumbling"},
		gridFormat:     {"cumulative", "expiring", "global", "hopping", "session", "tumbling"},
	} {
		jobs, err := newJobs(rand.New(rand.NewPCG(1, 2)), events, 20, format)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, j := range jobs {
			kind, _, _ := strings.Cut(j.name, "-")
			got = append(got, kind)
		}
		if slices.Sort(got); !slices.Equal(slices.Compact(got), kinds) {
			t.Errorf("format %d has %v, want %v", format, got, kinds)
		}
	}
}
