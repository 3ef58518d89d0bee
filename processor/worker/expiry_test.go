package worker

import (
	"encoding/base64"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batcher"
)

// lateJob takes records in any order, and writes expired and invalid ones to one topic.
var lateJob = strings.Replace(jobFile, "side_outputs: {invalid:", "allowed_lateness: 1h\nside_outputs: {late: {topic: broken}, invalid:", 1)

// expiredOnItsWay is the rule by which a shard refuses an Advance.
func (s *fakeShard) expiredOnItsWay(a *crdt.Advance) bool {
	return a.Expiry != nil && slices.ContainsFunc(a.Deltas, func(d crdt.Delta) bool { return a.Expiry.Horizon < d.Slot.Time && d.Slot.Time <= s.horizon })
}

// expiredAside returns how often each record is in the side output as expired, by its value.
func (b *bench) expiredAside() map[string]int {
	b.t.Helper()
	found, broken := map[string]int{}, log.Partition{Topic: "broken"}
	for at := int64(0); ; {
		records, next, err := b.client.Fetch(b.t.Context(), broken, at, 1)
		if err != nil {
			b.t.Fatal(err)
		}
		for _, rec := range records {
			if slices.ContainsFunc(rec.Headers, func(h crdt.Header) bool { return string(h.Value) == expired }) {
				found[string(rec.Value)]++
			}
		}
		if next == at {
			return found
		}
		at = next
	}
}

// Horizons rise while records are on their way, answers are lost, and the worker is replaced. Each record that a shard drops is counted once, and
// is in the side output once, although later records were written there before it.
func TestEveryDroppedRecordIsAsideAndCounted(t *testing.T) {
	t.Parallel()
	b := newBench(t, 3)
	b.file, b.region.refuse = lateJob, 0.2
	b.start()
	defer func() { b.stop() }()
	const rounds, each = 4, 120
	values := map[string]string{} // by key
	for round := range rounds {
		b.region.mu.Lock()
		for i, s := range b.region.shards {
			s.rises = int64(2000 + 2000*round + 1000*(i%2))
		}
		b.region.mu.Unlock()
		b.produce(each, func(i int) string {
			if i%13 == 12 {
				return "invalid"
			}
			key := fmt.Sprint(round, "-", i)
			value := fmt.Sprintf(`{"ts":%d,"k":%q}`, 1000*(i*7%11), key)
			values[string(crdt.Text(key).AppendKey(nil))] = value
			return value
		})
		if round%2 == 1 {
			b.await("an Advance arrives", func() bool { return b.region.shards[0].horizon == b.region.shards[0].rises })
			b.stop()
			b.start()
		}
		b.await("all is taken", func() bool { return b.everywhereAt(int64(round+1) * each / 2) })
	}
	want, counted := map[string]int{}, 0
	b.await("the shards' counts", func() bool {
		for _, s := range b.region.shards {
			counted += s.expired
			for _, key := range s.dropped {
				want[values[key]]++
			}
		}
		return true
	})
	if got := b.expiredAside(); !maps.Equal(got, want) || counted != len(want) || counted < each {
		t.Errorf("the shards dropped %d records and counted %d; %d are aside:\n%v\nwant\n%v", len(want), counted, len(got), got, want)
	}
}

// A horizon rises over a record in a batch, and a later record of an older window expires. The cursor must not cover the first one.
func TestARecordExpiresInItsBatch(t *testing.T) {
	b := newBench(t, 2)
	b.file, b.region.deaf = lateJob, map[int]bool{1: true}
	b.start()
	defer func() { b.stop() }()
	want := map[string]int{}
	produce := func(ts int) {
		b.produce(40, func(i int) string { return fmt.Sprintf(`{"ts":%d,"k":"k%d"}`, ts, i) })
	}
	taken := func(offset int64) func() bool {
		return func() bool {
			return !slices.ContainsFunc(b.sources, func(s Source) bool { return b.region.shards[0].points[s.ID].Offset != offset })
		}
	}
	produce(1500)
	b.await("the other shard has the first records", taken(20))
	b.await("the horizon rises", func() bool { b.region.shards[1].horizon = 2000; return true })
	produce(500)
	b.await("the other shard has all", taken(40))
	b.await("the shard takes Advances again", func() bool { b.region.deaf = nil; return true })
	b.await("all is taken", func() bool { return b.everywhereAt(40) })
	b.await("what it dropped", func() bool {
		for i := range 40 {
			if slices.Contains(b.region.shards[1].dropped, string(crdt.Text(fmt.Sprint("k", i)).AppendKey(nil))) {
				want[fmt.Sprintf(`{"ts":1500,"k":"k%d"}`, i)], want[fmt.Sprintf(`{"ts":500,"k":"k%d"}`, i)] = 1, 1
			}
		}
		return true
	})
	if got := b.expiredAside(); !maps.Equal(got, want) || len(want) == 0 {
		t.Errorf("aside:\n%v\nwant\n%v", got, want)
	}
}

// A record with rows in several shards is counted once, and written once.
func TestARecordOfSeveralRowsExpiresOnce(t *testing.T) {
	b := newBench(t, 3)
	b.file, b.pinned = strings.Replace(lateJob, "    key:", "    explode: k\n    key:", 1), true
	b.region.refuse = 0.3
	for _, s := range b.region.shards {
		s.horizon = 2000
	}
	b.start()
	defer func() { b.stop() }()
	want := map[string]int{}
	b.produce(20, func(i int) string {
		value := fmt.Sprintf(`{"ts":1000,"k":[%d,"a","b","c","d","e"]}`, i)
		want[value] = 1
		return value
	})
	counted := 0
	b.await("all is taken", func() bool {
		counted = b.region.shards[0].expired + b.region.shards[1].expired + b.region.shards[2].expired
		return b.everywhereAt(10)
	})
	if got := b.expiredAside(); !maps.Equal(got, want) || counted != 20 {
		t.Errorf("%d are counted, and aside are %v", counted, got)
	}
}

func TestTheCursorOfExpiredRecordsDecodesBackAndStaysShort(t *testing.T) {
	record := func(shard int, offset, time, horizon int64) *sideRecord {
		row := batcher.Horizon{Time: horizon, Hash: uint64(shard) << 54}
		return &sideRecord{offset: offset, expired: batcher.Expired{Time: time, Shards: []batcher.Horizon{row}}, shards: 1024, originalShards: 1024}
	}
	c, back := expiredCursor{}, expiredCursor{}
	c.add(record(0, 9, 10, 10))
	c.add(record(0, 4, 20, 20))
	if err := back.merge(c.encode(maxCursor)); err != nil || !reflect.DeepEqual(back, c) {
		t.Fatalf("%v came back as %v, %v", c, back, err)
	}
	for m, want := range map[*sideRecord]bool{record(0, 9, 10, 30): true, record(0, 4, 20, 30): true, record(0, 5, 20, 30): false,
		record(0, 10, 10, 30): false, record(1, 0, 10, 30): false} {
		if back.has(m) != want {
			t.Errorf("it has offset %d of %v: %v", m.offset, m.expired, !want)
		}
	}
	if c.add(record(0, 9, 20, 20)); len(c[0]) != 1 {
		t.Errorf("it keeps what a later entry covers: %v", c)
	}
	for shard := range 1024 {
		c.add(record(shard, 1<<40+int64(shard), 1<<41, 1<<41))
	}
	if text := c.encode(maxCursor); len(text) > 4096 || back.merge(text) != nil || len(back) < 700 || !back.has(record(1023, 1<<40, 0, 0)) {
		t.Errorf("%d characters hold %d shards", len(text), len(back))
	}
	newer := base64.RawStdEncoding.EncodeToString([]byte{ExpiredCursorVersion + 1})
	if err := c.merge(newer); err == nil || !strings.Contains(err.Error(), "version 2, but this build reads only version 1") {
		t.Errorf("a newer cursor: %v", err)
	}
}

func TestAShardsExpiredRecordsCountForItsKeysAtAnyParallelism(t *testing.T) {
	record := func(quarter uint64, shards int) *sideRecord {
		return &sideRecord{expired: batcher.Expired{Shards: []batcher.Horizon{{Hash: quarter << 62}}}, shards: shards, originalShards: 2}
	}
	c := expiredCursor{}
	c.add(record(3, 2))
	c.add(record(1, 4))
	for quarter, want := range []bool{false, true, true, true} {
		for _, shards := range []int{2, 4} {
			if c.has(record(uint64(quarter), shards)) != want {
				t.Errorf("on %d shards, it has quarter %d of the keys: %v", shards, quarter, !want)
			}
		}
	}
}

func FuzzExpiredCursor(f *testing.F) {
	f.Add(expiredCursor{0: {{9, 10}, {4, 20}}, 300: {{1, -5}}}.encode(maxCursor))
	f.Fuzz(func(t *testing.T, text string) {
		if c := (expiredCursor{}); c.merge(text) == nil {
			if err := c.merge(c.encode(maxCursor)); err != nil {
				t.Errorf("%v: %v", c, err)
			}
		}
	})
}
