package shard

import (
	"errors"
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// BenchmarkApply applies Advances of one source among many, each with 1,000 cells of 10,000 keys.
func BenchmarkApply(b *testing.B) {
	for _, sources := range []int32{1, 100, 1000} {
		b.Run(fmt.Sprint(sources, "-sources"), func(b *testing.B) {
			store, err := keyspace.Open(keyspace.Options{Dir: "store", FS: vfs.NewMem(), Fatal: func(err error) { b.Error(err) }})
			if err != nil {
				b.Fatal(err)
			}
			m, err := Open(Options{Config: twoRegions(), Store: store, Fatal: func(err error) { b.Error(err) }})
			if err != nil {
				b.Fatal(err)
			}
			defer closeMachine(b, m)
			id := startJob(b, m)
			c := &AddSources{Generation: id, Origin: "a"}
			for p := int32(1); p < sources; p++ {
				s := sourceOf("a", p)
				c.Sources = append(c.Sources, crdt.SourcePoint{Source: s, Point: crdt.FirstPoint(s, 0)})
			}
			m.Apply(4, Encode(c))
			j := mustJob(b, jobFile("{tumbling: 10ms}"))
			s := sourceOf("a", 0)
			at, cell := crdt.FirstPoint(s, 0), cellOf(b, j.Last(), 5)
			var commands [][]byte
			for i := range b.N {
				to := at.After(at.Offset+999, crdt.Hash{byte(i)}, 1, crdt.Counted)
				x := &Advance{crdt.Advance{Generation: id, Origin: "a", Ranges: []crdt.Range{{Source: s, From: at.Mark(), To: to}}}}
				for k := range 1000 {
					x.Deltas = append(x.Deltas, crdt.Delta{Slot: crdt.Slot{Time: 10, Key: keyOf(fmt.Sprint((i*1000 + k) % 10000))}, Cell: cell})
				}
				sortedDeltas(x.Deltas)
				commands, at = append(commands, Encode(x)), to
			}
			b.ReportAllocs()
			b.ResetTimer()
			for i, raw := range commands {
				if res := m.Apply(uint64(i+5), raw).(Result); res.Code != Applied {
					b.Fatalf("%+v", res)
				}
			}
		})
	}
}

// BenchmarkRowsOf reads one key of 1,250 in 100 windows, of which the last ten are still in memory.
func BenchmarkRowsOf(b *testing.B) {
	store, err := keyspace.Open(keyspace.Options{Dir: "store", FS: vfs.NewMem(), Fatal: func(err error) { b.Error(err) }})
	if err != nil {
		b.Fatal(err)
	}
	m, err := Open(Options{Config: twoRegions(), Store: store, Fatal: func(err error) { b.Error(err) }})
	if err != nil {
		b.Fatal(err)
	}
	defer closeMachine(b, m)
	id := startJob(b, m)
	s := sourceOf("a", 0)
	at, cell := crdt.FirstPoint(s, 0), cellOf(b, mustJob(b, jobFile("{tumbling: 10ms}")).Last(), 5)
	const keys = 1250
	for w := range int64(100) {
		to := at.After(at.Offset+999, crdt.Hash{byte(w)}, 1, crdt.Counted)
		x := &Advance{crdt.Advance{Generation: id, Origin: "a", Ranges: []crdt.Range{{Source: s, From: at.Mark(), To: to}}}}
		for k := range keys {
			x.Deltas = append(x.Deltas, crdt.Delta{Slot: crdt.Slot{Time: 10 * (w + 1), Key: keyOf(fmt.Sprint(k))}, Cell: cell})
		}
		sortedDeltas(x.Deltas)
		if res := m.Apply(uint64(w+4), Encode(x)).(Result); res.Code != Applied {
			b.Fatalf("%+v", res)
		}
		if at = to; w == 90 {
			if _, err := m.Checkpoint("copy"); err != nil {
				b.Fatal(err)
			}
		}
	}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		snap, err := m.Snapshot()
		if err != nil {
			b.Fatal(err)
		}
		count := 0
		err = snap.RowsOf(snap.Generation(id).First(), keyOf(fmt.Sprint(i%keys)), rows.Everything(), func(*rows.Row) error { count++; return nil })
		if err = errors.Join(err, snap.Close()); err != nil || count != 100 {
			b.Fatalf("%d rows: %v", count, err)
		}
	}
}

// BenchmarkTableWrite applies increments of one key of 10,000 each, by a session among as many as are open.
func BenchmarkTableWrite(b *testing.B) {
	for _, sessions := range []int{10, 1000, 50_000} {
		b.Run(fmt.Sprint(sessions, "-sessions"), func(b *testing.B) {
			store, err := keyspace.Open(keyspace.Options{Dir: "store", FS: vfs.NewMem(), Fatal: func(err error) { b.Error(err) }})
			if err != nil {
				b.Fatal(err)
			}
			m, err := Open(Options{Config: twoRegions(), Store: store, Fatal: func(err error) { b.Error(err) }})
			if err != nil {
				b.Fatal(err)
			}
			defer closeMachine(b, m)
			m.Apply(1, Encode(simTold()))
			m.Apply(2, Encode(&tables.Begin{Actor: 1}))
			write := func(i int) []byte {
				id := table.ID{Session: table.SessionID{Born: 1000, Nonce: uint64(i % sessions)}, Sequence: uint64(i/sessions + 1)}
				return Encode(&tables.Write{Actor: 1, Table: simTable(0), Type: table.TypeCounter, Key: simKey(i % 10_000),
					Op: table.Op{ID: id, Kind: table.Increment, Amount: 1}, Now: 1000, Limits: table.Limits{Open: sessions, Gaps: 1}})
			}
			for i := range sessions {
				m.Apply(uint64(i+3), write(i))
			}
			var commands [][]byte
			for i := range b.N {
				commands = append(commands, write(i+sessions))
			}
			b.ReportAllocs()
			b.ResetTimer()
			for i, raw := range commands {
				if res := m.Apply(uint64(i+sessions+3), raw).(Result); res.Code != Applied {
					b.Fatalf("%+v", res)
				}
			}
		})
	}
}

// BenchmarkPair applies Advances without cells that move some of 512 sources, and writes the store. Its price is that of one range.
func BenchmarkPair(b *testing.B) {
	const sources = 512
	for _, moved := range []int32{1, 32, sources} {
		b.Run(fmt.Sprint(moved, "-of-", sources), func(b *testing.B) {
			m := openMachine(b, twoRegions(), vfs.NewMem())
			defer closeMachine(b, m)
			id := startJob(b, m)
			c, at := &AddSources{Generation: id, Origin: "a"}, make([]crdt.Point, sources)
			for p := range int32(sources) {
				at[p] = crdt.FirstPoint(sourceOf("a", p), 0)
				c.Sources = append(c.Sources, crdt.SourcePoint{Source: sourceOf("a", p), Point: at[p]})
			}
			m.Apply(4, Encode(c))
			var commands [][]byte
			for i := range int32(b.N) {
				x := &Advance{crdt.Advance{Generation: id, Origin: "a"}}
				for p := i % (sources / moved); p < sources; p += sources / moved {
					to := at[p].After(at[p].Offset, at[p].Chain, int64(i), crdt.Counted)
					x.Ranges, at[p] = append(x.Ranges, crdt.Range{Source: sourceOf("a", p), From: at[p].Mark(), To: to}), to
				}
				commands = append(commands, Encode(x))
			}
			b.ReportAllocs()
			b.ResetTimer()
			for i, raw := range commands {
				if res := m.Apply(uint64(i+6), raw).(Result); res.Code != Applied {
					b.Fatalf("%+v", res)
				}
			}
			if _, err := m.Checkpoint("copy"); err != nil {
				b.Fatal(err)
			}
			disk, _, err := m.DiskUse()
			if err != nil {
				b.Fatal(err)
			}
			pairs := float64(b.N) * float64(moved)
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/pairs, "ns/pair")
			b.ReportMetric(float64(disk)/pairs, "disk-B/pair")
		})
	}
}
