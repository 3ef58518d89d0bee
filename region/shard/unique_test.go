package shard

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// workedShard is shard 0 of 2, with the feeds of two regions.
type workedShard struct {
	t     *testing.T
	m     *Machine
	id    crdt.GenerationID
	feeds map[crdt.RegionID]*batcher.Batcher
}

func topicSource(region crdt.RegionID, input int) crdt.Source {
	return crdt.Source{Input: uint16(input), Region: region, Topic: fmt.Sprint("in", input)}
}

func newWorkedShard(t *testing.T, file string) *workedShard {
	cfg := twoRegions()
	cfg.Shards = 2
	w := &workedShard{t: t, m: openMachine(t, cfg, vfs.NewMem()), id: catalog.GenerationOf(1, 1), feeds: map[crdt.RegionID]*batcher.Batcher{}}
	t.Cleanup(func() { closeMachine(t, w.m) })
	j, err := job.LoadJob("test", []byte(file))
	w.must(err)
	w.apply(&AddGeneration{ID: w.id, Name: j.Name, File: []byte(file), Meaning: j.Meaning(), Pinned: job.PinsOf(j)})
	for _, region := range cfg.Regions {
		w.feeds[region] = batcher.New(j, w.id, region, cfg.Shards)
		add := &AddSources{Generation: w.id, Origin: region}
		for input := range j.Sources() {
			s := topicSource(region, input)
			first := crdt.FirstPoint(s, 0)
			_, err := w.feeds[region].Add(s, decode.Layout{}, []crdt.Point{first, first})
			w.must(err)
			add.Sources = append(add.Sources, crdt.SourcePoint{Source: s, Point: first})
		}
		w.apply(add)
	}
	return w
}

func (w *workedShard) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *workedShard) apply(c Command) {
	w.t.Helper()
	w.must(w.m.Validate(c))
	if res, ok := w.m.Apply(w.m.State().Index+1, Encode(c)).(Result); !ok || res.Code != Applied {
		w.t.Fatalf("%T: %+v", c, res)
	}
}

func (w *workedShard) read(s crdt.Source, value string) {
	r, err := w.feeds[s.Region].Reader(s)
	w.must(err)
	at, _ := w.feeds[s.Region].Point(s)
	_, err = r.Read(&log.Record{Offset: at.Offset, Timestamp: log.NoTimestamp, Value: []byte(value)})
	w.must(err)
}

func (w *workedShard) flush() {
	for _, region := range twoRegions().Regions {
		if a := w.feeds[region].Flush(0); a != nil {
			w.apply(&Advance{Advance: *a})
		}
	}
}

// shows returns the shard's rows as each way of reading them gives them, then its floor and its dirty rows.
func (w *workedShard) shows(keys []string) (lines []string, dirty []outbox.DirtyRow) {
	snap, err := w.m.Snapshot()
	w.must(err)
	defer func() { w.must(snap.Close()) }()
	g := snap.Generation(w.id)
	add := func(r *rows.Row) error {
		lines = append(lines, string(rows.NewJSON(g.Plan.First()).AppendRow(nil, r, true)))
		return nil
	}
	for _, span := range []rows.Span{rows.Everything(), {From: 30, To: 150}} {
		w.must(snap.Rows(g.First(), span, add))
		for _, k := range keys {
			v, _ := crdt.ParseDecimal(k)
			lines = append(lines, "of "+k)
			w.must(snap.RowsOf(g.First(), v.AppendKey(nil), span, add))
		}
	}
	floor, err := snap.Floor(g)
	w.must(err)
	for outlet := range g.Outboxes() {
		dirty, err = snap.DirtyRows(g.For(outlet), 1000)
		w.must(err)
	}
	return append(lines, fmt.Sprint("floor ", floor)), dirty
}

// In place of a repeat, the other shard gets a record without values. The second input has no unique, so its equal records all count.
func TestAShardWithRepeatsShowsWhatOneWithEmptyRecordsDoes(t *testing.T) {
	keys := []string{"1", "1.00000000000000001", "2", "3", "4", "5"}
	for seed, window := range []string{"{tumbling: 20ms}", "{hopping: 30ms, every: 10ms}", "{cumulative: 60ms, every: 20ms}", "{session: 8ms}", "{global: true, every: 1s}"} {
		t.Run(window, func(t *testing.T) {
			const source = "format: json, time: {field: ts, unit: ms}, out_of_orderness: 0s, columns: {k: 'decimal(18,17)'}, key: [k]"
			retention := map[bool]string{false: "100ms", true: "forever"}[strings.Contains(window, "global")]
			file := `{name: j, window: ` + window + `, allowed_lateness: 100ms, retention: ` + retention + `, ` + withSink + `, sources: [
				{topic: in0, ` + source + `, unique: id, aggregates: {n: count(id), sum: sum(v), top: "topn(id, v * 1000 + id, 2)", kinds: distinct(v)}},
				{topic: in1, ` + source + `, aggregates: {others: count(), most: max(v)}}]}`
			unique, plain := newWorkedShard(t, file), newWorkedShard(t, strings.Replace(file, "unique: id, ", "", 1))
			rng, marked := rand.New(rand.NewPCG(uint64(seed), 1)), 0
			for id := range 400 {
				place := fmt.Sprintf(`{"ts":%d,"k":%s`, id/2+rng.IntN(90), keys[rng.IntN(len(keys))])
				value := fmt.Sprintf(`%s,"id":%d,"v":%d}`, place, id, rng.IntN(9))
				input, regions := rng.IntN(4)/3, twoRegions().Regions
				for n := range 1 + rng.IntN(3) {
					s := topicSource(regions[rng.IntN(2)], input)
					if unique.read(s, value); n == 0 || input == 1 {
						plain.read(s, value)
					} else {
						plain.read(s, place+"}")
					}
				}
				if id%50 != 49 {
					continue
				}
				unique.flush()
				plain.flush()
				got, dirty := unique.shows(keys)
				want, wantDirty := plain.shows(keys)
				if !slices.Equal(got, want) || fmt.Sprint(dirty) != fmt.Sprint(wantDirty) {
					t.Fatalf("after %d records: got\n%s\n%v\nwant\n%s\n%v", id+1, strings.Join(got, "\n"), dirty, strings.Join(want, "\n"), wantDirty)
				}
				if marked += len(dirty); id == 199 {
					g := plain.m.State().Generation(plain.id)
					to := map[bool]int64{false: 120, true: outbox.GlobalEnd}[g.Plan.First().Trigger.Set()]
					unique.apply(&outbox.Batch{Generation: g.ID, N: 1, To: to})
					plain.apply(&outbox.Batch{Generation: g.ID, N: 1, To: to})
				}
			}
			if marked == 0 {
				t.Error("no row became dirty")
			}
		})
	}
}

func TestASelectsDirtyRowNamesOneRowAndItsKeyReadsAll(t *testing.T) {
	w := newWorkedShard(t, `{name: j, select: {v: v}, allowed_lateness: 5s, `+withSink+`,
		sources: [{topic: in0, format: json, time: {field: ts, unit: ms}, out_of_orderness: 0s, key: [k]}]}`)
	for round, times := range [][]int{{10, 20, 3000}, {15}} {
		for _, ts := range times {
			for k := range 8 {
				w.read(topicSource("a", 0), fmt.Sprintf(`{"ts":%d,"k":%d,"v":%[1]d}`, ts, k))
				w.read(topicSource("b", 0), fmt.Sprintf(`{"ts":%d}`, ts))
			}
		}
		if w.flush(); round == 0 {
			w.apply(&outbox.Batch{Generation: w.id, N: 1, To: 1000, Release: outbox.Release{}.To(1000, 1000)})
		}
	}
	_, dirty := w.shows(nil)
	snap, err := w.m.Snapshot()
	w.must(err)
	defer func() { w.must(snap.Close()) }()
	g := snap.Generation(w.id)
	values := func(key []byte) (all []int64) {
		w.must(snap.RowsOf(g.First(), key, rows.Everything(), func(r *rows.Row) error { all = append(all, r.Values[0].Int()); return nil }))
		return all
	}
	for _, d := range dirty {
		if one, all := values(d.Key), values(g.Plan.First().Keys().ShardKey(d.Key)); !slices.Equal(one, []int64{15}) || !slices.Equal(all, []int64{10, 15, 20, 3000}) {
			t.Errorf("a dirty row reads %v, and its key %v", one, all)
		}
	}
	if len(dirty) == 0 {
		t.Error("no row became dirty")
	}
}
