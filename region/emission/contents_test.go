package emission

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/shard"
)

// Of a sink with too many rows those of the latest windows are remembered, in whatever order its partitions are read.
func TestTheLatestRowsAreRemembered(t *testing.T) {
	ends := []int64{10, 20, 30, 40, 50, 60, 70, 80}
	for _, reversed := range []bool{false, true} {
		m := sinkContents{rows: map[rowID]rank{}, most: 4, after: 10}
		for _, end := range ends {
			m.add(rowID{end: end}, rank{revision: 1})
		}
		for _, end := range []int64{70, 80} {
			if !m.knows(rowID{end: end}) {
				t.Errorf("reversed: %v: the row of window %d is forgotten: %v", reversed, end, m.rows)
			}
		}
		if len(m.rows) > m.most {
			t.Errorf("reversed: %v: %d rows", reversed, len(m.rows))
		}
		slices.Reverse(ends)
	}
}

// A region that is started from old disks has forgotten what it has sent: each version of a row is in the sink once anyway,
// also where another node comes to lead the shard meanwhile.
func TestAnOldCopySendsNothingTwice(t *testing.T) {
	s := &sink{}
	m := newMachine(t)
	stop := start(m, s)
	m.advance("a", "x", 5, 15)
	m.advance("b", "y", 6, 25)
	await(t, "window 10 is sent", func() bool { return m.settled(10) })
	m.advance("a", "x", 7, 15)
	await(t, "a change is sent", func() bool { return m.settled(10) && len(s.taken()) == 3 })
	m.advance("a", "z", 12, 15)
	m.advance("a", "w", 13, 25) // closes the window, which is sent at once
	await(t, "window 20 is sent", func() bool { return m.settled(20) && len(s.taken()) == 5 })
	stop()

	old := newMachine(t)
	stop = start(old, s)
	old.advance("a", "x", 5, 5) // with what came late before
	old.advance("a", "x", 7, 5)
	old.advance("a", "x", 8, 15) // and one more: n = 3, which having hides
	old.advance("b", "y", 6, 25)
	await(t, "window 10 is sent again", func() bool { return old.settled(10) })
	stop()
	defer start(old, s)()
	for range 3 {
		old.advance("a", "w", 13, 15)
	}
	old.advance("a", "z", 12, 25)
	await(t, "window 20 is sent again", func() bool { return old.settled(20) })
	old.advance("a", "z", 13, 25)
	await(t, "a change is sent", func() bool { return old.settled(20) && len(s.taken()) == 8 })
	check(t, s, `-.010 x "n":1,"revision":1,"complete":true`, `-.010 y "n":1,"revision":1,"complete":true`,
		`-.010 x "n":2,"revision":2,"complete":true`, `.010-.020 w "n":1,"revision":1,"complete":true`,
		`.010-.020 z "n":1,"revision":1,"complete":true`, `-.010 x "revision":3,"retracted":true`,
		`.010-.020 w "revision":3,"retracted":true`, `.010-.020 z "n":2,"revision":2,"complete":true`)
	// What the sink held is forgotten once the state has caught up with it, and the sink says so.
	g := old.generation()
	if !(&sinkContents{last: 20}).obsolete(g) || (&sinkContents{last: 30}).obsolete(g) {
		t.Errorf("up to window 20 all is over, and no more: %+v", g.Outbox)
	}
	await(t, "the cursor is no longer behind", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		c, err := parseCursor(s.cursors[0])
		return err == nil && !c.SinkAhead
	})
}

// What is remembered of a sink are the shard's own rows, whatever their keys are made of.
func TestTheRowsOfOtherShardsAreLeftOut(t *testing.T) {
	m := newMachine(t)
	two, err := job.Parse("job", []byte(strings.Replace(file, "[k]", "[k, l]", 1)))
	if err != nil {
		t.Fatal(err)
	}
	const shards = 5
	rapid.Check(t, func(t *rapid.T) {
		value := rapid.OneOf(rapid.Map(rapid.String(), crdt.Text), rapid.Map(rapid.SampledFrom([]string{"\ufffd", "a\xff", "\x00\"\\", "é\u2028"}), crdt.Text),
			rapid.Map(rapid.Int64(), crdt.Int), rapid.Map(rapid.Float64(), crdt.Float), rapid.Map(rapid.Bool(), crdt.Bool), rapid.Just(crdt.Null()))
		key := value.Draw(t, "l").AppendKey(value.Draw(t, "k").AppendKey(nil))
		values, err := two.DecodeKey(key)
		if err != nil {
			t.Fatal(err)
		}
		object := two.AppendKey(nil, values)
		doubtful := bytes.Contains(object, []byte("\ufffd")) || bytes.Contains(object, []byte(`\ufffd`))
		for i := range keyspace.ShardID(shards) {
			own := i == keyspace.ShardOf(key, shards)
			if got := ofOtherShard(&shard.Config{Shard: i, Shards: shards}, object); got != (!own && !doubtful) {
				t.Fatalf("shard %d: %s is another one's: %v", i, object, got)
			}
		}
	})
	s := &sink{}
	for i := range 100 {
		s.rows = append(s.rows, emit.Sent{Key: fmt.Appendf(nil, `{"k":%d}`, i), End: 10})
	}
	sum := 0
	for i := range keyspace.ShardID(shards) {
		seen, err := readContents(t.Context(), &outlet{s: s}, &shard.Config{Shard: i, Shards: shards}, m.State().Generation(m.id).For(sinks.KafkaKind))
		if err != nil {
			t.Fatal(err)
		}
		sum += len(seen.rows)
	}
	if sum != 100 {
		t.Errorf("%d shards remember %d rows of 100", shards, sum)
	}
}
