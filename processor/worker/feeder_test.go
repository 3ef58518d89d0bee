package worker

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/outcome"
)

// bareFeeder returns a feeder whose worker reaches nothing.
func bareFeeder(t *testing.T) *feeder {
	t.Helper()
	j, err := job.LoadJob("job", []byte(jobFile))
	if err != nil {
		t.Fatal(err)
	}
	w := &Worker{config: Config{Memory: 1 << 40}.withDefaults()}
	w.logger, w.metrics = w.config.Logger, w.config.Metrics
	return newFeeder(w, j, Assigned{Generation: generation})
}

func TestSideOutputsThatFallBehindHoldUpReading(t *testing.T) {
	f := bareFeeder(t)
	task := newTask(f, -1)
	task.side.start(f)
	record := log.Record{Value: make([]byte, 1<<20)}
	for range maxBatch >> 20 {
		if task.full() {
			t.Fatalf("full with %d bytes aside", task.side.bytes.Load())
		}
		task.side.add(task.feed, crdt.Source{Topic: "events"}, &record, outcome.Decision{Outcome: crdt.Invalid})
	}
	if !task.full() {
		t.Fatalf("not full with %d bytes aside", task.side.bytes.Load())
	}
}

func TestAStoppedSourceKeepsNoShardBehind(t *testing.T) {
	f := bareFeeder(t)
	read, stopped := crdt.Source{Topic: "events"}, crdt.Source{Topic: "events", Partition: 1}
	f.mu.at[read], f.mu.at[stopped] = sourceProgress{offset: 10_000}, sourceProgress{offset: 10_000}
	f.mu.stopped[stopped], f.mu.parked[3] = log.ErrUnusableCopy, true
	if f.caughtUp(map[crdt.Source]int64{read: 100}, true) {
		t.Fatal("a shard that is far behind is taken back")
	}
	if !f.caughtUp(map[crdt.Source]int64{read: 9_999}, true) {
		t.Fatal("a shard that has caught up stays behind")
	}
}

// A shard is not fed alone while the main task has more to read than what it lacks.
func TestAShardThatLacksLessThanAllIsTakenBack(t *testing.T) {
	f := bareFeeder(t)
	read := crdt.Source{Topic: "events"}
	for _, c := range []struct {
		end  int64
		want bool
	}{{-1, false}, {100_000, false}, {140_000, false}, {200_000, true}} {
		f.mu.at[read] = sourceProgress{offset: 100_000, end: c.end}
		if got := f.caughtUp(map[crdt.Source]int64{read: 50_000}, true); got != c.want {
			t.Errorf("with a log that ends at %d it is %t", c.end, got)
		}
		if f.caughtUp(map[crdt.Source]int64{read: 99_999}, false) || !f.caughtUp(map[crdt.Source]int64{read: 100_000}, false) {
			t.Error("a shard that may take no writes is near if, and only if, it lacks nothing")
		}
	}
}

// A task's last report about a source disappears when another worker takes over the source, or when the source is stopped.
func TestATaskReportsOnlyTheSourcesThatItStillReads(t *testing.T) {
	f := bareFeeder(t)
	gone, stopped := crdt.Source{Topic: "events"}, crdt.Source{Topic: "events", Partition: 1}
	f.mu.sources[stopped], f.mu.stopped[stopped] = Source{ID: stopped}, log.ErrUnusableCopy
	task := newTask(f, -1)
	for _, s := range []crdt.Source{gone, stopped} {
		task.sources = append(task.sources, &source{Source: Source{ID: s}, open: true})
	}
	task.note(map[crdt.Source]int64{gone: 5, stopped: 5})
	if at, ok := f.mu.at[gone]; ok {
		t.Errorf("a source that another worker has stands at %d here: no shard that lacks it ever catches up", at.offset)
	}
	if r := f.report(nil); len(r) != 1 || r[0].Reads || r[0].Stopped == "" {
		t.Errorf("the report is %+v, want one source that is stopped and not read", r)
	}
}
