package shard

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget/budgettest"
	"github.com/watershed-db/watershed/internal/cache"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/totals"
)

var histories = flag.Int("histories", 1, "how many runs TestIncrementalRowsEqualRecomputedOnes makes of each job")

var incrementalSources = map[string]string{
	"plain":    "aggregates: {n: count(), s: sum(v / 10), m: max(v), l: last(id)}",
	"distinct": "aggregates: {ids: distinct(id), n: count(), vs: distinct(v)}",
	"unique":   "unique: id, aggregates: {n: count(), s: sum(v), vs: distinct(v)}",
}

// incrementalShard is a shard whose totals are in a pool of its own.
type incrementalShard struct {
	*workedShard
	pool   *cache.Pool
	window keyspace.Window
	keys   []int64
	random *rand.Rand
	now    int64
}

func newIncrementalShard(t *testing.T, window, source string, most int64) *incrementalShard {
	memory := &budgettest.Memory{Limit: most}
	t.Cleanup(func() { memory.WantReleased(t, 0) })
	w := &incrementalShard{pool: cache.NewPool(memory), workedShard: newWorkedShard(t, `{name: j, window: `+window+`,
		sources: [{topic: in0, format: json, time: {field: ts, unit: ms}, key: [k], `+source+`}]}`)}
	w.window = w.m.State().Generation(w.id).First().Spec.Window
	for k := int64(0); len(w.keys) < 5; k++ {
		if keyspace.ShardOf(crdt.Int(k).AppendKey(nil), 2) == 0 {
			w.keys = append(w.keys, k)
		}
	}
	w.m.o.TotalsMemory = w.pool
	w.changeLeader()
	return w
}

// changeLeader leaves only what is stored, which is all that another replica has.
func (w *incrementalShard) changeLeader() { w.must(w.m.reload()) }

func (w *incrementalShard) event(region crdt.RegionID, key, time, id, v int64) {
	w.read(topicSource(region, 0), fmt.Sprintf(`{"ts":%d,"k":%d,"id":"%d%s","v":%d}`, time, key, id, strings.Repeat("x", 60), v))
}

// install brings the records of region b that were not flushed, with a new copy of all its slots.
func (w *incrementalShard) install() {
	a, snap := w.feeds["b"].Flush(0), w.open()
	if a == nil {
		return
	}
	g, source := snap.Generation(w.id), topicSource("b", 0)
	var held []crdt.Delta
	w.must(snap.Slots(g, "b", crdt.MinTime, crdt.MaxTime, func(slot crdt.Slot, cell []byte) bool {
		slot.Key = bytes.Clone(slot.Key)
		held = append(held, crdt.Delta{Slot: slot, Cell: bytes.Clone(cell)})
		return true
	}))
	number := w.m.Apply(snap.Index+1, Encode(&StagingBegin{w.id, "b"})).(Result).Copy
	w.apply(&StagingChunk{w.id, "b", number, 0, held})
	w.apply(&StagingChunk{w.id, "b", number, 1, a.Deltas})
	from, _ := g.Point(source)
	to, _ := w.feeds["b"].Point(source)
	w.apply(&Install{Install: crdt.Install{Generation: w.id, Origin: "b", Copy: number, To: crdt.Frontier{source: to}, Horizon: g.Horizon},
		Chunks: 2, Confirmed: []SourceMark{{source, from.Mark()}}})
}

// expire drops what is older than some time.
func (w *incrementalShard) expire(upTo int64) {
	g := w.m.State().Generation(w.id)
	upTo -= g.Plan.TTL / 2 // a shard refuses expired records
	if w.window.Kind == keyspace.Session {
		upTo -= g.First().Spec.Lateness + 2*w.window.Size
	}
	if upTo <= g.Horizon || (w.window.Kind == keyspace.Global && g.Plan.TTL == 0) {
		return
	}
	w.apply(&Horizon{Generation: w.id, H: upTo})
	if g.Plan.TTL == 0 {
		return
	}
	snap := w.open()
	c, _, err := snap.NextExpire(snap.Generation(w.id), crdt.Slot{Time: crdt.MinTime}, nil)
	if w.must(err); len(c.Slots) > 0 {
		w.apply(c)
	}
	if hidden, _ := g.Hidden(); hidden < upTo && w.random.IntN(3) == 0 {
		w.apply(&Hide{Generation: w.id, UpTo: upTo + 400})
	}
}

// step applies some records, of which some are late and some are repeats, and perhaps a fault.
func (w *incrementalShard) step() {
	r := w.random
	w.now += r.Int64N(25) + 1500*(r.Int64N(100)/99)
	for range r.IntN(16) {
		time := w.now - r.Int64N(10) - r.Int64N(300)*(r.Int64N(5)/4)
		key := w.keys[r.IntN(1+r.IntN(1+r.IntN(len(w.keys))))]
		w.event(twoRegions().Regions[r.IntN(2)], key, time, time/10%70+r.Int64N(3), 1+r.Int64N(9)*(r.Int64N(6)/5))
	}
	switch r.IntN(60) {
	case 0:
		w.install()
	case 1:
		w.changeLeader()
	case 2, 3:
		if size := w.pool.Most() - w.pool.Stats().Bytes/2; w.pool.Take(size) == nil {
			w.pool.Give(size)
		}
	case 4, 5, 6, 7:
		w.expire(w.now - 100 - r.Int64N(600))
	}
	w.flush()
}

// rowsIn returns the rows of some keys, or of all.
func (w *incrementalShard) rowsIn(snap *Snapshot, span rows.Span, keys ...int64) []string {
	return w.rowsOfStage(snap, snap.Generation(w.id).First(), span, keys...)
}

func (w *incrementalShard) rowsOfStage(snap *Snapshot, g *StageView, span rows.Span, keys ...int64) (list []string) {
	each := func(r *rows.Row) error {
		list = append(list, fmt.Sprintf("%d-%d %x %x %d %t", r.Start, r.End, r.Key, crdt.AppendValues(nil, r.Values...), r.Revision, r.Complete))
		return nil
	}
	var encoded [][]byte
	for _, k := range keys {
		encoded = append(encoded, crdt.Int(k).AppendKey(nil))
	}
	if len(keys) == 0 {
		w.must(snap.Rows(g, span, each))
	} else {
		w.must(snap.RowsOfKeys(g, encoded, span, each))
	}
	return list
}

// windowAt returns the span of the first window that ends after a time, or of the sessions that end within a gap.
func (w *incrementalShard) windowAt(time int64) rows.Span {
	if w.window.Kind == keyspace.Global {
		return rows.Everything()
	}
	if w.window.Kind == keyspace.Session {
		return rows.Span{From: time, To: time + w.window.Size}
	}
	return rows.Span{From: w.window.NextEnd(time) - 1, To: w.window.NextEnd(time)}
}

// compare makes a random read with totals and without.
func (w *incrementalShard) compare(snap *Snapshot, byKey bool) {
	r := w.random
	time := w.now + 50 - r.Int64N(1+r.Int64N(400))
	span := []rows.Span{w.windowAt(time), w.windowAt(w.now), {From: time, To: time + r.Int64N(60)}, {From: time, To: crdt.MaxTime}}[r.IntN(7)/2]
	var keys []int64
	if byKey {
		keys = w.keys[r.IntN(2):][:1+r.IntN(4)]
	}
	w.compareIn(snap, span, keys...)
}

func (w *incrementalShard) compareIn(snap *Snapshot, span rows.Span, keys ...int64) {
	got, cached := w.rowsIn(snap, span, keys...), snap.totals
	snap.totals = totals.New(nil, snap.Index)
	snap.totals.Close()
	want := w.rowsIn(snap, span, keys...)
	snap.totals = cached
	if !slices.Equal(got, want) {
		w.t.Fatalf("view %d, keys %v, ends in (%d, %d]:\n%q, want\n%q", snap.Index, keys, span.From, span.To, got, want)
	}
}

func (w *incrementalShard) play() {
	var views []*Snapshot
	defer func() {
		for _, snap := range views {
			w.must(snap.Close())
		}
	}()
	for step := range 150 {
		w.step()
		snap, err := w.m.Snapshot()
		w.must(err)
		if views = append(views, snap); len(views) > 3 {
			i := w.random.IntN(3)
			w.must(views[i].Close())
			views = slices.Delete(views, i, i+1)
		}
		for range w.random.IntN(4) {
			w.compare(views[w.random.IntN(len(views))], step < 40 || w.random.IntN(2) == 0)
		}
	}
}

func TestIncrementalRowsEqualRecomputedOnes(t *testing.T) {
	for i, window := range []string{
		"{hopping: 800ms, every: 10ms}, allowed_lateness: 40ms",
		"{hopping: 125ms, every: 10ms, offset: 3ms}",
		"{hopping: 120ms, every: 40ms}",
		"{cumulative: 800ms, every: 10ms}, allowed_lateness: 40ms",
		"{tumbling: 500ms}, allowed_lateness: 200ms",
		"{global: true}, retention: forever",
		"{global: true}, ttl: 1s",
		"{session: 60ms}, allowed_lateness: 200ms",
		"{session: 25ms}, allowed_lateness: 300ms",
		"{session: 12ms}, allowed_lateness: 300ms",
	} {
		names := slices.Sorted(maps.Keys(incrementalSources))
		for n := range long.Rounds(len(names)) {
			name := names[(i+n)%len(names)]
			for seed := range *histories {
				t.Run(fmt.Sprintf("%d/%s/%d", i, name, seed), func(t *testing.T) {
					w := newIncrementalShard(t, window, incrementalSources[name], []int64{1 << 20, 48 << 10}[(i+seed)%2])
					keeps := w.window.Kind == keyspace.Session || rows.NewMaker(w.m.State().Generation(w.id).First().Spec).KeepsTotals()
					w.random = rand.New(rand.NewPCG(uint64(seed), uint64(i)))
					if w.play(); (w.pool.Stats().Hits > 0) != keeps {
						t.Errorf("the job keeps totals: %t, and has %+v", keeps, w.pool.Stats())
					}
				})
			}
		}
	}
}

func TestTheNextRowsOfFullWindowsReadNoSlots(t *testing.T) {
	for _, window := range []string{"{hopping: 1s, every: 10ms}", "{cumulative: 10s, every: 10ms}", "{tumbling: 10s}", "{global: true}, ttl: 1s"} {
		for name, source := range incrementalSources {
			w := newIncrementalShard(t, window, source, 1<<20)
			if name == "plain" && w.window.Kind == keyspace.Tumbling {
				continue
			}
			for step := range int64(120) {
				w.event("a", w.keys[0], 10*step, step, step)
				w.event("b", w.keys[0], 10*step, step+1000, step)
				w.event("b", w.keys[0], 10*step-50, step+2000, step) // late
				if step < 100 {
					continue
				}
				w.flush()
				snap, keys := w.open(), w.keys[:1]
				if w.window.Sliced() && step >= 110 {
					keys = nil
				}
				if step%10 > 0 {
					snap.Interrupt(func() error { return errors.New(window + ", " + name + ": 32 slots are read") })
				}
				for range 32 {
					if got := w.rowsIn(snap, w.windowAt(10*step-10), keys...); len(got) != 1 {
						t.Fatalf("%s, %s: %q", window, name, got)
					}
				}
			}
		}
	}
}

func TestABackfillLoadsItsSlicesInStretches(t *testing.T) {
	for _, window := range []string{"{hopping: 600ms, every: 10ms}", "{cumulative: 600ms, every: 10ms}"} {
		w := newIncrementalShard(t, window+", allowed_lateness: 1m", incrementalSources["distinct"], 100<<10) // for a tenth of the history
		for step := range int64(4000) {
			w.event(twoRegions().Regions[step%2], w.keys[0], 10*step, step, step)
		}
		for step := range int64(150) {
			w.event("a", w.keys[0], 10*step+step%7*100, -step, 1) // on both sides of the stretch's end
			w.flush()
			snap, err := w.m.Snapshot()
			w.must(err)
			func() {
				defer func() { w.must(snap.Close()) }()
				w.compareIn(snap, w.windowAt(10*step))
			}()
		}
		if got := w.pool.Stats(); got.Hits < 145 || got.Rejections > 0 {
			t.Errorf("%s: %+v", window, got)
		}
	}
}

func TestTheTotalsOfAHoppingWindowForgetOldSlicesAndValues(t *testing.T) {
	w := newIncrementalShard(t, "{hopping: 200ms, every: 10ms}", incrementalSources["distinct"], 1<<30)
	var early, late int64
	for step := range int64(600) {
		w.event("a", w.keys[0], 10*step, step, step)
		w.event("b", step, 10*step, step, step)
		w.flush()
		snap, err := w.m.Snapshot()
		w.must(err)
		w.rowsIn(snap, w.windowAt(10*step-10))
		w.must(snap.Close())
		if late = w.pool.Stats().Bytes; step < 100 {
			early = max(early, late)
		}
	}
	if late == 0 || late > early*3/2 {
		t.Errorf("the totals have grown from %d to %d bytes", early, late)
	}
}
