package worker

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sheet"
)

const pipeFile = `
name: marks
from: {topic: events, format: json, idle_after: 10ms}
process: {call: tests.twice, version: 1, takes: {$id: text}, gives: {k: text}}
to: {topic: marked}
side_outputs: {invalid: {topic: broken}}
`

// newPipeBench returns a bench with a pipe whose function answers differently each time.
func newPipeBench(t *testing.T, partitions int32) (*bench, *twice) {
	b, f := newBench(t, 2), &twice{}
	b.file, b.functions = pipeFile, fickle{f}
	if _, err := b.client.CreateTopic(t.Context(), "marked", partitions, 0, nil); err != nil {
		t.Fatal(err)
	}
	return b, f
}

// fickle is twice with another mark for each call.
type fickle struct{ *twice }

func (f fickle) Call(ctx context.Context, p *plan.Process, asked *sheet.Sheet) (*sheet.Answer, error) {
	f.set(func() { f.mark = fmt.Sprint(" ", f.calls) })
	return f.twice.Call(ctx, p, asked)
}

// committed returns all committed records of a topic's partition.
func (b *bench) committed(topic string, partition int32) (out []log.Record) {
	b.t.Helper()
	p := log.Partition{Topic: topic, Index: partition}
	ends, err := b.client.Ends(b.t.Context(), p)
	if err != nil {
		b.t.Fatal(err)
	}
	for at := int64(0); at < ends[p].Committed; {
		var some []log.Record
		if some, at, err = b.client.Fetch(b.t.Context(), p, at, 1<<20); err != nil {
			b.t.Fatal(err)
		}
		for i := range some {
			out = append(out, some[i].Clone())
		}
	}
	return out
}

// pipedOnce checks that the pipe has written the two rows of each record below an offset, once and in order, except those that skip names.
func (b *bench) pipedOnce(end int, skip func(offset int) bool) {
	b.t.Helper()
	for partition := range int32(2) {
		var got, want []string
		for _, r := range b.committed("marked", partition) {
			var row struct{ K string }
			if err := json.Unmarshal(r.Value, &row); err != nil {
				b.t.Fatal(err)
			}
			id, _, _ := strings.Cut(row.K, " ")
			got = append(got, id+" "+string(r.Headers[2].Value))
		}
		for offset := range end {
			if id := fmt.Sprintf("here/events/0/%d/%d", partition, offset); skip == nil || !skip(offset) {
				want = append(want, id+" 0", id+" 1")
			}
		}
		if strings.Join(got, "\n") != strings.Join(want, "\n") {
			b.t.Errorf("partition %d has %d rows, want %d, each once and in order", partition, len(got), len(want))
		}
	}
}

// TestAPipeWritesEachRecordsRowsOnce though its function, its commits and its worker fail again and again.
func TestAPipeWritesEachRecordsRowsOnce(t *testing.T) {
	b, f := newPipeBench(t, 2)
	f.fails, b.region.refuse = 7, 0.3
	var commits atomic.Int64
	b.broker.ControlKey(int16(kmsg.TxnOffsetCommit), func(r kmsg.Request) (kmsg.Response, error, bool) {
		b.broker.KeepControl()
		if commits.Add(1)%4 != 0 {
			return nil, nil, false
		}
		answer := r.ResponseKind().(*kmsg.TxnOffsetCommitResponse)
		answer.Topics = []kmsg.TxnOffsetCommitResponseTopic{{Topic: "marked",
			Partitions: []kmsg.TxnOffsetCommitResponseTopicPartition{{ErrorCode: kerr.UnknownServerError.Code}}}}
		return answer, nil, true
	})
	b.start()
	for round := range 4 {
		b.produce(500, func(i int) string {
			if i/2%50 == 7 {
				return "broken"
			}
			return event(i)
		})
		if round%2 == 1 {
			b.stop()
			b.start()
		}
		b.await("all points stand at the end", func() bool { return b.everywhereAt(int64(250 * (round + 1))) })
	}
	b.stop()
	b.pipedOnce(1000, func(offset int) bool { return offset%50 == 7 })
	if n := len(b.committed("broken", 0)); n != 40 {
		t.Errorf("%d records are aside, want 40", n)
	}
	if got := b.region.shards[1].points[b.sources[0].ID].Counts; got != (crdt.Counts{crdt.Counted: 980, crdt.Invalid: 20}) {
		t.Errorf("a shard counts %v", got)
	}
}

// deadly is a function that one record is proved to end, in each partition.
type deadly struct {
	*twice
	ended *atomic.Int64
}

func (f deadly) Call(ctx context.Context, p *plan.Process, asked *sheet.Sheet) (*sheet.Answer, error) {
	for row := range asked.Rows {
		if strings.HasSuffix(asked.Value(row, 0).Text(), "/7") {
			f.ended.Add(1)
			return nil, &sheet.Fault{Record: row, What: "a crash", Proved: true}
		}
	}
	return f.twice.Call(ctx, p, asked)
}

func TestAPipePassesOverARecordThatEndsItsProcessor(t *testing.T) {
	b, f := newPipeBench(t, 2)
	var ended atomic.Int64
	b.functions = deadly{f, &ended}
	b.start()
	b.produce(40, event)
	b.await("all is written, or the record is asked about again", func() bool {
		return b.everywhereAt(20) || ended.Load() > 6
	})
	b.stop()
	b.pipedOnce(20, func(offset int) bool { return offset == 7 })
	if aside := b.committed("broken", 0); len(aside) != 2 || !strings.Contains(string(aside[0].Headers[2].Value), "passed over: a crash") {
		t.Errorf("aside are %v", aside)
	}
}

// TestAPipeWithoutItsCursorWaits and does not write everything again. It goes on when its file says so.
func TestAPipeWithoutItsCursorWaits(t *testing.T) {
	t.Parallel()
	b, _ := newPipeBench(t, 2)
	b.start()
	b.produce(20, event)
	b.await("all is written", func() bool { return b.everywhereAt(10) })
	b.stop()
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.broker.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for _, s := range b.sources {
		if _, err := kadm.NewClient(cl).DeleteGroup(t.Context(), fmt.Sprintf("lag-%x-%s", generation[:], s.ID)); err != nil {
			t.Fatal(err)
		}
	}
	b.produce(20, event)
	b.start()
	b.await("the sources wait, or go on", func() bool {
		return b.everywhereAt(20) || b.reported(func(r Report) bool { return !r.Reads && strings.Contains(r.Waits, "lost_cursor: resume") })
	})
	b.stop()
	b.pipedOnce(10, nil)
	b.file += "lost_cursor: resume\n"
	b.start()
	b.await("they go on", func() bool { return b.everywhereAt(20) })
	b.stop()
	b.pipedOnce(20, nil)
}

// TestASourceOfAPipeWaitsAlone: one has no partition to write to. It says so and is not idle, and the other one is written and idle.
func TestASourceOfAPipeWaitsAlone(t *testing.T) {
	t.Parallel()
	b, _ := newPipeBench(t, 1)
	b.start()
	defer b.stop()
	b.produce(20, event)
	b.await("one waits", func() bool {
		return b.reported(func(r Report) bool {
			if r.Source.Partition == 0 {
				return r.Idle && r.Read == 10
			}
			return !r.Idle && r.Offset == 0 && strings.Contains(r.Waits, "has no partition 1")
		})
	})
}

// TestATopicIsIdleWhenItsPipeIsThrough: the pipe's word counts only as far as the pipe's own log still ends there.
func TestATopicIsIdleWhenItsPipeIsThrough(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	b := newBench(t, 1)
	b.file = strings.Replace(jobFile, "idle_after: 1s", "idle_after: 10ms", 1)
	b.start()
	defer b.stop()
	b.produce(6, event)
	fed := func(through int64) { // by a pipe that reads a log of 3 records
		u := []Upstream{{Pipe: "marks", Partition: log.Partition{Topic: "events"}, Through: through}}
		b.region.take <- []Assigned{{Generation: generation, Origin: "here", File: []byte(b.file), Sources: b.sources,
			Upstream: map[crdt.Source][]Upstream{b.sources[0].ID: u, b.sources[1].ID: u}}}
	}
	fed(-1)
	b.await("they wait for the pipe", func() bool {
		return b.reported(func(r Report) bool {
			return !r.Idle && strings.Contains(r.Waits, "marks, which feeds it from events/0, is not idle")
		})
	})
	fed(3)
	b.await("they are idle", func() bool { return len(b.region.shards[0].idle) == 2 })
	fed(2)
	b.await("their flags are taken back", func() bool { return len(b.region.shards[0].idle) == 0 })
}

// failing is a function that raises an unknown error for the offsets below a number, and gives a row for the others.
type failing struct{ below *atomic.Int64 }

func (f failing) Call(_ context.Context, _ *plan.Process, asked *sheet.Sheet) (*sheet.Answer, error) {
	var refusals []sheet.Refusal
	column, rows := sheet.Column{}, make([]uint32, asked.Rows)
	for row := range asked.Rows {
		id := asked.Value(row, 0).Text()
		if offset, _ := strconv.ParseInt(id[strings.LastIndex(id, "/")+1:], 10, 64); offset < f.below.Load() {
			refusals = append(refusals, sheet.Refusal{Record: uint32(row), Reason: "OperationalError", Doubtful: true})
		} else {
			column.Texts, rows[row] = append(column.Texts, id), 1
		}
	}
	return sheet.NewAnswer([]sheet.Field{{Name: "k", Type: sheet.Text}}, asked.Rows, []sheet.Column{column}, rows, refusals)
}

func TestAPipeWaitsWhileAllRecordsFailAndGoesOnWhenALaterOneSucceeds(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	b, _ := newPipeBench(t, 2)
	f := failing{new(atomic.Int64)}
	f.below.Store(40)
	b.functions = f
	b.start()
	defer b.stop()
	b.produce(80, event)
	b.await("the sources wait, or go on", func() bool {
		return b.everywhereAt(40) || b.reported(func(r Report) bool { return r.Offset == 0 && strings.Contains(r.Waits, "OperationalError") })
	})
	if n := len(b.committed("broken", 0)); n > 0 {
		t.Fatalf("%d records went aside during an outage", n)
	}
	f.below.Store(20) // more than the first poll holds
	b.await("they go on", func() bool { return b.everywhereAt(40) })
	if n := len(b.committed("broken", 0)); n != 40 {
		t.Errorf("%d records are aside, want 20 of each partition", n)
	}
}
