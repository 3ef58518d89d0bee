package shard

import (
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/outcome"
	"github.com/watershed-db/watershed/processor/rows"
)

// BenchmarkRecordSlots takes records through a worker's feed to three replicas with stores on disk, and reads all rows from one. It leaves
// out Kafka and Raft. Its figure is the processor time of the whole process for each record.
func BenchmarkRecordSlots(b *testing.B) {
	const source = "topic: in0, format: json, time: {field: ts, unit: ms}"
	const unique = "{name: j, window: {tumbling: 1m}, retention: 1h, sources: [{" + source + ", unique: id, key: [k], aggregates: {n: count(), sum: sum(v)}}]}"
	for _, c := range []struct {
		name, file string
		keys       int
	}{
		{"unique", unique, 10_000},
		{"unique-one-key", unique, 1},
		{"select", "{name: j, select: {id: id, k: k, v: v}, sources: [{" + source + "}]}", 10_000},
	} {
		b.Run(c.name, func(b *testing.B) {
			records := make([]log.Record, b.N)
			for i := range records {
				records[i] = log.Record{Offset: int64(i), Timestamp: log.NoTimestamp,
					Value: fmt.Appendf(nil, `{"ts":%d,"id":%d,"k":"key-%d","v":%d}`, 1709629200000+i/100, i, i*7919%c.keys, i%1000)}
			}
			b.ResetTimer()
			began := processorTime(b)
			replicate(b, c.file, records)
			b.ReportMetric(float64(processorTime(b)-began)/float64(b.N), "cpu-ns/op")
		})
	}
}

func processorTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

func replicate(b *testing.B, file string, records []log.Record) {
	must := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	j, err := job.LoadJob("j", []byte(file))
	must(err)
	var replicas []*Machine
	for range 3 {
		store, err := keyspace.Open(keyspace.Options{Dir: b.TempDir(), Fatal: must})
		must(err)
		m, err := Open(Options{Config: twoRegions(), Store: store, Fatal: must})
		must(err)
		defer closeMachine(b, m)
		replicas = append(replicas, m)
	}
	apply := func(c Command) {
		must(replicas[0].Validate(c))
		encoded := Encode(c)
		for _, m := range replicas {
			if res, ok := m.Apply(m.State().Index+1, encoded).(Result); !ok || res.Code != Applied {
				b.Fatalf("%T: %+v", c, res)
			}
		}
	}
	id, source := crdt.GenerationID{1}, topicSource("a", 0)
	first, feed := crdt.FirstPoint(source, 0), batcher.New(j, id, "a", 1)
	apply(&AddGeneration{ID: id, Name: j.Name, File: []byte(file), Meaning: j.Meaning(), Pinned: job.PinsOf(j)})
	apply(&AddSources{Generation: id, Origin: "a", Sources: []crdt.SourcePoint{{Source: source, Point: first}}})
	_, err = feed.Add(source, decode.Layout{}, []crdt.Point{first})
	must(err)
	reader, err := feed.Reader(source)
	must(err)
	for batch := range slices.Chunk(records, 16<<10) {
		for part := range slices.Chunk(batch, 64) {
			must(reader.ReadAll(part, func(*log.Record, outcome.Decision) {}))
		}
		apply(&Advance{Advance: *feed.Flush(0)})
	}
	snap, err := replicas[0].Snapshot()
	must(err)
	seen := 0
	must(snap.Rows(snap.Generation(id).First(), rows.Everything(), func(r *rows.Row) error { seen += int(r.Revision); return nil }))
	if must(snap.Close()); seen != len(records) {
		b.Fatalf("the rows have %d of %d records", seen, len(records))
	}
}
