package topic

import (
	"errors"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget/budgettest"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
)

func TestStraysCountAsMemoryUntilTheyAreDeleted(t *testing.T) {
	rows, keys := movingKeys(60)
	topic, memory := newTakeover(t), new(budgettest.Memory)
	topic.writeOld(asLibrdkafka, keys...)
	s := topic.spec(hashing, "text", "form: upsert")
	s.Memory = memory
	for range 2 { // the second scan's replace those of the first
		emittest.Compare(t, topic.k, s, emittest.Verdicts{Missing: len(rows)}, rows...)
		if used := memory.Used(); used < 60*200 || used > 60*400 {
			t.Errorf("60 strays hold %d bytes", used)
		}
	}
	topic.send(s, rows...)
	topic.leaves(left{own: len(rows), tombstones: len(rows)})
	if memory.Used() != 0 {
		t.Errorf("%d bytes are left", memory.Used())
	}
}

func TestTheKeysOfAScanCountAsMemoryUntilItsTargetIsClosed(t *testing.T) {
	for _, form := range []string{"upsert", "append", "ranked"} {
		topic, memory := newTakeover(t), new(budgettest.Memory)
		s := topic.spec(inheriting, "text", "key: [until, k], form: upsert")
		switch form {
		case "append":
			s = topic.spec(inheriting, "text", "key: [k], form: append")
		case "ranked":
			s = emittest.Spec(t, "key: [k], aggregates: {n: count()}", "{kafka: {topic: taken}}")
		}
		s.Memory = memory
		topic.send(s, rowOf(crdt.Text("x")))
		target, err := topic.k.Read(t.Context(), s)
		succeeds(t, err)
		succeeds(t, target.Scan(t.Context(), crdt.MinTime, func(*emit.Held) error { return nil }))
		target.Close()
		if memory.Peak() == 0 || memory.Used() != 0 {
			t.Errorf("%s: the scan has held %d bytes, and %d are left", form, memory.Peak(), memory.Used())
		}
	}
}

func TestAFetchCountsAsMemoryUntilItsReadEnds(t *testing.T) {
	topic, memory := newTakeover(t), new(budgettest.Memory)
	topic.send(topic.spec(inheriting, "text", "form: append"), rowOf(crdt.Text(strings.Repeat("x", 20_000))))
	enough := errors.New("enough")
	err := (&stored.Topic{Cluster: topic.k.cluster, Name: "taken", Memory: memory}).Records(t.Context(), func(*log.Record) error { return enough })
	if !errors.Is(err, enough) {
		t.Errorf("the read ends with %v", err)
	}
	memory.WantReleased(t, 20_000)
}
