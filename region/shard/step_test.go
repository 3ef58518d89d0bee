package shard

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/migrate/migratetest"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/cut"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// steppedShard has a consistent job that counts by key, with one partition in each of the regions a and b.
type steppedShard struct {
	fedShard
	points map[string]crdt.Point
	// Records before bulkEnd share a stamp, unless they are later than bulkUpTo.
	bulkEnd, bulkUpTo int64
}

// timedKey is a record.
type timedKey struct {
	key  string
	time int64
}

func newSteppedShard(t *testing.T) *steppedShard {
	x := newSteppedShardOf(t, jobFile("{global: true, every: 1s}", "consistent: true", withSink))
	for _, region := range []string{"a", "b"} {
		source := sourceOf(region, 0)
		x.points[region] = crdt.FirstPoint(source, 0)
		x.do(Applied, &AddSources{x.id, source.Region, []crdt.SourcePoint{{Source: source, Point: x.points[region]}}})
	}
	return x
}

func newSteppedShardOf(t *testing.T, file []byte) *steppedShard {
	p, err := job.Load("count", file, migratetest.PinsAt(format.Newest))
	if err != nil {
		t.Fatal(err)
	}
	x := &steppedShard{fedShard: fedShard{TB: t, fs: vfs.NewMem(), id: catalog.GenerationOf(1, 1), job: p}, points: map[string]crdt.Point{}}
	x.m = openMachine(t, twoRegions(), x.fs)
	t.Cleanup(func() { closeMachine(t, x.m) })
	x.do(Applied, &AddGeneration{ID: x.id, Name: "count", File: file, Meaning: p.Meaning(), Pinned: job.PinsOf(p)})
	return x
}

func (x *steppedShard) generation() *Generation { return x.m.State().Generation(x.id) }

// arrive applies the next records of a region.
func (x *steppedShard) arrive(region string, records ...timedKey) {
	x.Helper()
	source, from := sourceOf(region, 0), x.points[region]
	c, watermark := &Advance{crdt.Advance{Generation: x.id, Origin: source.Region}}, from.Watermark
	for i, r := range records {
		stamp := record.StampOf(&source, from.Offset+int64(i), r.time)
		if stamp.Offset < x.bulkEnd && r.time <= x.bulkUpTo {
			stamp = record.BulkStamp(&source, x.bulkEnd, x.bulkUpTo)
		}
		slot := stamp.On(crdt.Slot{Time: crdt.MaxTime, Key: keyOf(r.key)}, nil)
		c.Deltas, watermark = append(c.Deltas, crdt.Delta{Slot: slot, Cell: cellOf(x, x.job.Last(), r.time)}), max(watermark, r.time)
	}
	x.points[region] = pointOf(source, "", from.Offset+int64(len(records)), watermark)
	c.Ranges, c.Deltas = []crdt.Range{{Source: source, From: from.Mark(), To: x.points[region]}}, sortedDeltas(c.Deltas)
	x.do(Applied, c)
}

// stepAt returns the Step to some offsets of both regions, and a time.
func (x *steppedShard) stepAt(a, b, time int64) *Step {
	return &Step{Generation: x.id, Cut: cut.Cut{
		Offsets: catalog.Offsets{{Log: sourceOf("a", 0), Offset: a}, {Log: sourceOf("b", 0), Offset: b}},
		Times:   cut.Times{{Origin: "a", At: time}, {Origin: "b", At: time}},
	}}
}

// finish repeats a Step until it is merged, and returns how many commands that took.
func (x *steppedShard) finish(c *Step) (commands int) {
	x.Helper()
	for ; x.generation().ShownCut() != c.Cut.ID(); commands++ {
		x.do(Applied, c)
	}
	return commands
}

func (x *steppedShard) restart() {
	x.Helper()
	before := x.generation().steps
	closeMachine(x, x.m)
	x.m = openMachine(x, twoRegions(), x.fs)
	if after := x.generation().steps; fmt.Sprint(after.cut, after.id, after.merged, after.needs, after.oldest) != fmt.Sprint(before.cut, before.id, before.merged,
		before.needs, before.oldest) || !reflect.DeepEqual(after.walk, before.walk) {
		x.Fatalf("%+v is loaded as %+v", before, after)
	}
}

// shows compares the rows that a reader gets, each as key=count. "none" stands for a replica without a cut.
func (x *steppedShard) shows(want string) {
	x.Helper()
	now, err := x.m.Snapshot()
	if err != nil {
		x.Fatal(err)
	}
	defer now.Close()
	got := []string{"none"}
	if s := now.AtCut(now.Generation(x.id)); s != nil {
		defer s.Close()
		got = nil
		err = s.Rows(s.Generation(x.id).Result(), rows.Everything(), func(r *rows.Row) error {
			got = append(got, fmt.Sprintf("%s=%d", r.KeyValues[0].Text(), r.Values[0].Int()))
			return nil
		})
	}
	if err != nil || strings.Join(got, " ") != want {
		x.Fatalf("it shows %q, want %q: %v", got, want, err)
	}
}

func TestAStepShowsTheRecordsWithinItsOffsetsAndItsTime(t *testing.T) {
	x := newSteppedShard(t)
	x.arrive("a", timedKey{"k", 10}, timedKey{"l", 30}, timedKey{"k", 20}, timedKey{"m", 20})
	x.arrive("b", timedKey{"k", 15})
	x.shows("none")

	first := x.stepAt(3, 1, 20)
	x.finish(first)
	x.shows("k=3")
	x.do(Duplicate, first)

	x.arrive("b", timedKey{"late", 15})
	x.restart()
	x.shows("k=3")
	x.finish(x.stepAt(4, 2, 20))
	x.shows("k=3 late=1 m=1")
	x.finish(x.stepAt(4, 2, 30))
	x.shows("k=3 l=1 late=1 m=1")
	if oldest := x.generation().steps.oldest; len(oldest) > 0 {
		t.Errorf("the inboxes still have records from %v", oldest)
	}
}

func TestMergedRecordsLeaveNoDeletedSlotsAndSpareALaterRecordOfTheirTime(t *testing.T) {
	const count = 1000
	x := newSteppedShard(t)
	var many []timedKey
	for i := range int64(count) {
		many = append(many, timedKey{"k", 10 + i/2})
	}
	x.arrive("a", many...)
	x.finish(x.stepAt(count-1, 0, 1<<20))
	x.shows(fmt.Sprint("k=", count-1))

	x.arrive("a", timedKey{"late", 10})
	before := x.m.o.Store.Reads().Entries
	x.finish(x.stepAt(count+1, 0, 1<<20))
	if read := x.m.o.Store.Reads().Entries - before; read > 20 {
		t.Errorf("a step of two records reads %d entries", read)
	}
	x.restart()
	x.shows(fmt.Sprint("k=", count, " late=1"))
}

func TestAStepNeitherGoesBackNorBeyondTheShardsRecords(t *testing.T) {
	x := newSteppedShard(t)
	x.arrive("a", timedKey{"k", 10}, timedKey{"k", 20})
	x.finish(x.stepAt(2, 0, 20))
	x.do(Refused, x.stepAt(1, 0, 20))
	x.do(Refused, x.stepAt(2, 0, 19))
	x.do(Refused, x.stepAt(2, 1, 20))
	x.shows("k=2")
}

func TestReadersKeepTheLastCutWhileALargeStepIsMerged(t *testing.T) {
	x := newSteppedShard(t)
	x.arrive("a", timedKey{"k", 1})
	x.finish(x.stepAt(1, 0, 1))
	var many []timedKey
	for i := range int64(maxMergedRecords + 10) {
		many = append(many, timedKey{"k", 10 + i})
	}
	x.arrive("a", many...)
	x.arrive("b", timedKey{"k", 5})
	large := x.stepAt(int64(1+len(many)), 1, 1<<20)
	x.do(Applied, large)
	x.shows("k=1")

	x.arrive("a", timedKey{"late", 2}) // before the place where the walk stands
	x.restart()
	x.shows("none")
	if n := x.finish(large); n != 2 {
		t.Errorf("the rest of a and all of b took %d commands", n)
	}
	x.shows(fmt.Sprint("k=", 2+len(many)))
	x.finish(x.stepAt(int64(2+len(many)), 1, 1<<20))
	x.shows(fmt.Sprint("k=", 2+len(many), " late=1"))
}

func TestACopiedStateIsShownOnlyByACutThatCoversIt(t *testing.T) {
	x := newSteppedShard(t)
	x.arrive("b", timedKey{"k", 10}, timedKey{"k", 20})
	x.finish(x.stepAt(0, 1, 10))

	staged := x.do(Applied, &StagingBegin{x.id, "b"}).Copy
	slot := crdt.Slot{Time: crdt.MaxTime, Key: keyOf("k")}
	x.do(Applied, &StagingChunk{x.id, "b", staged, 0, []crdt.Delta{{Slot: slot, Cell: cellOf(t, x.job.Last(), 10, 20, 30)}}})
	source := sourceOf("b", 0)
	x.do(Applied, &Install{Install: crdt.Install{Generation: x.id, Origin: "b", Copy: staged, To: crdt.Frontier{source: pointOf(source, "", 3, 30)}, Horizon: crdt.MinTime},
		Chunks: 1, Confirmed: []SourceMark{{source, x.points["b"].Mark()}}})
	x.shows("k=1")
	x.do(Refused, x.stepAt(0, 2, 30))
	x.do(Refused, x.stepAt(0, 3, 20))
	x.finish(x.stepAt(0, 3, 30))
	x.shows("k=3")
}

func TestRecordsInBulkAreShownOnlyByACutThatHasThemAll(t *testing.T) {
	x := newSteppedShard(t)
	x.arrive("a", timedKey{"k", 10}, timedKey{"k", 20})
	x.finish(x.stepAt(1, 0, 20))

	x.bulkEnd, x.bulkUpTo = 5, 100
	x.arrive("a", timedKey{"k", 30})
	x.shows("k=1")
	x.arrive("a", timedKey{"l", 40}, timedKey{"m", 50}, timedKey{"k", 50})
	x.shows("k=1")
	x.restart()
	x.do(Refused, x.stepAt(4, 0, 50))
	x.do(Refused, x.stepAt(5, 0, 49))
	x.finish(x.stepAt(5, 0, 50))
	x.shows("k=3 l=1 m=1")
	x.finish(x.stepAt(6, 0, 50))
	x.shows("k=4 l=1 m=1")
}

func TestARetiredGenerationNeedsNoCutThatHasAllItsRecords(t *testing.T) {
	x := newSteppedShard(t)
	x.bulkEnd, x.bulkUpTo = 5, 100
	x.arrive("a", timedKey{"k", 10}, timedKey{"l", 20})
	x.do(Refused, x.stepAt(1, 0, 20))

	next := catalog.GenerationOf(1, 2)
	l := catalog.Lineage{Job: "count", At: catalog.GenerationOf(1, 3), Timeline: catalog.Timeline{{After: crdt.MinTime, Generation: next}},
		Generations: []catalog.Generation{
			{ID: x.id, Number: 1, Name: "count", Retired: true}, {ID: next, Number: 2, Name: "count-v2", Rate: catalog.Unlimited},
		}}
	x.do(Applied, &catalog.TellLineages{At: l.At, Lineages: []catalog.Lineage{l}})
	x.finish(x.stepAt(1, 0, 20))
	x.shows("k=1 l=1")
}

func TestAStepDecodesToItself(t *testing.T) {
	c := new(steppedShard).stepAt(3, 4, -5)
	raw := Encode(c)
	if got, err := Decode(raw); err != nil || !reflect.DeepEqual(got, Command(c)) || commandFormat(c) != 19 {
		t.Errorf("%+v came back as %+v, %v", c, got, err)
	}
	for i := range raw {
		if _, err := Decode(raw[:i]); err == nil {
			t.Errorf("%d of its %d bytes are taken for a command", i, len(raw))
		}
	}
}

func TestAJobWithTransactionsShowsAStepOnlyOnceItIsWhole(t *testing.T) {
	x := newSteppedShardOf(t, []byte(`{name: count, consistent: true, transactions: ends, window: {global: true}, select: {v: v},
  sources: [{topic: events, format: json, envelope: debezium, table: true, time: $timestamp, key: [k]}]}`))
	step := x.stepAt(0, 0, 10)
	step.Cut.Offsets = nil
	x.do(Applied, step)
	x.do(Duplicate, step)
	x.restart()
	x.shows("none")
	step.Whole = true
	x.do(Applied, step)
	x.shows("")
}

func TestAStepTakesADatabasesChangesUpToTheirOwnTime(t *testing.T) {
	x := newSteppedShard(t)
	x.arrive("a", timedKey{"k", 10}, timedKey{"k", 20})
	x.arrive("b", timedKey{"l", 20})
	x.generation().Plan.Sources()[0].ByCommit = true
	step := x.stepAt(2, 1, 1000)
	step.Cut = step.Cut.WithCommitTime("a", 10)
	x.finish(step)
	x.shows("k=1 l=1")
	x.restart()
	step.Cut = step.Cut.WithCommitTime("a", 9)
	x.do(Refused, step)
	x.finish(x.stepAt(2, 1, 1000))
	x.shows("k=2 l=1")
}

func TestAShardHasReachedAPointOnlyOnceItHasMergedItsRecords(t *testing.T) {
	x := newSteppedShard(t)
	x.arrive("a", timedKey{"k", 10}, timedKey{"k", 20})
	at := x.generation().Points()
	x.arrive("a", timedKey{"k", 30})
	for _, time := range []int64{10, 20} {
		x.finish(x.stepAt(3, 0, time))
		if got := x.generation().Reached(at); got != (time == 20) {
			t.Errorf("at %d: %t", time, got)
		}
	}
}

func TestACutHasTheRecordsBeforeAPointAlsoBesideLaterOnesOfTheirTime(t *testing.T) {
	x := newSteppedShard(t)
	x.arrive("a", timedKey{"k", 10}, timedKey{"k", 10})
	at := x.generation().Points()
	x.arrive("a", timedKey{"k", 10})
	for _, offset := range []int64{1, 2} {
		x.finish(x.stepAt(offset, 0, 10))
		if got := x.generation().CutHas(at); got != (offset == 2) {
			t.Errorf("at offset %d: %t", offset, got)
		}
	}
}

func TestASinksBatchIsPlannedOnlyAtACut(t *testing.T) {
	x := newSteppedShard(t)
	x.arrive("a", timedKey{"k", 10})
	x.arrive("b", timedKey{"k", 10})
	step, plan := x.stepAt(1, 1, 10), &outbox.Batch{Generation: x.id, N: 1, To: outbox.GlobalEnd}
	x.do(Applied, step)
	x.do(Refused, plan)
	x.finish(step)
	x.do(Applied, plan)
}

func TestACutPassesAnotherOnceItHasItsRecordsAlsoBesideLaterOnesOfTheirTime(t *testing.T) {
	x := newSteppedShard(t)
	x.arrive("a", timedKey{"k", 10}, timedKey{"k", 10}, timedKey{"k", 10})
	if x.generation().HasRows() {
		t.Error("it has rows before its first step")
	}
	other := x.stepAt(2, 0, 10).Cut.PartOf("a", 10)
	for _, offset := range []int64{1, 2} {
		x.finish(x.stepAt(offset, 0, 10))
		if g := x.generation(); g.CutPasses(other) != (offset == 2) || !g.HasRows() {
			t.Errorf("at offset %d: %t, %t", offset, g.CutPasses(other), g.HasRows())
		}
	}
}

func TestNoCutOfCapturedTablesWaitsForTheCommitsOfALostRegion(t *testing.T) {
	const file = `{name: j, window: {global: true}, select: {n: n}, sources: [{key: [id],
  postgres: {target: db, table: t, primary_key: [id], columns: {id: int, n: int}}}]}`
	j, err := job.Begin("j.yaml", []byte(file), plan.Stored{})
	if err != nil {
		t.Fatal(err)
	}
	s := &oneJob{openMachine(t, twoRegions(), vfs.NewMem()), t, crdt.GenerationID{1}}
	defer closeMachine(t, s.Machine)
	s.must(&AddGeneration{ID: s.id, Name: j.Name, File: j.File, Meaning: j.Meaning(), Pinned: job.PinsOf(j)})
	source := crdt.Source{Region: "b", Topic: j.Sources()[0].Topic}
	first := crdt.FirstPoint(source, 0)
	s.must(&AddSources{Generation: s.id, Origin: "b", Sources: []crdt.SourcePoint{{Source: source, Point: first}}})
	s.must(&Advance{crdt.Advance{Generation: s.id, Origin: "b",
		Ranges: []crdt.Range{{Source: source, From: first.Mark(), To: first.After(0, crdt.Hash{1}, 5000, crdt.Counted)}}}})

	waits := func() bool {
		config := twoRegions()
		return s.State().Standing(&config, s.State().Generation(s.id)).Commits != nil
	}
	if !waits() {
		t.Error("the commits of a region that can be reached hold nothing back")
	}
	s.must(&Reach{Unreachable: []crdt.RegionID{"b"}})
	if waits() {
		t.Error("the commits of a lost region hold the next cut back")
	}
}
