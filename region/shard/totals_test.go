package shard

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/totals"
)

// totalled returns a shard with a global job, and three of its keys.
func totalled(t *testing.T, source, life string) (w *workedShard, keys []int64) {
	for k := int64(0); len(keys) < 3; k++ {
		if keyspace.ShardOf(crdt.Int(k).AppendKey(nil), 2) == 0 {
			keys = append(keys, k)
		}
	}
	return newWorkedShard(t, `{name: j, window: {global: true}, `+life+`,
		sources: [{topic: in0, format: json, time: {field: ts, unit: ms}, key: [k], `+source+`}]}`), keys
}

func (w *workedShard) visit(region crdt.RegionID, key int64, id, v int) {
	w.read(topicSource(region, 0), fmt.Sprintf(`{"ts":%d,"k":%d,"id":"%d%s","v":%d}`, id/1000, key, id, strings.Repeat("x", 200), v))
}

// totalRows returns the rows of some keys, or of all.
func (w *workedShard) totalRows(snap *Snapshot, keys ...int64) (list []string) {
	g, each := snap.Generation(w.id), func(r *rows.Row) error {
		list = append(list, fmt.Sprintf("%x %s %d", r.Key, crdt.ListOf(r.Values...).AppendJSON(nil), r.Revision))
		return nil
	}
	var encoded [][]byte
	for _, k := range keys {
		encoded = append(encoded, crdt.Int(k).AppendKey(nil))
	}
	if keys == nil {
		w.must(snap.Rows(g.First(), rows.Everything(), each))
	} else {
		w.must(snap.RowsOfKeys(g.First(), encoded, rows.Everything(), each))
	}
	return list
}

func (w *workedShard) open() *Snapshot {
	snap, err := w.m.Snapshot()
	w.must(err)
	w.t.Cleanup(func() { w.must(snap.Close()) })
	return snap
}

func TestTotalsGiveTheRowsOfTheSlotsInEveryOpenView(t *testing.T) {
	for seed, source := range []string{
		"aggregates: {n: count(), ids: distinct(id), vs: distinct(v), l: last(v)}",
		"unique: id, aggregates: {n: count(), s: sum(v), ids: distinct(id)}",
		"unique: id, aggregates: {l: last(id), f: first(id)}",
	} {
		w, keys := totalled(t, source, "retention: forever")
		random := rand.New(rand.NewPCG(uint64(seed), 1))
		for id := range 250 {
			w.visit("b", keys[id%2*2], id, 1)
		}
		var views []*Snapshot
		for step := range 60 {
			for range 1 + random.IntN(3) {
				w.visit(twoRegions().Regions[random.IntN(2)], keys[random.IntN(3)], 245+step/2+random.IntN(4), 1+random.IntN(8)/7)
			}
			w.flush()
			views = append(views, w.open())
			snap := views[max(step-random.IntN(4), 0)]
			all, byKey := w.totalRows(snap), w.totalRows(snap, keys...)
			snap.totals = totals.New(nil, snap.Index)
			snap.totals.Close()
			want := w.totalRows(snap)
			snap.totals = w.m.totals
			if !slices.Equal(all, want) || !slices.Equal(byKey, want) {
				t.Fatalf("%s, step %d:\n%q and\n%q, want\n%q", source, step, all, byKey, want)
			}
		}
	}
}

func TestOneMoreRecordOfACostlyKeyReadsNoneOfItsSlots(t *testing.T) {
	for _, source := range []string{"aggregates: {n: distinct(id)}", "unique: id, aggregates: {n: count()}"} {
		w, keys := totalled(t, source, "retention: forever")
		for id := range 500 {
			w.visit("b", keys[0], id, 1)
		}
		w.flush()
		before := w.open()
		w.totalRows(before) // adds it up
		w.visit("a", keys[0], 7, 1)
		w.visit("a", keys[0], 500, 1)
		w.flush()
		for i, snap := range []*Snapshot{w.open(), before} {
			snap.Interrupt(func() error { return fmt.Errorf("%s: 32 slots are read", source) })
			got := w.totalRows(snap)
			for range 32 {
				got = append(got, w.totalRows(snap, keys[0])...)
			}
			if got = slices.Compact(got); len(got) != 1 || !strings.HasSuffix(got[0], []string{"[501] 502", "[500] 500"}[i]) {
				t.Errorf("%s: %q", source, got)
			}
		}
	}
}

func TestAnInstallEndsTheTotalOfASetInParts(t *testing.T) {
	s := newVisitors(t, "{global: true}")
	s.visit("a", "k", 0, 10)
	s.visit("b", "k", 5, 40_000)
	s.write()
	for range 3 {
		if got, parted := s.visitors(); got[0] != "k 40005 40005 40000 80000" || parted != 1 {
			t.Fatalf("%q, from %d slots with parts", got, parted)
		}
	}
	s.install("b", 0, nil)
	if got, _ := s.visitors(); got[0] != "k 10 10 10 20" {
		t.Errorf("%q", got)
	}
}

func TestATotalFollowsTheSlicesOfATTL(t *testing.T) {
	for _, source := range []string{"aggregates: {n: distinct(id)}", "unique: id, aggregates: {n: count()}"} {
		w, keys := totalled(t, source, "ttl: 12s")
		expect := func(n int) {
			t.Helper()
			if got := w.totalRows(w.open()); len(got) != 1 || !strings.Contains(got[0], fmt.Sprintf("[%d]", n)) {
				t.Errorf("%s: %q, want %d", source, got, n)
			}
		}
		for id := range 200 {
			w.visit("a", keys[0], id, 1)
		}
		w.flush()
		expect(200)
		w.visit("a", keys[0], 1_000_000, 1) // in the second slice
		w.visit("a", keys[0], 2_000_000, 1)
		w.flush()
		if expect(202); !w.m.totals.Watches(totals.Stage{Generation: w.id}, totals.Scope{Key: string(crdt.Int(keys[0]).AppendKey(nil)), End: crdt.MaxTime}) {
			t.Errorf("%s: the key has no total", source)
		}
		w.apply(&Horizon{Generation: w.id, H: 999})
		snap := w.open()
		expire, _, err := snap.NextExpire(snap.Generation(w.id), crdt.Slot{Time: crdt.MinTime}, nil)
		w.must(err)
		w.apply(expire)
		expect(2)
	}
}
