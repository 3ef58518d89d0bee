package worker

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sheet"
)

var askingJob = strings.Replace(jobFile, "    key: [k]\n", `    process: {call: tests.twice, version: 1, takes: {k: text}, gives: {k: text}}
    key: [k]
`, 1)

// twice is a function that gives each key two times, the second time with a mark. Every so often it has no answer.
type twice struct {
	mu    sync.Mutex
	mark  string
	fails int // of so many calls one
	down  bool
	calls int
	last  int           // the last call that is answered; 0 for all
	gate  chan struct{} // nil, or what the second call waits for
	gated atomic.Bool   // a call has come to the gate
}

func (f *twice) set(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

func (f *twice) Call(ctx context.Context, _ *plan.Process, asked *sheet.Sheet) (*sheet.Answer, error) {
	f.mu.Lock()
	gate := f.gate
	if f.calls == 0 {
		gate = nil
	}
	f.mu.Unlock()
	if gate != nil {
		f.gated.Store(true)
		select {
		case <-gate:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.calls++
	if f.down || f.last > 0 && f.calls > f.last || f.fails > 0 && f.calls%f.fails == 0 {
		return nil, errors.New("it has crashed")
	}
	gives := sheet.New([]sheet.Field{{Name: "k", Type: sheet.Text}})
	rows := make([]uint32, asked.Rows)
	for i := range rows {
		k := asked.Value(i, 0).Text()
		gives.Append([]crdt.Value{crdt.Text(k)})
		gives.Append([]crdt.Value{crdt.Text(k + f.mark)})
		rows[i] = 2
	}
	return sheet.NewAnswer(gives.Fields, asked.Rows, gives.Columns, rows, nil)
}

// halting is a function that answers the first record of a poll, and then hangs.
type halting struct{}

func (halting) Call(ctx context.Context, _ *plan.Process, asked *sheet.Sheet) (*sheet.Answer, error) {
	asked.Answered(1)
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestReportsSayHowFarAFunctionHasComeInAPoll(t *testing.T) {
	b := newBench(t, 1)
	b.file, b.functions = askingJob, halting{}
	b.produce(10, event)
	b.start()
	defer b.stop()
	b.await("one record is answered, and none is taken", func() bool {
		r := b.region.reports
		return len(r) == 2 && r[0].Answered+r[1].Answered == 1 && b.counted() == 0
	})
}

func (b *bench) reported(ok func(Report) bool) bool {
	for _, r := range b.region.reports {
		if !ok(r) {
			return false
		}
	}
	return len(b.region.reports) == len(b.sources)
}

// TestFunctionsCountOnce: each record's rows count once, though the function, the shards' answers and the worker fail again and again.
func TestFunctionsCountOnce(t *testing.T) {
	b := newBench(t, 3)
	b.file, b.functions = askingJob, &twice{mark: "'", fails: 3}
	b.region.refuse = 0.3
	b.start()
	for round := range 4 {
		b.produce(500, event)
		if round%2 == 1 {
			b.stop()
			b.start()
		}
		want := int64(250 * (round + 1))
		b.await("all points stand at the end", func() bool { return b.everywhereAt(want) })
	}
	b.stop()
	if n := b.counted(); n != 4000 {
		t.Errorf("%d rows counted, want 4000", n)
	}
}

// TestASourceWaitsForItsFunction: while nothing answers, no point moves, the source is not idle, and says why.
func TestASourceWaitsForItsFunction(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	b := newBench(t, 2)
	f := &twice{}
	b.file, b.functions = strings.Replace(askingJob, "idle_after: 1s", "idle_after: 10ms", 1), f
	b.start()
	defer b.stop()
	b.produce(10, event)
	b.await("all is counted and idle", func() bool {
		return b.everywhereAt(5) && b.reported(func(r Report) bool { return r.Idle })
	})
	f.set(func() { f.down = true })
	b.produce(10, event)
	b.await("the sources wait", func() bool {
		return b.reported(func(r Report) bool { return !r.Idle && strings.Contains(r.Waits, "it has crashed") })
	})
	b.region.mu.Lock()
	if !b.everywhereAt(5) {
		t.Error("a point has moved without an answer")
	}
	b.region.mu.Unlock()
	f.set(func() { f.down = false })
	b.await("it goes on", func() bool { return b.everywhereAt(10) })
}

// TestASourceSaysThatItsFunctionHangs long before the call fails.
func TestASourceSaysThatItsFunctionHangs(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	b := newBench(t, 1)
	b.file, b.functions = askingJob, &twice{calls: 1, gate: make(chan struct{})}
	b.start()
	defer b.stop()
	b.produce(10, event)
	b.await("the sources say so", func() bool {
		return b.reported(func(r Report) bool { return !r.Unanswered && strings.Contains(r.Waits, "has not answered a batch for") })
	})
}

// oneAhead returns a bench whose worker has stopped when one shard of two had taken all, and the other nothing.
func oneAhead(t *testing.T, f *twice) *bench {
	b := newBench(t, 2)
	b.file, b.functions, b.flush = askingJob, f, time.Millisecond
	b.region.down[1] = true
	b.start()
	b.produce(12_000, event)
	b.await("one shard is ahead", func() bool {
		for _, p := range b.region.shards[0].points {
			if p.Offset != 6000 {
				return false
			}
		}
		return true
	})
	b.stop()
	b.region.mu.Lock()
	b.region.down[1] = false
	b.region.mu.Unlock()
	return b
}

// hasTimeToFlush waits while batches would be flushed.
func (b *bench) hasTimeToFlush() {
	told := 0
	b.await("there was time to flush", func() bool {
		if told == 0 {
			told = b.region.told
		}
		return b.region.told >= told+75 // reports come every 20 ms, and batches gather for up to a second
	})
}

// What a function has answered before it fell silent is not flushed where it may differ from what a shard has taken.
func TestUnverifiedAnswersOfAFunctionThatFellSilentAreNotFlushed(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	f := &twice{}
	b := oneAhead(t, f)
	f.set(func() { f.mark, f.calls, f.last = "changed without its version", 0, 1 })
	b.start()
	defer b.stop()
	b.await("the sources wait", func() bool {
		return b.reported(func(r Report) bool { return strings.Contains(r.Waits, "it has crashed") })
	})
	b.hasTimeToFlush()
	b.region.mu.Lock()
	if n := len(b.region.shards[1].count); n != 0 {
		t.Errorf("the other shard has taken %d keys of the changed function", n)
	}
	b.region.mu.Unlock()
	f.set(func() { f.mark, f.last = "", 0 })
	b.await("they go on with the old code", func() bool { return b.everywhereAt(6000) })
}

// The sources of a worker whose function answers differently than the one before wait before any shard has taken
// something of that, and go on when it answers as before.
func TestAChangedFunctionIsDetectedBeforeAnyShardTakesItsRows(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	f := &twice{}
	b := oneAhead(t, f)
	gate := make(chan struct{})
	f.set(func() { f.mark, f.calls, f.gate = "changed without its version", 0, gate })
	b.start()
	defer b.stop()
	b.await("the first call is answered", f.gated.Load)
	b.hasTimeToFlush()
	close(gate)
	b.await("the sources wait", func() bool {
		return b.reported(func(r Report) bool {
			return r.Stopped == "" && !r.Idle && strings.Contains(r.Waits, "answers otherwise")
		})
	})
	b.region.mu.Lock()
	if n := len(b.region.shards[1].count); n != 0 {
		t.Errorf("the other shard has taken %d keys of the changed function", n)
	}
	b.region.mu.Unlock()
	f.set(func() { f.mark = "" })
	b.await("they go on with the old code", func() bool { return b.everywhereAt(6000) })
}

// A later mark is met only with the same records and the same answers.
func TestAMarkIsVerifiedOnlyByTheSameRecordsAndAnswers(t *testing.T) {
	b := newBench(t, 1)
	f := &twice{}
	b.file, b.functions = askingJob, f
	b.produce(100, event)
	b.start()
	b.await("the log is read", func() bool { return b.everywhereAt(50) })
	b.stop()
	j, err := job.LoadJob("job", []byte(askingJob))
	if err != nil {
		t.Fatal(err)
	}
	s := b.sources[0]
	end := b.region.shards[0].points[s.ID].Mark()
	for mark, want := range map[string]bool{"": true, "changed": false} {
		f.set(func() { f.mark = mark })
		got, err := VerifyMarkAndAnswers(t.Context(), "", b.client, j, f, nil, s.ID, nil, s.First.Mark(), end, hclog.NewNullLogger())
		if err != nil || got != want {
			t.Errorf("with the mark %q: %v, %v", mark, got, err)
		}
	}
	if end.Answers == (crdt.Hash{}) {
		t.Error("the shard's point does not tell of answers")
	}
}

// TestAFunctionHoldsUpItsInputAlone: where one has no answer, also to what some shard has taken, the job's other inputs continue.
func TestAFunctionHoldsUpItsInputAlone(t *testing.T) {
	b := newBench(t, 2)
	f := &twice{}
	plain := strings.NewReplacer("name: counts\nsources:\n", "", "window: {tumbling: 1s}\nside_outputs: {invalid: {topic: broken}}\n", "", "{n: count()}", "{m: count()}")
	b.file, b.functions = strings.Replace(askingJob, "window:", strings.TrimSpace(plain.Replace(jobFile))+"\nwindow:", 1), f
	b.file = strings.Replace(b.file, "\n- topic", "\n  - topic", 1)
	for p := range int32(2) {
		id := crdt.Source{Input: 1, Region: "here", Topic: "events", Partition: p}
		b.sources = append(b.sources, Source{ID: id, First: crdt.FirstPoint(id, 0)})
		for _, s := range b.region.shards {
			s.points[id] = crdt.FirstPoint(id, 0)
		}
	}
	b.region.down[1] = true
	b.start()
	b.produce(12_000, event)
	at := func(shard int, input uint16) bool {
		for s, p := range b.region.shards[shard].points {
			if s.Input == input && p.Offset != 6000 {
				return false
			}
		}
		return true
	}
	b.await("one shard is ahead", func() bool { return at(0, 0) && at(0, 1) })
	b.stop()
	b.region.mu.Lock()
	b.region.down[1] = false
	b.region.mu.Unlock()
	f.set(func() { f.calls, f.last = 0, 1 })
	b.start()
	defer b.stop()
	b.await("the input without a function goes on", func() bool { return at(1, 1) })
	b.region.mu.Lock()
	if at(1, 0) {
		t.Error("the other one has gone on without an answer")
	}
	b.region.mu.Unlock()
	f.set(func() { f.last = 0 })
	b.await("both have come to the end", func() bool { return at(1, 0) })
}

// TestPollsFitTheirAnswers: where a function makes much of each record, fewer are read at once.
func TestPollsFitTheirAnswers(t *testing.T) {
	answer := func(records, size int) *sheet.Answer {
		text := strings.Repeat("x", size)
		a, err := sheet.NewAnswer([]sheet.Field{{Name: "t", Type: sheet.Text}}, records, []sheet.Column{{Texts: slices.Repeat([]string{text}, records)}}, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	a := &caller{limit: firstPoll}
	for _, x := range []struct{ records, size, want int }{
		{256, 10, 1024}, {1000, 10, 4000}, {4096, 10, 4000}, {4096, 1 << 19, 63}, {63, 1 << 19, 63}, {1, 1 << 20, 31}, {10, 0, 124},
	} {
		if a.adjustPollSize(answer(x.records, x.size)); a.pollSize() != x.want {
			t.Errorf("%d records with %d bytes each: then %d; want %d", x.records, x.size, a.pollSize(), x.want)
		}
	}
}
