package worker

import (
	"fmt"
	"strings"
	"testing"

	dto "github.com/prometheus/client_model/go"

	"github.com/watershed-db/watershed/crdt"
)

const tableJob = `
name: credits
sources: [{topic: events, format: json, table: true, envelope: debezium, time: $timestamp, key: [id], columns: {credit: int}}]
select: {credit: credit}
side_outputs: {invalid: {topic: broken}}
`

// standsAt reports whether all shards are at an offset of a source. The caller holds the region's lock.
func (b *bench) standsAt(s Source, offset int64) bool {
	for _, shard := range b.region.shards {
		if shard.points[s.ID].Offset != offset {
			return false
		}
	}
	return true
}

// haltsAt reports whether a source alone has halted, at an offset and for a reason.
func (b *bench) haltsAt(s Source, offset int64, reason string) bool {
	return b.standsAt(s, offset) && b.reported(func(r Report) bool {
		if r.Source != s.ID {
			return r.Halt == nil
		}
		return r.Halt != nil && r.Halt.Offset == offset && strings.Contains(r.Halt.Reason, reason) && r.Fails && !r.Idle
	})
}

// stoppedSources returns the value of the metric.
func (b *bench) stoppedSources() float64 {
	var m dto.Metric
	if err := b.worker.metrics.stopped.Write(&m); err != nil {
		b.t.Fatal(err)
	}
	return m.GetGauge().GetValue()
}

func (b *bench) skip(s Source, offset int64) {
	b.region.take <- []Assigned{{Generation: generation, Origin: "here", File: []byte(b.file), Pinned: ofNewJob, Sources: b.sources,
		Skips: map[crdt.Source]int64{s.ID: offset + 1}}}
}

func TestAnInvalidChangeHaltsItsPartitionUntilItIsSkipped(t *testing.T) {
	t.Parallel()
	b := newBench(t, 2)
	b.file, b.pinned = tableJob, true
	well, ill := b.sources[0], b.sources[1]
	change := func(id int, credit string) string {
		return fmt.Sprintf(`{"op":"u","after":{"id":%d,"credit":%s}}`, id, credit)
	}
	b.produce(10, func(i int) string { return change(i, "1") })
	b.start()
	defer func() { b.stop() }()
	isIdle := func(s Source) bool { _, idle := b.region.shards[0].idle[s.ID]; return idle }
	b.await("both are idle", func() bool { return b.everywhereAt(5) && isIdle(well) && isIdle(ill) })

	b.produce(10, func(i int) string {
		if i == 1 || i == 7 {
			return change(i, "0.5")
		}
		return change(i, "2")
	})
	b.await("one halts, and time waits for it", func() bool { return b.standsAt(well, 10) && b.haltsAt(ill, 5, "credit") && !isIdle(ill) })
	if n := b.stoppedSources(); n != 1 {
		t.Errorf("the metric counts %v stopped sources", n)
	}
	b.skip(ill, 5)
	b.await("it halts at the next one", func() bool { return b.haltsAt(ill, 8, "credit") })
	b.stop()
	b.start()
	b.await("another worker halts there too", func() bool { return b.haltsAt(ill, 8, "credit") })
	b.skip(ill, 8)
	b.await("it goes on", func() bool { return b.everywhereAt(10) && b.reported(func(r Report) bool { return r.Halt == nil }) })
	if aside, n := b.committed("broken", 0), b.stoppedSources(); len(aside) != 2 || n != 0 {
		t.Errorf("%d records are aside, and the metric counts %v stopped sources", len(aside), n)
	}
}

// A new worker has seen no earlier schema, so it reads the records before its first one.
func TestAFieldThatVanishesHaltsItsPartitionAlsoAfterARestart(t *testing.T) {
	t.Parallel()
	b := newBenchOf(t, 1, 2)
	b.file, b.pinned = tableJob, true
	s := b.sources[0]
	write := func(field string) {
		b.produce(3, func(i int) string {
			return fmt.Sprintf(`{"schema":{"type":"struct","fields":[{"field":"after","type":"struct","fields":[{"field":"id","type":"int32"},`+
				`{"field":%q,"type":"int32"}]}]},"payload":{"op":"u","after":{"id":%d,%[1]q:1}}}`, field, i)
		})
	}
	for i, field := range []string{"other", "other", "credit"} { // the field is yet to be added
		write(field)
		b.start()
		b.await("it goes on", func() bool { return b.everywhereAt(int64(3 * (i + 1))) })
		b.stop()
	}
	write("other")
	b.start()
	defer func() { b.stop() }()
	b.await("it halts", func() bool { return b.haltsAt(s, 9, "the field credit has vanished") })
	b.skip(s, 9)
	b.await("one skip is enough", func() bool { return b.everywhereAt(12) })
}
