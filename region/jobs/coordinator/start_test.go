package coordinator

import (
	"context"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// stampedLogs has a record at each offset of its spans, stamped a second after the one before.
type stampedLogs struct {
	*fakeLogs
	zero int64 // the timestamp of offset 0
}

func (l stampedLogs) Seek(ctx context.Context, topic string, t int64) (map[log.Partition]int64, error) {
	spans, err := l.Spans(ctx, topic)
	out := map[log.Partition]int64{}
	for p, span := range spans {
		out[p] = min(max((t-l.zero+999)/1000, span.Start), span.End)
	}
	return out, err
}

func (l stampedLogs) Fetch(_ context.Context, _ log.Partition, offset int64, _ int32) ([]log.Record, int64, error) {
	return []log.Record{{Offset: offset, Timestamp: l.zero + 1000*offset}}, offset + 1, nil
}

const epoch = 1<<16 | 1

// newStamped returns a fixture whose topic has one partition, with the offsets from 100 to 200.
func newStamped(t *testing.T, others ...crdt.RegionID) *fixture {
	f := newFixture(t, others...)
	f.logs.set("events", log.Topic{ID: log.TopicID{1}, Partitions: 1})
	f.c.o.Logs = stampedLogs{fakeLogs: f.logs}
	return f
}

func (f *fixture) must(c shard.Command) shard.Result {
	f.t.Helper()
	res := f.propose(c)
	if res.Code != shard.Applied {
		f.t.Fatalf("%T: %+v", c, res)
	}
	return res
}

// begin enters the job's next generation, or its first. Its file is jobFile with pairs of replacements.
func (f *fixture) begin(g catalog.Generation, replacements ...string) crdt.GenerationID {
	f.t.Helper()
	j, err := job.LoadJob("job.yaml", []byte(strings.NewReplacer(replacements...).Replace(string(jobFile("")))))
	if err != nil {
		f.t.Fatal(err)
	}
	l, runs := f.c.catalog().Lineage("toy")
	l, g.Name, g.Number, g.Rate = l.Clone(), "toy", 1, catalog.Unlimited
	if runs {
		g.Name, g.Number = "toy-v2", 2
	}
	l.Job, l.Generations = "toy", append(l.Generations, g)
	apply := catalog.JobApply{Epoch: epoch, Name: g.Name, File: j.File, Meaning: j.Meaning(), Pinned: job.PinsOf(j)}
	return f.must(&catalog.JobBegin{JobApplyTagged: catalog.JobApplyTagged{JobApply: apply, Tag: catalog.Tag{1}}, Lineage: l}).Generation
}

func (f *fixture) setRate(rate int64) {
	f.t.Helper()
	l, _ := f.c.catalog().Lineage("toy")
	l = l.Clone()
	l.SetRate(nil, rate)
	f.must(&catalog.SetLineage{Epoch: epoch, Lineage: l})
}

func TestFirstPointsAreAsLateAsNoRecordOfTheFirstWindowIsMissed(t *testing.T) {
	for name, c := range map[string]struct {
		catalog.Generation
		file []string
		want int64
	}{
		"earliest":                     {catalog.Generation{Start: crdt.MinTime}, []string{"none", "20s"}, 100},
		"max_future before the start":  {catalog.Generation{Start: 150_000}, []string{"none", "20s"}, 130},
		"without max_future":           {catalog.Generation{Start: 150_000}, nil, 100},
		"a gap before a session":       {catalog.Generation{Start: 150_000}, []string{"none", "20s", "tumbling: 1s", "session: 10s"}, 120},
		"latest does not look back":    {catalog.Generation{Start: 151_000, Applied: 150_000}, []string{"window:", "start: latest\nwindow:"}, 150},
		"a replay of latest does":      {catalog.Generation{Start: 151_000}, []string{"none", "20s", "window:", "start: latest\nwindow:"}, 131},
		"a start that has yet to come": {catalog.Generation{Start: 900_000, Applied: 160_000}, []string{"none", "20s"}, 160},
	} {
		t.Run(name, func(t *testing.T) {
			f := newStamped(t)
			id := f.begin(c.Generation, c.file...)
			f.run()
			f.await("a source", func() bool { return f.sources(id) == 1 })
			f.logs.set("events", log.Topic{ID: log.TopicID{1}, Partitions: 2})
			f.await("a new partition", func() bool { return f.sources(id) == 2 })
			for p, d := range f.c.catalog().Decided(id) {
				if d.Point.Offset != max(c.want, int64(100+p)) {
					t.Errorf("partition %d begins at %d, want %d", p, d.Point.Offset, c.want)
				}
			}
		})
	}
}

// read moves a generation in shard 0 to an offset and a watermark in an origin's first source.
func (f *fixture) read(id crdt.GenerationID, origin crdt.RegionID, offset, watermark int64) crdt.SourcePoint {
	f.t.Helper()
	at := f.shards.State(0).Generation(id).SourceStates(origin)[0]
	to := at.Point.After(offset-1, crdt.Hash{1}, watermark, crdt.Filtered)
	f.must(&shard.Advance{Advance: crdt.Advance{Generation: id, Origin: origin, Ranges: []crdt.Range{{Source: at.Source, From: at.Point.Mark(), To: to}}}})
	return crdt.SourcePoint{Source: at.Source, Point: to}
}

func TestAReplayIsWholeOnlyAfterWhatItCannotRead(t *testing.T) {
	nothing := func(*fixture, crdt.GenerationID) {}
	for name, c := range map[string]struct {
		start  int64
		file   []string
		before func(f *fixture, first crdt.GenerationID)
		want   int64
	}{
		"records are lost after its start": {50_000, []string{"none", "20s"}, func(f *fixture, first crdt.GenerationID) { f.read(first, "a", 190, 190_000) }, 120_001},
		"and they may be of a session": {50_000, []string{"none", "20s", "tumbling: 1s", "session: 10s"},
			func(f *fixture, first crdt.GenerationID) { f.read(first, "a", 190, 190_000) }, 130_001},
		"only their reader knows their times": {50_000, nil, func(f *fixture, first crdt.GenerationID) { f.read(first, "a", 190, 177_000) }, 177_001},
		"records are lost before its start":   {150_000, []string{"none", "20s"}, nothing, crdt.MinTime},
		// A replay may yet inherit the records of these two, so the switch compares the generations itself.
		"a log is sealed": {150_000, []string{"none", "20s"}, func(f *fixture, first crdt.GenerationID) {
			end := f.read(first, "a", 190, 166_000)
			f.must(&catalog.SealLog{Epoch: epoch, Seal: catalog.Seal{Log: end.Source, Ends: []catalog.SealedAt{{Generation: first, SourcePoint: end}}, First: 190}})
		}, crdt.MinTime},
		"a region is removed": {150_000, []string{"none", "20s"}, func(f *fixture, first crdt.GenerationID) {
			s := crdt.Source{Region: "b", Topic: "events"}
			f.must(&shard.AddSources{Generation: first, Origin: "b", Sources: []crdt.SourcePoint{{Source: s, Point: crdt.FirstPoint(s, 0)}}})
			f.read(first, "b", 10, 188_000)
			f.must(&catalog.ChangeRegion{Epoch: epoch, Region: "b", Stage: catalog.Leaving})
			f.must(&catalog.ChangeRegion{Epoch: epoch, Region: "b", Stage: catalog.Removed})
		}, crdt.MinTime},
	} {
		t.Run(name, func(t *testing.T) {
			f := newStamped(t, "b")
			first := f.apply("")
			f.run()
			f.await("a source", func() bool { return f.sources(first) == 1 })
			c.before(f, first)
			replay := f.begin(catalog.Generation{Start: c.start}, c.file...)
			var from int64
			f.await("the replay's first points", func() (decided bool) {
				from, decided = f.c.catalog().WholeFrom(replay)
				return decided
			})
			if own, _ := f.c.catalog().WholeFrom(first); from != c.want || own != crdt.MinTime {
				t.Errorf("it is whole from %d on, want %d; the first generation from %d on", from, c.want, own)
			}
		})
	}
}

func TestAPausedJobHasNoWorkerAndNothingIsDue(t *testing.T) {
	f := newStamped(t)
	id := f.apply("")
	f.run()
	f.await("a source", func() bool { return f.sources(id) == 1 })
	w := f.work("w1", "d")
	w.awaitSources(t, 1)
	if len(f.c.Due(t.Context())) != 1 {
		t.Fatal("unread records of a running job are not due")
	}
	f.setRate(0)
	if due := f.c.Due(t.Context()); len(due) > 0 {
		t.Errorf("%+v is due", due)
	}
	if lost := (Task{id, crdt.Source{Region: "b", Topic: "events"}}); len(unpaused(f.c.catalog(), []Task{lost})) > 0 {
		t.Fatal("a lost region's source is still read")
	}
	w.awaitSources(t, 0)
	f.setRate(catalog.Unlimited)
	w.awaitSources(t, 1)
}

// A log that has a reader is not sealed.
func TestAPausedJobIsStillAReaderOfItsLogsUnlessItIsRetired(t *testing.T) {
	f := newStamped(t)
	id := f.apply("")
	f.run()
	f.await("a source", func() bool { return f.sources(id) == 1 })
	want := func(readers string) {
		t.Helper()
		if got, err := f.c.Log(t.Context(), crdt.Source{Region: "a", Topic: "events"}); err != nil || strings.Join(got.Readers, ", ") != readers {
			t.Errorf("%+v, %v; want the readers %q", got, err, readers)
		}
	}
	f.setRate(0)
	want("toy (paused: resume it)")
	l, _ := f.c.catalog().Lineage("toy")
	l = l.Clone()
	l.Generations[0].Retired = true
	f.must(&catalog.SetLineage{Epoch: epoch, Lineage: l})
	want("")
}

func TestARateIsDividedByWhatSourcesHaveLeft(t *testing.T) {
	f := newStamped(t)
	id := f.apply("")
	assigned, reported, tasks := map[Task]string{}, map[Task]SourceStatus{}, make([]Task, 4)
	for p := range tasks {
		tasks[p] = Task{id, crdt.Source{Region: "a", Topic: "events", Partition: int32(p)}}
		assigned[tasks[p]] = "w1"
	}
	if got := shares(f.c.catalog(), assigned, reported); len(got) > 0 {
		t.Errorf("without a limit: %v", got)
	}
	f.setRate(1000)
	want := func(rates ...float64) {
		t.Helper()
		for p, task := range tasks {
			if got := shares(f.c.catalog(), assigned, reported)[task]; math.Abs(got-rates[p]) > 1e-6 {
				t.Errorf("partition %d may read %v a second, want %v", p, got, rates[p])
			}
		}
	}
	want(250, 250, 250, 250)
	reported[tasks[0]] = SourceStatus{Reads: true, Read: 100, LogEnd: 300}
	reported[tasks[1]] = SourceStatus{Reads: true, LogEnd: 100}
	reported[tasks[2]] = SourceStatus{LogEnd: 1e9} // it is stopped
	want(625, 325, 25, 25)
}

func TestAPauseIsWarnedOfWhenHalfOfTheRetentionHasPassed(t *testing.T) {
	f := newStamped(t)
	f.c.o.Logs = stampedLogs{f.logs, time.Now().Add(-4*time.Hour).UnixMilli() - 100_000}
	id := f.apply("")
	f.run()
	f.await("a source", func() bool { return f.sources(id) == 1 })
	warned := func(retention time.Duration, always bool) bool {
		f.logs.set("events", log.Topic{ID: log.TopicID{1}, Partitions: 1, Retention: retention.Milliseconds()})
		return strings.Contains(strings.Join(f.c.RetentionWarnings(t.Context(), id, always), ""), "resume before")
	}
	if warned(7*time.Hour, true) {
		t.Error("a running job is warned of")
	}
	f.setRate(0)
	if !warned(7*time.Hour, false) || warned(9*time.Hour, false) || !warned(9*time.Hour, true) || warned(0, true) {
		t.Error("the warning does not follow the retention")
	}
}
