package shard

import (
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

func TestDirtyRowsCountAsMemoryAndAreNeverRefused(t *testing.T) {
	fs, memory := vfs.NewMem(), limit.New("batch_bytes", "bytes", 1, 0)
	open := func() *Machine {
		m, err := Open(Options{Config: twoRegions(), Store: openStore(t, fs), SinkMemory: memory, Fatal: func(err error) { t.Error(err) }})
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	m := open()
	apply := func(commands ...Command) {
		for _, c := range commands {
			if res, ok := m.Apply(m.AppliedIndex()+1, Encode(c)).(Result); !ok || res.Code != Applied {
				t.Fatalf("%T: %+v", c, res)
			}
		}
	}
	want := func(when string, rows int) {
		t.Helper()
		if used := int(memory.Used()); used < rows*10_000 || used > rows*13_000 {
			t.Errorf("%s, %d bytes are charged for %d keys of 10 kB", when, used, rows)
		}
	}
	id, j := startJob(t, m, withSink), mustJob(t, jobFile("{tumbling: 10ms}", withSink))
	a, b := strings.Repeat("a", 10_000), strings.Repeat("b", 10_000)
	apply(step(t, j, 0), &outbox.Batch{Generation: id, N: 1, To: 20}, &outbox.Done{Generation: id, N: 1, Index: 5})
	apply(step(t, j, 1, a, b), step(t, j, 2, a))
	if pending := m.State().Generation(id).For(sinks.KafkaKind).Outbox.Pending; pending != 2 {
		t.Fatalf("%d rows are dirty", pending)
	}
	want("after late records", 2)

	if _, err := m.Checkpoint("copy"); err != nil {
		t.Fatal(err)
	}
	apply(&outbox.Batch{Generation: id, N: 2, To: 20})
	apply(&outbox.Done{Generation: id, N: 2, Index: m.AppliedIndex(), Dirty: []outbox.DirtyRow{{End: 10, Key: keyOf(a)}}})
	want("when one is sent", 1)
	if err := m.Restore("copy"); err != nil {
		t.Fatal(err)
	}
	want("after a restore", 2)
	closeMachine(t, m)
	want("when the replica is closed", 0)

	m = open()
	defer closeMachine(t, m)
	want("after a restart", 2)
	apply(&DropGeneration{ID: id})
	want("when the job is gone", 0)
}
