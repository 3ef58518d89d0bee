package worker

import (
	"context"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/processor/job"
)

// slowLog brings one record of one partition, and none of another one that has records: its reader has a quota.
type slowLog struct {
	quick, slow log.Partition
	mu          sync.Mutex
	end         int64 // of slow
}

type slowReader struct {
	*slowLog
	polled bool
}

func (l *slowLog) Open(hclog.Logger) (log.Consumer, error) { return &slowReader{slowLog: l}, nil }

func (l *slowLog) Ends(context.Context, ...log.Partition) (map[log.Partition]log.End, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return map[log.Partition]log.End{l.quick: {Committed: 1, Written: 1}, l.slow: {Committed: l.end, Written: l.end}}, nil
}

func (l *slowLog) write(end int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.end = end
}

func (r *slowReader) Assign(_ context.Context, at ...log.Position) []error {
	return make([]error, len(at))
}

func (r *slowReader) Poll(ctx context.Context, _ int) ([]log.Batch, error) {
	if !r.polled {
		r.polled = true
		return []log.Batch{{Partition: r.quick, Next: 1, Records: []log.Record{{Timestamp: 1000, Value: []byte(event(0))}}}}, nil
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

func (r *slowReader) Remove(...log.Partition) {}
func (r *slowReader) Close()                  {}

// feed runs a feeder for the bench's sources on another log, until the test ends.
func (b *bench) feed(from log.Readable) {
	b.t.Helper()
	w, err := New(Config{Region: RegionConfig{"here", b.region}, Cluster: b.client, Shards: len(b.region.shards)})
	if err != nil {
		b.t.Fatal(err)
	}
	j, err := job.LoadJob("job", []byte(b.file))
	if err != nil {
		b.t.Fatal(err)
	}
	f := newFeeder(w, j, Assigned{Generation: generation, Origin: "here", File: []byte(b.file), Sources: b.sources, Read: b.read})
	f.log, b.fed = from, f
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		f.run(ctx)
	}()
	b.t.Cleanup(func() {
		cancel()
		<-done
	})
}

func (b *bench) flag(s crdt.Source) {
	for _, shard := range b.region.shards {
		shard.idle[s] = shard.points[s].Mark()
	}
}

func (b *bench) flags(s crdt.Source) (n int) {
	for _, shard := range b.region.shards {
		if _, ok := shard.idle[s]; ok {
			n++
		}
	}
	return n
}

// Shards may hold a source as idle since before its log was written to. They drop that flag before they hear of anything else,
// which would move time past the source's next records. The same applies if the log was read further once, and has lost
// markers since.
func TestIdleFlagsGoBeforeTimeGoesOn(t *testing.T) {
	t.Run("written to", func(t *testing.T) { testIdleFlagsGo(t, 0) })
	t.Run("cut and written to", func(t *testing.T) { testIdleFlagsGo(t, 7) })
}

func testIdleFlagsGo(t *testing.T, read int64) {
	b := newBench(t, 3)
	b.file = strings.Replace(b.file, "idle_after: 1s", "idle_after: 1h", 1) // so that each flag is the old one
	quick, slow := b.sources[0].ID, b.sources[1].ID
	b.read = map[crdt.Source]EmptyRange{slow: {To: read}}
	b.flag(slow)
	b.feed(&slowLog{quick: partition(quick), slow: partition(slow), end: 5})
	b.await("all shards have the record", func() bool {
		for _, s := range b.region.shards {
			if s.points[quick].Offset != 1 {
				return false
			}
		}
		return true
	})
	b.region.mu.Lock()
	defer b.region.mu.Unlock()
	if len(b.region.early) > 0 || b.flags(slow) > 0 {
		t.Errorf("time went on without %v, which has records", slow)
	}
}

// An idle flag stays when a task begins again, as long as the log confirms it. It goes when the log is written to, even if
// nothing can be read.
func TestAnIdleFlagStandsWhileTheLogVouchesForIt(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	b := newBench(t, 2)
	quick, slow := b.sources[0].ID, b.sources[1].ID
	b.flag(slow)
	from := &slowLog{quick: partition(quick), slow: partition(slow)}
	b.feed(from)
	b.await("the record is counted", func() bool { return b.counted() == 1 })
	b.region.mu.Lock()
	if n := b.flags(slow); n != 2 {
		t.Errorf("%d of 2 shards hold %v for idle, whose log is empty", n, slow)
	}
	b.region.mu.Unlock()
	from.write(5)
	b.await("no shard holds it for idle", func() bool { return b.flags(slow) == 0 })
}

// A topic that is written in transactions ends with markers. Its sources are read to the end, have no lag, and become idle.
func TestTransactionalSourcesBecomeIdle(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	b := newBench(t, 2)
	writer, err := kafka.NewTransactor(t.Context(), b.client, "writer", hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	var messages []log.Message
	for i := range 10 {
		messages = append(messages, log.Message{Topic: "events", Partition: int32(i % 2), Timestamp: 1000, Value: []byte(event(i))})
	}
	if err := writer.Produce(t.Context(), messages); err != nil {
		t.Fatal(err)
	}
	if err := writer.Commit(t.Context(), log.Cursor{Topic: "events", Text: "all"}); err != nil {
		t.Fatal(err)
	}
	b.start()
	defer func() { b.stop() }()
	b.await("both sources are idle behind their last records, and read to the end", func() bool {
		n := 0
		for _, r := range b.region.reports {
			if r.Idle && r.Offset == 5 && r.Read == 6 && r.LogEnd == 6 && b.flags(r.Source) == 2 {
				n++
			}
		}
		return n == 2
	})
}
