package region

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/worker"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/datadir"
)

const recountedJob = `name: toy
sources:
  - {topic: events, format: json, time: {field: ts, unit: ms}, max_future: 1s, key: {k: k}, aggregates: {n: count(), s: sum(v)}}
window: {tumbling: 1s}
`

// memoryLog is partition 0 of the topic of fakeLogs, with its records.
type memoryLog struct {
	log.Cluster // nil: a recount calls no other methods
	job         *plan.Plan

	mu      sync.Mutex
	start   int64
	records []log.Record // from offset 5
}

func (m *memoryLog) Remaining(ctx context.Context, s crdt.Source, at crdt.Point) (int64, int64, error) {
	return worker.Remaining(ctx, m, s, at)
}

func (m *memoryLog) Reread(ctx context.Context, _ crdt.GenerationID, s crdt.Source, from crdt.Point, stops []int64, take func(crdt.Point, []crdt.Delta) error) error {
	return worker.Rereading{Log: m, Job: m.job, Source: s, Logger: testLogger()}.Run(ctx, from, stops, take)
}

func (m *memoryLog) Check(context.Context, log.Position) (log.TopicID, error) {
	return log.TopicID{}, nil
}

func (m *memoryLog) Spans(context.Context, ...string) (map[log.Partition]log.Span, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return map[log.Partition]log.Span{{Topic: "events"}: {Start: m.start, End: int64(5 + len(m.records))}}, nil
}

func (m *memoryLog) Fetch(_ context.Context, _ log.Partition, offset int64, _ int32) ([]log.Record, int64, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if offset < m.start {
		return nil, 0, log.ErrRecordsGone
	}
	return m.records[offset-5:], int64(5 + len(m.records)), nil
}

func (m *memoryLog) Open(hclog.Logger) (log.Consumer, error) { return &memoryConsumer{log: m}, nil }

type memoryConsumer struct {
	log.Consumer // nil
	log          *memoryLog
	at           log.Position
}

func (c *memoryConsumer) Assign(_ context.Context, at ...log.Position) []error {
	c.at = at[0]
	return []error{nil}
}

func (c *memoryConsumer) Poll(ctx context.Context, _ int) (_ []log.Batch, err error) {
	b := log.Batch{Partition: c.at.Partition}
	b.Records, c.at.Offset, err = c.log.Fetch(ctx, c.at.Partition, c.at.Offset, 0)
	return []log.Batch{b}, err
}

func (c *memoryConsumer) Close() {}

// handWorker writes records to a log, and feeds them to the shards when it is told to.
type handWorker struct {
	*feed
	log     *memoryLog
	cells   *batcher.Batcher
	sources []crdt.Source // the log, for each input of the job
}

func newHandWorker(c *cluster, id []byte, m *memoryLog) *handWorker {
	w := &handWorker{feed: c.feed(id, 0), log: m}
	w.cells = batcher.New(m.job, w.id, w.source.Region, 2)
	for input := range m.job.Sources() {
		source := w.source
		source.Input = uint16(input)
		first := crdt.FirstPoint(source, w.next.Offset)
		if _, err := w.cells.Add(source, decode.Layout{}, []crdt.Point{first, first}); err != nil {
			c.t.Fatal(err)
		}
		w.sources = append(w.sources, source)
	}
	return w
}

// write writes a record for each key.
func (w *handWorker) write(time int64, keys ...string) {
	w.log.mu.Lock()
	defer w.log.mu.Unlock()
	for _, key := range keys {
		r := log.Record{Offset: int64(5 + len(w.log.records)), Timestamp: time, Value: fmt.Appendf(nil, `{"ts":%d,"k":%q,"v":2}`, time, key)}
		w.log.records = append(w.log.records, r)
		for _, source := range w.sources {
			reader, err := w.cells.Reader(source)
			if err == nil {
				_, err = reader.Read(&r)
			}
			if err != nil {
				w.t.Fatal(err)
			}
		}
	}
}

// flush sends a shard its Advance, after some mistakes.
func (w *handWorker) flush(id keyspace.ShardID, mistakes ...func(*crdt.Advance)) {
	a := w.cells.Flush(int(id))
	for _, mistake := range mistakes {
		mistake(a)
	}
	w.advance(0, id, a.AppendTo(nil))
}

// recounted starts two regions, of which the first has a log. It returns a key for each shard.
func recounted(t *testing.T) (a, b *cluster, w *handWorker, keys [2]string) {
	j, err := job.LoadJob("toy", []byte(recountedJob))
	if err != nil {
		t.Fatal(err)
	}
	m := &memoryLog{job: j, start: 5}
	cs := newClustersWith(t, 1, 2, func(o *Options) { o.Parts.Reread = m }, "a", "b")
	for c := 'a'; keys[0] == "" || keys[1] == ""; c++ {
		keys[keyspace.ShardOf(crdt.Text(string(c)).AppendKey(nil), 2)] = string(c)
	}
	return cs[0], cs[1], newHandWorker(cs[0], cs[0].apply(0, recountedJob).GetJob().GetGeneration(), m), keys
}

func TestOnlyARecountFindsAWorkersMistake(t *testing.T) {
	t.Parallel()
	a, b, w, keys := recounted(t)
	c, toy := b.auditClient(), &watershedv1.AuditRequest{Name: "toy"}
	w.write(500, keys[:]...)
	w.flush(0)
	w.write(600, keys[:]...)
	w.flush(1) // so the shards stand at different points
	awaitFindings(t, c.Audit, toy, "2 cells, 0 sources")
	awaitFindings(t, c.Recount, toy, "2 cells, 1 sources")

	w.write(1500, keys[0])
	w.flush(0, func(a *crdt.Advance) { // it counts a batch twice
		d := &a.Deltas[1]
		d.Cell, _ = crdt.MergeCells(nil, d.Cell, d.Cell)
	})
	awaitFindings(t, c.Audit, toy, "3 cells, 0 sources")
	cell := fmt.Sprintf(`toy shard 0 of a [1000, 2000) {"k":%q}; a/n0: n=2 s=4 (records 2); log: n=1 s=2 (records 1)`, keys[0])
	awaitFindings(t, c.Recount, toy, "2 cells, 1 sources", cell)

	w.flush(1, func(a *crdt.Advance) { // it takes a record for filtered
		a.Ranges[0].To.Counts[crdt.Counted]--
		a.Ranges[0].To.Counts[crdt.Filtered]++
	})
	awaitFindings(t, c.Recount, toy, "2 cells, 1 sources", "toy shard 1 of a [0, 0) a/events/0; "+
		"a/n0: counted=4 filtered=1 late=0 implausible=0 invalid=0 (offset 10, watermark 1500); "+
		"log: counted=5 filtered=0 late=0 implausible=0 invalid=0 (offset 10, watermark 1500)", cell)
	if _, err := os.Stat(filepath.Join(a.dir, "n0", datadir.RecountFolder)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the recount's store: %v", err)
	}
}

func TestARecountLeavesOutWindowsWhoseRecordsAreGone(t *testing.T) {
	t.Parallel()
	a, _, w, keys := recounted(t)
	for time := int64(400); time < 5000; time += 500 {
		w.write(time, keys[0])
	}
	w.flush(0)
	w.log.mu.Lock()
	w.log.start = 8 // the record of 1,900 ms, so max_future allows earlier ones up to 2,900
	w.log.mu.Unlock()
	awaitFindings(t, a.auditClient().Recount, &watershedv1.AuditRequest{Name: "toy", Origin: "a"},
		"2 cells, 0 sources", "not against log, by 3000: logs have lost their first records")
}
