package shard

import (
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
)

// A benchmark's join has this many records in each second, half of them in each input.
const joinSeconds, joinRate = 30, 10_000

// filledJoin returns a snapshot of a join whose records have the keys that a function draws. All but the last seconds are in the database's files.
func filledJoin(b *testing.B, members string, keyOf func(rng *rand.Rand, input int, n int64) int64) (*Snapshot, *Generation) {
	cache := keyspace.NewCache(128 << 20)
	defer cache.Release()
	store, err := keyspace.Open(keyspace.Options{Dir: "store", FS: vfs.NewMem(), Cache: cache, Fatal: func(err error) { b.Error(err) }})
	if err != nil {
		b.Fatal(err)
	}
	m, err := Open(Options{Config: twoRegions(), Store: store, Fatal: func(err error) { b.Error(err) }})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { closeMachine(b, m) })
	r, rng := newJoinRig(b, m, members), rand.New(rand.NewPCG(1, 2))
	for second := range int64(joinSeconds) {
		for input := range 2 {
			records := make([]joinRecord, joinRate/2)
			for i := range records {
				n := second*joinRate/2 + int64(i)
				records[i] = joinRecord{key: keyOf(rng, input, n), time: n * 2000 / joinRate, id: n, v: n}
			}
			r.write(input, records...)
		}
		if second == joinSeconds-3 {
			_, err := m.Checkpoint("copy")
			r.must(err)
		}
	}
	snap, err := m.Snapshot()
	r.must(err)
	b.Cleanup(func() { r.must(snap.Close()) })
	b.ReportAllocs()
	return snap, snap.Generation(r.id)
}

// recent gives the first input a new key for each record, and the second one the key of one of the last seconds.
func recent(seconds int64) func(*rand.Rand, int, int64) int64 {
	return func(rng *rand.Rand, input int, n int64) int64 { return n - int64(input)*rng.Int64N(seconds*joinRate/2) }
}

// BenchmarkJoin reads the rows of a join as a feeder does: one second after the other.
func BenchmarkJoin(b *testing.B) {
	scattered := func(keyOf func(*rand.Rand, int, int64) int64) func(*rand.Rand, int, int64) int64 {
		return func(rng *rand.Rand, input int, n int64) int64 { return keyOf(rng, input, n) * 2654435761 % (1 << 32) }
	}
	for _, c := range []struct {
		name, members string
		keyOf         func(*rand.Rand, int, int64) int64
	}{
		{"window", "join: {type: left}, window: {tumbling: 1s}", scattered(recent(1))},
		{"interval", "join: {between: [0s, 16s]}", scattered(recent(16))},
		{"interval-left", "join: {type: left, between: [0s, 16s]}", scattered(recent(16))},
		{"interval-rising-keys", "join: {between: [0s, 4s]}", recent(1)},
		{"interval-hot-key", "join: {type: full, between: [0s, 0s]}", func(rng *rand.Rand, _ int, n int64) int64 { return int64(rng.IntN(10)/9) * n }},
		{"lookup", "join: {type: left, lookup: r}", func(rng *rand.Rand, _ int, _ int64) int64 { return rng.Int64N(100_000) }},
	} {
		b.Run(c.name, func(b *testing.B) {
			snap, g := filledJoin(b, c.members, c.keyOf)
			count, records := 0, 0
			for i := int64(0); b.Loop(); i++ {
				end := 1000 * (joinSeconds - i%12)
				if err := snap.Rows(g.First(), rows.Span{From: end - 1000, To: end}, func(*rows.Row) error { count++; return nil }); err != nil {
					b.Fatal(err)
				}
				records += joinRate
			}
			b.ReportMetric(float64(records)/b.Elapsed().Seconds(), "records/s")
			b.ReportMetric(float64(count)/b.Elapsed().Seconds(), "rows/s")
		})
	}
}

// BenchmarkGlobalJoin reads the rows of dirty keys, which are a few of all.
func BenchmarkGlobalJoin(b *testing.B) {
	snap, g := filledJoin(b, "join: {type: left}, window: {global: true}", recent(1))
	var keys [][]byte
	for k := int64(0); k < joinSeconds*joinRate/2; k += 37 {
		keys = append(keys, crdt.Int(k).AppendKey(nil))
	}
	for b.Loop() {
		if err := snap.RowsOfKeys(g.First(), keys, rows.Everything(), func(*rows.Row) error { return nil }); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.N*len(keys))/b.Elapsed().Seconds(), "keys/s")
}
