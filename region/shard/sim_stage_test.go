package shard

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/crashfs"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/migrate/migratetest"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
)

var stageSeeds = flag.Int("stages", 12, "how many runs TestStagesEndAsTheLogsSayThroughSimulatedFaults makes")

// This test plays a chain of stages in two regions of real Machines. Feeds are lost, repeated, late and cut into chunks, deposed leaders go
// on feeding, replicas crash, origins are installed, and regions are restored or start from old disks. Settled rows must always be what
// the logs say. In the end all rows must be, and so must each region's sink, which also has the rows that have expired.
func TestStagesEndAsTheLogsSayThroughSimulatedFaults(t *testing.T) {
	long.Test(t, "it plays many histories")
	stats := map[string]int{}
	for seed := range *stageSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := newChainWorld(t, uint64(seed), stats)
			defer w.close()
			const steps = 1500
			for i := range steps {
				w.step(chainRecords * i / steps)
			}
			w.finish()
		})
	}
	if testing.Verbose() {
		t.Log(stats)
	}
}

// The log of each region has that many records, and then one that closes all their windows.
const chainRecords, chainEnd = 60, 200

// chainRecord is a record, with the slot that it counts in.
type chainRecord struct {
	slot      crdt.Slot
	late      bool
	watermark int64 // after it
}

// chainRow names a row. Its value is a count and a sum; in the first stage, the count twice.
type chainRow struct{ end, key int64 }

type chainRows map[chainRow][2]int64

type chainShard struct {
	cfg  Config
	fs   *crashfs.FS
	m    *Machine
	raft [][]byte // command i has index i+1
	told int64    // the floor that the other region last heard of
	sink chainRows
}

type chainWorld struct {
	t       *testing.T
	rng     *rand.Rand
	stats   map[string]int
	id      crdt.GenerationID
	stages  []*plan.Stage
	logs    [2][]chainRecord
	truth   chainRows
	shards  [2][]*chainShard
	feeders []*chainFeeder
	late    []lateFeed
	faults  bool
	stalled int // the number of a stage whose outlets are down, if there is one
	members election.MemberID
	forgot  [2]bool // the region has started from old disks, so its sink has rows that it knows nothing of
}

var chainRegions = []crdt.RegionID{"a", "b"}

// chainFile returns a job whose first stage counts by key. Each later one counts and sums the rows of the one before by their count, so a
// correction moves a row to another key.
func chainFile(options string, windows ...string) []byte {
	source, stages := `{topic: events, format: json, time: {field: ts, unit: ms}, key: [k], aggregates: {n0: "count()"}}`, ""
	for i, window := range windows {
		body := "sources: [" + source + "]"
		if window != "" {
			body += ", window: " + window
		}
		if i == len(windows)-1 {
			return fmt.Appendf(nil, "{name: chain, stages: {%s}, %s, %s}", stages, body, options)
		}
		stages += fmt.Sprintf("s%d: {%s}, ", i, body)
		source = fmt.Sprintf(`{stage: s%d, key: [n%d], aggregates: {n%d: "count()", sum%[3]d: "sum(n%[2]d)"}}`, i, i, i+1)
	}
	return nil
}

const globalWindow = "{global: true}"

func chainJob(tb testing.TB, file []byte) *plan.Plan {
	tb.Helper()
	j, err := job.Load("chain", file, migratetest.PinsAt(format.Newest))
	if err != nil {
		tb.Fatal(err)
	}
	return j
}

func newChainWorld(t *testing.T, seed uint64, stats map[string]int) *chainWorld {
	w := &chainWorld{t: t, rng: rand.New(rand.NewPCG(seed, 9)), stats: stats, id: catalog.GenerationOf(1, 1), faults: true, members: 2, stalled: -1}
	chains := [][]string{
		{"{tumbling: 4ms}", "{tumbling: 12ms}"},
		{"{tumbling: 4ms}", "{tumbling: 10ms}", "{tumbling: 20ms}"},
		{"{hopping: 8ms, every: 4ms}", "", "{hopping: 16ms, every: 8ms}"},
		{"{tumbling: 4ms}", "{hopping: 12ms, every: 6ms}", ""},
		{"{tumbling: 4ms}", "{tumbling: 8ms}", globalWindow},
		{globalWindow, ""},
	}
	windows, lateness := chains[seed%uint64(len(chains))], w.rng.IntN(2)*8
	options := fmt.Sprintf("allowed_lateness: %dms, retention: %dms", lateness, lateness+w.rng.IntN(2)*8)
	if slices.Contains(windows, globalWindow) {
		options = "retention: forever"
	}
	file := chainFile(options+", emit: {from: every-region, sinks: [{kafka: {topic: out}}]}", windows...)
	j := chainJob(t, file)
	w.stages = j.Stages
	w.writeLogs()
	shards := 1 + w.rng.IntN(3)
	for r, region := range chainRegions {
		for s := range shards {
			x := &chainShard{cfg: Config{Self: region, Regions: chainRegions, Shard: keyspace.ShardID(s), Shards: shards, Owner: r == 0},
				fs: crashfs.New(), told: crdt.MinTime, sink: chainRows{}}
			x.m = openMachine(t, x.cfg, x.fs)
			w.shards[r] = append(w.shards[r], x)
			w.must(x, &AddGeneration{ID: w.id, Name: "chain", File: file, Meaning: j.Meaning(), Pinned: job.PinsOf(j)})
			for _, origin := range chainRegions {
				source := sourceOf(string(origin), 0)
				w.must(x, &AddSources{w.id, origin, []crdt.SourcePoint{{Source: source, Point: crdt.FirstPoint(source, 0)}}})
			}
		}
		w.lead(r)
	}
	return w
}

// writeLogs draws the logs, and works out the last stage's rows from them.
func (w *chainWorld) writeLogs() {
	first, rows := w.stages[0], chainRows{}
	count := func(rows chainRows, window keyspace.Window, slot crdt.Slot, key, value int64) {
		for end, last := window.Windows(slot.Time, slot.Class); ; end = window.NextEnd(end) {
			was := rows[chainRow{end, key}]
			rows[chainRow{end, key}] = [2]int64{was[0] + 1, was[1] + value}
			if end >= last {
				return
			}
		}
	}
	for r := range w.logs {
		watermark := int64(crdt.MinTime)
		for i := range int64(chainRecords) {
			time, key := i*3/2-w.rng.Int64N(4)*w.rng.Int64N(4), w.rng.Int64N(4)
			at, class, ok := first.Window.Place(time, watermark, first.Lateness)
			watermark = max(watermark, time-1)
			x := chainRecord{crdt.Slot{Time: at, Class: class, Key: crdt.Int(key).AppendKey(nil)}, !ok, watermark}
			w.logs[r] = append(w.logs[r], x)
			if ok {
				count(rows, first.Window, x.slot, key, 1)
			}
		}
		w.logs[r] = append(w.logs[r], chainRecord{late: true, watermark: chainEnd})
	}
	for _, stage := range w.stages[1:] {
		next := chainRows{}
		for row, values := range rows {
			at, class, _ := stage.Window.Place(row.end-1, crdt.MinTime, 0)
			count(next, stage.Window, crdt.Slot{Time: at, Class: class}, values[0], values[0])
		}
		rows = next
	}
	w.truth = rows
}

func (w *chainWorld) close() {
	for _, x := range slices.Concat(w.shards[:]...) {
		closeMachine(w.t, x.m)
	}
}

func (w *chainWorld) chance(p float64) bool { return w.faults && w.rng.Float64() < p }

func (w *chainWorld) propose(x *chainShard, c Command) Result {
	w.t.Helper()
	if err := x.m.Validate(c); err != nil {
		w.t.Fatalf("%+v: %v", c, err)
	}
	x.raft = append(x.raft, Encode(c))
	res, ok := x.m.Apply(uint64(len(x.raft)), x.raft[len(x.raft)-1]).(Result)
	if !ok || res.Code == Malformed {
		w.t.Fatalf("%+v: %+v", c, res)
	}
	return res
}

func (w *chainWorld) must(x *chainShard, c Command) Result {
	w.t.Helper()
	res := w.propose(x, c)
	if !res.Code.Accepted() {
		w.t.Fatalf("%+v: %+v", c, res)
	}
	return res
}

func (w *chainWorld) generation(x *chainShard) *Generation { return x.m.State().Generation(w.id) }

func (w *chainWorld) read(x *chainShard, use func(*Snapshot)) {
	s, err := x.m.Snapshot()
	if err != nil {
		w.t.Fatal(err)
	}
	defer s.Close()
	use(s)
}

func (w *chainWorld) rows(s *Snapshot, g *StageView) chainRows {
	got := chainRows{}
	if err := s.Rows(g, rows.Everything(), func(r *rows.Row) error {
		got[chainRow{r.End, r.KeyValues[0].Int()}] = [2]int64{r.Values[0].Int(), r.Values[len(r.Values)-1].Int()}
		return nil
	}); err != nil {
		w.t.Fatal(err)
	}
	return got
}

// step does one thing in one region, while the logs have about that many records.
func (w *chainWorld) step(written int) {
	r := w.rng.IntN(2)
	x := w.shards[r][w.rng.IntN(len(w.shards[r]))]
	switch n := w.rng.IntN(1000); {
	case n < 150:
		w.advance(x, w.rng.IntN(2), max(written-w.rng.IntN(12), 0))
	case n < 780:
		for range len(w.feeders) / 2 {
			w.feeders[w.rng.IntN(len(w.feeders))].step()
		}
	case n < 820:
		w.deliverLate()
	case n < 880:
		w.emit(x)
	case n < 940:
		w.raiseHorizon(r, x)
	case n < 955:
		w.depose(w.feeders[w.rng.IntN(len(w.feeders))])
	case n < 975:
		away := chainRegions[1-r:][:w.rng.IntN(2)]
		w.must(x, &Reach{away, []Exclusion{{w.id, away}}})
	case n < 985:
		w.install(x, w.rng.IntN(2), written)
	case n < 994:
		w.stalled = w.rng.IntN(3 * len(w.stages))
	case n < 998:
		w.crash(x)
	case w.chance(.5):
		w.goBack(r, w.chance(.5))
	}
}

// cells returns what some records of an origin give to a shard, and the point after them.
func (w *chainWorld) cells(x *chainShard, origin, from, to int) ([]crdt.Delta, crdt.Point) {
	var deltas []crdt.Delta
	for i, r := range w.logs[origin][from:to] {
		same := func(o chainRecord) bool { return !o.late && crdt.CompareSlots(o.slot, r.slot) == 0 }
		if r.late || keyspace.ShardOf(r.slot.Key, x.cfg.Shards) != x.cfg.Shard || slices.ContainsFunc(w.logs[origin][from:from+i], same) {
			continue
		}
		n := len(slices.DeleteFunc(slices.Clone(w.logs[origin][from:to]), func(o chainRecord) bool { return !same(o) }))
		deltas = append(deltas, crdt.Delta{Slot: r.slot, Cell: cellOf(w.t, w.stages[0], make([]int64, n)...)})
	}
	return sortedDeltas(deltas), pointOf(sourceOf(string(chainRegions[origin]), 0), "", int64(to), w.logs[origin][to-1].watermark)
}

func (w *chainWorld) advance(x *chainShard, origin, to int) {
	source := sourceOf(string(chainRegions[origin]), 0)
	if at, _ := w.generation(x).Point(source); int(at.Offset) < to {
		deltas, next := w.cells(x, origin, int(at.Offset), to)
		w.must(x, &Advance{crdt.Advance{Generation: w.id, Origin: source.Region, Deltas: deltas,
			Ranges: []crdt.Range{{Source: source, From: at.Mark(), To: next}}}})
	}
}

func (w *chainWorld) install(x *chainShard, origin, to int) {
	source := sourceOf(string(chainRegions[origin]), 0)
	if at, _ := w.generation(x).Point(source); int(at.Offset) < to {
		deltas, next := w.cells(x, origin, 0, to)
		number := w.must(x, &StagingBegin{w.id, source.Region}).Copy
		w.must(x, &StagingChunk{w.id, source.Region, number, 0, deltas})
		w.must(x, &Install{crdt.Install{Generation: w.id, Origin: source.Region, Copy: number, To: crdt.Frontier{source: next}, Horizon: crdt.MinTime},
			1, []SourceMark{{source, at.Mark()}}, 0})
		w.stats["installs"]++
	}
}

// raiseHorizon tells the other region a shard's floor, and raises its horizon as far as both allow.
func (w *chainWorld) raiseHorizon(r int, x *chainShard) {
	w.read(x, func(s *Snapshot) {
		var err error
		x.told, err = s.Floor(s.Generation(w.id))
		if err != nil {
			w.t.Fatal(err)
		}
	})
	if w.must(x, &Horizon{w.id, min(x.told, w.shards[1-r][x.cfg.Shard].told)}).Code == Applied {
		w.stats["horizons"]++
	}
}

// replay opens a shard on what its disk holds, and applies the rest of its log.
func (w *chainWorld) replay(x *chainShard, cfg Config) {
	x.m = openMachine(w.t, cfg, x.fs)
	for i := x.m.AppliedIndex(); i < uint64(len(x.raft)); i++ {
		x.m.Apply(i+1, x.raft[i])
	}
}

func (w *chainWorld) crash(x *chainShard) {
	before, fs := image(w.t, x.m), crashed(x.fs, w.rng)
	closeMachine(w.t, x.m)
	x.fs = fs
	if w.replay(x, x.cfg); image(w.t, x.m) != before {
		w.t.Fatalf("after a crash:\n%s\nbefore it:\n%s", image(w.t, x.m), before)
	}
	w.stats["crashes"]++
}

// goBack gives each shard of a region an earlier state, of an age of its own. A restored region knows of that, and one on old disks does not.
func (w *chainWorld) goBack(r int, restored bool) {
	w.members++
	for _, x := range w.shards[r] {
		horizon, founding := w.generation(x).Horizon, x.cfg
		founding.Found = election.Record{}
		closeMachine(w.t, x.m)
		x.fs, x.raft = crashfs.New(), x.raft[:max(4, len(x.raft)-w.rng.IntN(60))]
		w.replay(x, founding)
		if _, err := x.m.Checkpoint("durable"); err != nil {
			w.t.Fatal(err)
		}
		closeMachine(w.t, x.m)
		own := x.m.State().Ownership()
		x.cfg.Found = own.Record
		if restored {
			x.cfg.Found.Self = w.members
		}
		if w.replay(x, x.cfg); restored {
			w.must(x, &ownedlog.Rejoin{Revision: own.Revision, As: w.members, Incarnation: w.members})
		}
		w.must(x, &Horizon{w.id, horizon}) // the other region tells it
	}
	w.forgot[r] = w.forgot[r] || !restored
	w.late = slices.DeleteFunc(w.late, func(f lateFeed) bool { return f.to.cfg.Self == chainRegions[r] })
	w.lead(r)
	w.stats[fmt.Sprint("gone back, restored ", restored)]++
}

// compare fails unless rows are the true ones of a shard, in the windows that end in (after, upTo].
func (w *chainWorld) compare(what string, x *chainShard, rows chainRows, after, upTo int64) {
	w.t.Helper()
	want := maps.Clone(w.truth)
	for _, m := range []chainRows{rows, want} {
		maps.DeleteFunc(m, func(r chainRow, _ [2]int64) bool {
			return r.end <= after || r.end > upTo || keyspace.ShardOf(crdt.Int(r.key).AppendKey(nil), x.cfg.Shards) != x.cfg.Shard
		})
	}
	w.stats[what] += len(want)
	if !maps.Equal(rows, want) {
		w.t.Fatalf("%s of shard %d in %s:\n%v, want\n%v", what, x.cfg.Shard, x.cfg.Self, rows, want)
	}
}

// checkSettled compares the rows that a shard calls final.
func (w *chainWorld) checkSettled(x *chainShard) {
	w.read(x, func(s *Snapshot) {
		g := s.Generation(w.id).Result()
		upTo := g.Settled(g.Watermark, nil)
		if g.Spec.Lateness == 0 && g.Spec.Window.Kind != keyspace.Global {
			upTo = g.Watermark
		}
		w.compare("settled rows", x, w.rows(s, g), g.Horizon, upTo)
	})
}

func (w *chainWorld) finish() {
	w.faults, w.stalled = false, -1
	all := slices.Concat(w.shards[:]...)
	settle := func() {
		for range 3 * len(w.stages) * (len(w.shards[0]) + 2) {
			for _, f := range w.feeders {
				f.step()
			}
		}
		for _, x := range all {
			w.emit(x)
		}
	}
	for _, x := range all {
		w.must(x, &Reach{})
		w.advance(x, 0, chainRecords+1)
		w.advance(x, 1, chainRecords+1)
	}
	w.feeders = slices.DeleteFunc(w.feeders, func(f *chainFeeder) bool { return f.deposed })
	settle()
	for i, x := range all {
		w.read(x, func(s *Snapshot) {
			g := s.Generation(w.id).Result()
			w.compare("last rows", x, w.rows(s, g), g.Horizon, crdt.MaxTime)
		})
		if !w.forgot[i/len(w.shards[0])] {
			w.compare("rows in the sink", x, x.sink, crdt.MinTime, crdt.MaxTime)
		}
	}
	settle()
	for i := range 2 * len(all) {
		w.raiseHorizon(i%len(all)/len(w.shards[0]), all[i%len(all)])
	}
	settle()
	for _, x := range all {
		g := w.generation(x)
		if global := g.Result().Spec.Window.Kind == keyspace.Global; global != (g.Horizon == crdt.MinTime) || !global && g.Result().Horizon < chainEnd/2 {
			w.t.Errorf("the horizons end at %d and %d", g.Horizon, g.Result().Horizon)
		}
	}
}
