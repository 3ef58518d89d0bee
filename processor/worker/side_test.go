package worker

import (
	"context"
	"encoding/hex"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
)

// Records whose windows a shard has dropped count in the points, as everywhere, and go to the side output for late records.
func TestWhatComesBelowTheHorizonGoesAside(t *testing.T) {
	b := newBench(t, 2)
	b.file = strings.Replace(jobFile, "side_outputs: {invalid:", "side_outputs: {late: {topic: broken}, invalid:", 1)
	b.region.shards[0].horizon, b.region.shards[1].horizon = 2000, 2000 // the windows up to second 2 are gone
	b.start()
	defer func() { b.stop() }()
	b.produce(20, func(i int) string {
		if i >= 10 {
			i += 1000 // in the window that ends at 3000
		}
		return event(i)
	})
	b.await("all is taken", func() bool { return b.everywhereAt(10) })
	if n := b.aside(expired); n != 10 {
		t.Errorf("%d records are aside, want the 10 whose windows are gone", n)
	}
}

// When a horizon rises, that affects the next record that is read, not only those a second later.
func TestARisingHorizonCountsAtOnce(t *testing.T) {
	b := newBench(t, 2)
	b.file = strings.Replace(jobFile, "side_outputs: {invalid:", "side_outputs: {late: {topic: broken}, invalid:", 1)
	b.start()
	defer func() { b.stop() }()
	near := func() uint64 { // records of the shard that this node has a copy of
		n := uint64(0)
		for _, c := range b.region.shards[1].count {
			n += c
		}
		return n
	}
	b.produce(20, event)
	b.await("the first records are taken", func() bool { return b.everywhereAt(10) })
	b.region.mu.Lock()
	before := near()
	b.region.shards[1].horizon = 2000
	b.region.mu.Unlock()
	b.produce(20, event)
	b.await("all is taken", func() bool { return b.everywhereAt(20) })
	b.region.mu.Lock()
	want := int(near() - before)
	b.region.mu.Unlock()
	if n := b.aside(expired); n != want || n == 0 {
		t.Errorf("%d records are aside, want the %d whose windows went before they were read", n, want)
	}
}

func TestAMutedSideOutputGetsOnlyWhatIsReadAfterwards(t *testing.T) {
	b := newBench(t, 2)
	b.file = strings.NewReplacer("side_outputs: {invalid:", "side_outputs: {filtered: {topic: broken}, invalid:", "    key:", "    where: ts < 0\n    key:").Replace(jobFile)
	b.sides = Sides{NameGeneration: true, Muted: []string{"broken"}}
	b.start()
	defer func() { b.stop() }()
	b.produce(20, event)
	b.await("the first records are taken", func() bool { return b.everywhereAt(10) })
	b.sides.Muted = nil
	for range 3 { // the worker takes the last when it has followed the first
		b.region.take <- []Assigned{{Generation: generation, Origin: b.sources[0].ID.Region, File: []byte(b.file), Sources: b.sources, Sides: b.sides}}
	}
	b.produce(6, event)
	b.await("all is taken", func() bool { return b.everywhereAt(13) })
	if n := b.aside("filtered: where is not true"); n != 6 {
		t.Errorf("%d records are aside, want 6", n)
	}
}

func TestTheGenerationsOfARescaleWriteEachRecordAsideOnce(t *testing.T) {
	for reason, where := range map[string]string{"filtered: where is not true": "ts < 0", expired: "ts > 0"} {
		b := newBench(t, 2)
		b.file = strings.NewReplacer("invalid:", "filtered: {topic: broken}, late:", "    key:", "    where: "+where+"\n    key:").Replace(jobFile)
		for round, id := range []crdt.GenerationID{generation, rescaled, generation} { // each passes the other
			b.region, b.sides = newFakeRegion(2, b.sources), Sides{NameGeneration: true}
			if id == rescaled {
				b.region, b.sides.Original = newFakeRegion(3, b.sources), &Original{Generation: generation, Shards: 2}
			}
			for _, s := range b.region.shards {
				s.horizon = 2000
			}
			b.start(func(a *Assigned) { a.Generation = id })
			b.produce(20, event)
			b.await("all is taken", func() bool { return b.everywhereAt(int64(10 * (round + 1))) })
			b.stop()
			if got, want := b.aside(reason), 20*(round+1); got != want {
				t.Errorf("%s: %d records are aside, want %d", reason, got, want)
			}
		}
	}
}

func TestARescaleDoesNotRepeatSideOutputsWhoseCursorHasExpired(t *testing.T) {
	b := newBench(t, 2)
	b.file = strings.NewReplacer("invalid:", "filtered:", "    key:", "    where: ts < 0\n    key:").Replace(jobFile)
	b.sides.From = map[crdt.Source]int64{b.sources[0].ID: 7}
	b.start()
	defer func() { b.stop() }()
	b.produce(20, event)
	b.await("all is taken", func() bool { return b.everywhereAt(10) })
	if n := b.aside("filtered: where is not true"); n != 13 {
		t.Errorf("%d records are aside, want 13", n)
	}
}

func TestFilteredRecordsGoAside(t *testing.T) {
	b := newBench(t, 2)
	b.file = strings.NewReplacer("side_outputs: {invalid:", "side_outputs: {filtered: {topic: broken}, invalid:", "    key:", "    where: ts < 0\n    key:").Replace(jobFile)
	b.start()
	defer func() { b.stop() }()
	b.produce(20, event)
	b.await("all is taken", func() bool { return b.everywhereAt(10) })
	if n := b.aside("filtered: where is not true"); n != 20 {
		t.Errorf("%d records are aside, want 20", n)
	}
}

// aside returns the number of records in side outputs, and checks that each has a reason.
func (b *bench) aside(reason string) (n int) {
	b.t.Helper()
	broken := log.Partition{Topic: "broken"}
	for at, end := int64(0), int64(1); at < end; {
		ends, err := b.client.Ends(context.Background(), broken)
		if err != nil {
			b.t.Fatal(err)
		}
		end = ends[broken].Written
		records, next, err := b.client.Fetch(context.Background(), broken, at, 1)
		if err != nil {
			b.t.Fatal(err)
		}
		at = next
		for _, rec := range records {
			n++
			named := false
			for _, h := range rec.Headers {
				named = named || h.Key == "generation" && string(h.Value) == hex.EncodeToString(generation[:])
				if h.Key == "reason" && string(h.Value) != reason {
					b.t.Errorf("one is aside with the reason %q", h.Value)
				}
			}
			if named != b.sides.NameGeneration {
				b.t.Errorf("one is aside with the headers %q", rec.Headers)
			}
		}
	}
	return n
}
