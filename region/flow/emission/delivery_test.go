package emission

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// Jobs of append-only rows. Their sources allow for a disorder of 20 ms.
const (
	disordered = `topic: events, format: json, time: {field: ts, unit: ms}, out_of_orderness: 20ms, key: [k], columns: {k: int, v: int, side: int}`
	left       = `{as: a, ` + disordered + `, where: "side == 0"}`
	right      = `{as: b, ` + disordered + `, where: "side == 1"}`
	paired     = `select: {n: "coalesce(a.v, 0) * 1000 + coalesce(b.v, 0)"}, sources: [` + left + `, `
	summing    = `sources: [{` + disordered + `, where: "side < 2", aggregates: {n: sum(v)}}]`
)

var appendOnlyJobs = map[string]string{
	"a select":            `sources: [{` + disordered + `, where: "side < 2"}], select: {n: v}`,
	"an inner join":       paired + right + `], join: {between: [-1h, 1h]}`,
	"an outer join":       paired + right + `], join: {type: full, between: [-5ms, 15ms], every: 100ms}`,
	"pairs, in order":     paired + right + `], join: {type: left, between: [-5ms, 15ms], every: 100ms}, keep_order: []`,
	"a lookup":            paired + `{as: b, ` + disordered + `, where: "side == 1", table: true, envelope: upsert}], join: {type: left, lookup: b}`,
	"an over":             `sources: [{` + disordered + `, where: "side < 2"}], over: {values: {s: {of: sum(v), range: [-1h, 0s]}}}, select: {n: s}`,
	"a lead":              `sources: [{` + disordered + `, where: "side < 2"}], over: {values: {s: lead(v)}}, select: {n: s}`,
	"the first":           `sources: [{` + disordered + `, where: "side < 2", aggregates: {n: first(v)}}], window: {global: true, every: change}`,
	"the first, in order": firstOfEach,
	"windows":             summing + `, window: {hopping: 40ms, every: 20ms}`,
	"sessions":            summing + `, window: {session: 10ms}`,
	"a later window":      `stages: {s: {` + summing + `, window: {tumbling: 20ms}}}, sources: [{stage: s, aggregates: {n: max(n)}}], window: {tumbling: 60ms}`,
}

const (
	onceSink   = "form: append, corrections: reject"
	upsertSink = "form: upsert"
)

// deliveryBench is a shard whose sink has transactions, and shows how each version differs from the one before.
type deliveryBench struct {
	*stagedBench
	workers map[crdt.RegionID]func(time int64, side, k, v int) *shard.Advance

	sinks     emit.Opener // the bench itself, unless its topic can be read
	committed []rows.Row
	failsNext func() bool // is asked before and after each commit
}

func newDeliveryBench(t *testing.T, body, sink string, lacks ...string) *deliveryBench {
	return newBenchOfSink(t, body, "kafka: {topic: out"+inRows(", "+sink)+"}", lacks...)
}

func newBenchOfSink(t *testing.T, body, sink string, lacks ...string) *deliveryBench {
	if !strings.HasPrefix(body, "ttl:") {
		body = "retention: forever, " + body
	}
	file := fmt.Sprintf("{name: counts, %s, emit: {from: every-region, sinks: [{%s}]}}", body, sink)
	b := &deliveryBench{stagedBench: &stagedBench{machine: newMachinePinned(t, file, pinsWithout(t, file, lacks...)), shown: crdt.MinTime}}
	b.workers = map[crdt.RegionID]func(int64, int, int, int) *shard.Advance{"a": newWorker(t, b.id, b.j, "a"), "b": newWorker(t, b.id, b.j, "b")}
	b.outlet = b.j.Emit.Outlets()[0]
	b.sinks, b.failsNext = b, func() bool { return false }
	b.elect()
	return b
}

// elect gives the shard a leader that remembers nothing.
func (b *deliveryBench) elect() {
	b.runner = New(Config{Replica: b.machine, Sinks: b.sinks, Others: b}).newRunner(outletID{b.id, b.outlet}, "counts")
}

func (b *deliveryBench) Open(context.Context, emit.Spec) (emit.Outlet, error) {
	return &deliveryOutlet{b: b}, nil
}

type deliveryOutlet struct {
	b    *deliveryBench
	open []rows.Row
}

func (o *deliveryOutlet) Cursors(context.Context) ([]string, error) { return []string{o.b.cursor}, nil }
func (o *deliveryOutlet) Close()                                    {}

func (o *deliveryOutlet) Write(_ context.Context, rows []rows.Row) error {
	for i := range rows {
		if !emit.IsSweep(&rows[i]) {
			o.open = append(o.open, *rows[i].Clone())
		}
	}
	return nil
}

func (o *deliveryOutlet) Commit(_ context.Context, cursor string) error {
	if o.b.failsNext() {
		return errGone
	}
	o.b.cursor, o.b.committed = cursor, append(o.b.committed, o.open...)
	o.open = nil
	if o.b.failsNext() {
		return errGone
	}
	return nil
}

// step lets the runner take one step, and reports whether it had one.
func (b *deliveryBench) step() bool {
	ctx, cancel := context.WithCancel(context.Background())
	cancel() // whatever would wait returns at once
	st, g, r := b.State(), b.generation(), b.runner
	r.hurry()
	a := r.observe(st, g).decide()
	if a.verb == wait {
		return false
	}
	if a.verb == loadIndex {
		ctx = b.t.Context()
	}
	if err := r.step(ctx, st, g, a); err != nil && !errors.Is(err, errGone) {
		b.t.Fatal(err)
	}
	return true
}

func (b *deliveryBench) settle() {
	for i := 0; b.feed(b.id) || b.step(); i++ {
		if i == 1000 {
			b.t.Fatalf("the runner never rests: %+v", b.generation().Outbox)
		}
	}
}

func (b *deliveryBench) put(region crdt.RegionID, time int64, side, k, v int) {
	b.must(b.workers[region](time, side, k, v))
}

// pass moves the watermark of both regions to a time.
func (b *deliveryBench) pass(watermark int64) {
	for region := range b.workers {
		b.put(region, watermark+20, 2, 0, 0)
	}
}

func rowName(row *rows.Row) string { return fmt.Sprintf("%d-%d %x", row.Start, row.End, row.Key) }

// query returns the values of the job's rows, and of those among them that are final.
func (b *deliveryBench) query() (all, final map[string]int64) {
	snap, err := b.Snapshot()
	if err != nil {
		b.t.Fatal(err)
	}
	defer snap.Close()
	g := snap.Generation(b.id).Result()
	all, final = map[string]int64{}, map[string]int64{}
	err = snap.Rows(g, rows.Everything(), func(row *rows.Row) error {
		all[rowName(row)] = row.Values[0].Int()
		if !(g.Spec.WaitsForWindow && row.End > g.Watermark) && !(g.Spec.WaitsForRowTime && row.Due > g.Watermark) {
			final[rowName(row)] = row.Values[0].Int()
		}
		return nil
	})
	if err != nil {
		b.t.Fatal(err)
	}
	return all, final
}

// take returns what the sink has got since the last call, as a test spells it.
func (b *deliveryBench) take() (got []string) {
	b.settle()
	names := map[rows.Change]string{rows.Corrected: " corrected", rows.Completed: " completed", rows.Unchanged: " unchanged", rows.Restated: " restated"}
	for _, row := range b.committed {
		value := "gone"
		if !row.Hidden {
			value = fmt.Sprint(row.Values[0].Int())
		}
		got = append(got, value+names[row.Change])
	}
	b.committed = nil
	return got
}

func (b *deliveryBench) want(when string, want ...string) {
	b.t.Helper()
	if got := b.take(); !slices.Equal(got, want) {
		b.t.Errorf("%s the sink gets %q, want %q", when, got, want)
	}
}

func TestAPairIsSentAsSoonAsBothRecordsHaveArrived(t *testing.T) {
	b := newDeliveryBench(t, appendOnlyJobs["an inner join"], onceSink)
	b.put("a", 100, 0, 7, 1)
	b.want("of one record")
	b.put("a", 200, 1, 7, 2)
	b.want("without any watermark", "1002")
	b.pass(10 * time.Hour.Milliseconds())
	b.want("when the slice closes")
}

func TestARowWaitsForTheWatermarkToPassItsOwnTime(t *testing.T) {
	for name, c := range map[string]struct {
		last int64 // the last watermark that holds the row back
		want string
	}{
		"a lookup":      {1100, "3000"},
		"an over":       {1100, "3"},
		"the first":     {1100, "3"},
		"an outer join": {1115, "3000"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newDeliveryBench(t, appendOnlyJobs[name], onceSink)
			b.put("a", 1100, 0, 7, 3)
			b.pass(c.last)
			b.want("while a record may still change the row")
			b.pass(c.last + 1)
			b.want("then", c.want)
		})
	}
}

func TestALateRecordGivesACorrectionOrANewRowAlsoAfterARestart(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		b := newDeliveryBench(t, summing+", window: {tumbling: 100ms}", onceSink)
		b.put("a", 50, 0, 7, 5)
		b.put("a", 500, 2, 0, 0)
		b.setIdle("b")
		b.want("without the idle region", "5")
		b.put("b", 60, 0, 7, 7)
		b.put("b", 60, 0, 8, 1)
		if restarts {
			b.forget()
			b.elect()
		}
		b.want(fmt.Sprintf("when it wakes up (restart: %v)", restarts), "12 corrected", "1")
	}
}

func TestAnUpsertSinkGetsNoVersionWithTheSameColumns(t *testing.T) {
	b := newDeliveryBench(t, `sources: [{`+disordered+`, aggregates: {n: max(v)}}], window: {global: true, every: change}`, upsertSink)
	for _, c := range []struct {
		v    int
		want []string
	}{{5, []string{"5"}}, {3, nil}, {5, nil}, {6, []string{"6 corrected"}}} {
		b.put("a", 100, 0, 7, c.v)
		b.want(fmt.Sprint("of ", c.v), c.want...)
	}
}

func TestOnlyASinkThatAsksGetsTheRowsOfOpenWindows(t *testing.T) {
	for sink, want := range map[string][][]string{
		upsertSink:                   {nil, nil, {"12"}},
		upsertSink + ", early: true": {{"5"}, {"12 corrected"}, {"12 completed"}},
	} {
		b := newDeliveryBench(t, summing+", window: {tumbling: 100ms}", sink)
		b.put("a", 10, 0, 7, 5)
		b.want(sink+": of a record", want[0]...)
		b.put("a", 20, 0, 7, 7)
		b.want(sink+": of another", want[1]...)
		b.pass(100)
		b.want(sink+": at the end of the window", want[2]...)
	}
}

// Leaders die before and after their commits, and replicas lose their views. Records are in time, unless a region falls idle.
func TestEachFinalRowIsAppendedOnceThroughSimulatedFaults(t *testing.T) {
	for name, body := range appendOnlyJobs {
		t.Run(name, func(t *testing.T) {
			for seed := range long.Rounds(2 * *simSeeds) {
				sink := onceSink
				if seed%3 == 1 { // the batches of joins are then sorted
					sink += ", key: [n]"
				}
				b, d := newDeliveryBench(t, body, sink), day{seed: seed, idles: seed%2 == 1, restarts: seed%8 >= 4}
				b.play(d, func() { b.checkAppended(d) })
			}
		})
	}
}

func TestTheLastVersionOfEachFinalRowIsRightThroughSimulatedFaults(t *testing.T) {
	for name, body := range appendOnlyJobs {
		t.Run(name, func(t *testing.T) {
			for seed := range long.Rounds(*simSeeds) {
				sink := []string{"partition_by: key", "early: true"}[seed/2%2]
				if !strings.Contains(body, "select") {
					sink += ", " + upsertSink
				}
				b := newDeliveryBench(t, body, sink)
				b.play(day{seed: seed, idles: seed%2 == 1, restarts: true}, func() { b.checkUpserts(seed) })
			}
		})
	}
}

// day says what happens besides the deaths of leaders.
type day struct {
	seed     uint64
	idles    bool // a region falls idle, so its next records are behind the watermark
	restarts bool // all replicas do, and lose their views
}

// play writes records, and calls check whenever the runner has had time to send all that is due.
func (b *deliveryBench) play(d day, check func()) {
	random := rand.New(rand.NewPCG(d.seed, 62))
	b.failsNext = func() bool { return random.IntN(12) == 0 }
	clocks := map[crdt.RegionID]int64{"a": 900, "b": 900}
	for i := range 80 {
		region := []crdt.RegionID{"a", "b"}[random.IntN(2)]
		clocks[region] += random.Int64N(12)
		b.put(region, clocks[region]-random.Int64N(20), random.IntN(2), i/16+random.IntN(3), 1+i)
		for range random.IntN(4) {
			_ = (random.IntN(3) == 0 && b.feed(b.id)) || b.step()
		}
		switch random.IntN(16) {
		case 0:
			b.elect()
		case 1:
			if d.restarts {
				b.forget()
			}
			b.elect()
		case 2, 3:
			if d.idles {
				b.setIdle("b")
				clocks["a"] += 30
			}
		case 4, 5, 6:
			b.settle()
			check()
		}
	}
	b.pass(10 * time.Hour.Milliseconds())
	b.settle()
	check()
	if _, final := b.query(); len(final) == 0 {
		b.t.Fatalf("seed %d: the job has no final rows", d.seed)
	}
}

// checkAppended demands that the sink has each final row once. It has the query's values, or else the sink was told of a correction.
func (b *deliveryBench) checkAppended(d day) {
	b.t.Helper()
	seed := d.seed
	appended, corrected := map[string]int64{}, map[string]bool{}
	partitions := map[string]string{} // of matches, by their names
	for _, row := range b.committed {
		name := rowName(&row)
		_, has := appended[name]
		if _, isMatch := record.TracedMatch(row.Key); isMatch && b.generation().Spec.Identity != nil && d.idles {
			partitions[name] = string(record.Identity(row.Key))
		}
		switch {
		case row.Change == rows.Added && (has || row.Hidden):
			b.t.Fatalf("seed %d: %s is appended again (retracted: %v)", seed, name, row.Hidden)
		case row.Change == rows.Added:
			appended[name] = row.Values[0].Int()
		case row.Change == rows.Corrected && !d.idles && !d.restarts: // without a view, a row that was touched counts as corrected
			b.t.Fatalf("seed %d: %s is corrected, although no record is late", seed, name)
		case row.Change == rows.Corrected:
			corrected[name] = d.idles
		}
	}
	_, final := b.query()
	gone := map[string]int{} // appended matches by partition: each may stand for one that a late record has made of it
	for name := range appended {
		_, isFinal := final[name]
		partition, isMatch := partitions[name]
		if !isFinal && !corrected[name] && !b.hasSuccessor(name) {
			b.t.Fatalf("seed %d: %s is appended, and is not final", seed, name)
		}
		if isMatch && !isFinal {
			gone[partition]++
		}
	}
	for name, value := range final {
		got, has := appended[name]
		if partition, isMatch := partitions[name]; isMatch && !has && gone[partition] > 0 {
			gone[partition]--
		} else if !has || (got != value && !corrected[name]) {
			b.t.Fatalf("seed %d: %s is final with %d; appended: %v, with %d", seed, name, value, has, got)
		}
	}
}

// checkUpserts demands that the last versions are the rows that the sink is to get.
func (b *deliveryBench) checkUpserts(seed uint64) {
	b.t.Helper()
	got := map[string]int64{}
	for _, row := range b.committed {
		if delete(got, rowName(&row)); !row.Hidden {
			got[rowName(&row)] = row.Values[0].Int()
		}
	}
	all, want := b.query()
	if g := b.generation(); g.Delivery.Early || g.Spec.Window.Kind == keyspace.Global {
		want = all
	}
	if !maps.Equal(got, want) {
		b.t.Fatalf("seed %d: the sink has\n%v, want\n%v", seed, got, want)
	}
}

func TestAFullCalendarKeepsItsBoundAndAllRowsUpToItsLimit(t *testing.T) {
	var c calendar
	c.reset()
	key := make([]byte, 1<<10)
	const count = 2 * maxCalendarBytes >> 10
	for due := range int64(count) {
		c.add(&rows.Row{Due: due + 1, End: due + 1, Key: key}, releaseUpTo(0))
	}
	if c.bytes > maxCalendarBytes || c.limit >= count {
		t.Fatalf("it has %d bytes, and all rows up to %d", c.bytes, c.limit)
	}
	if got := c.take(releaseUpTo(c.limit)); int64(len(got)) != c.limit {
		t.Errorf("it lists %d of the %d rows up to its limit", len(got), c.limit)
	}
}

func releaseUpTo(t int64) outbox.Release { return outbox.Release{}.To(t, t) }

func TestTheLatencyOfABatchIsThatOfItsOldestRecord(t *testing.T) {
	b := newDeliveryBench(t, appendOnlyJobs["a select"], onceSink)
	for _, ages := range [][]time.Duration{{time.Hour, 0}, {20 * time.Second}} {
		for _, age := range ages {
			c := b.workers["a"](100, 0, 7, 1)
			c.Arrived = time.Now().Add(-age).UnixMilli()
			b.must(c)
		}
		b.settle()
	}
	want := make([]uint64, len(LatencyBounds)+1)
	want[len(want)-2], want[len(want)-1] = 1, 1
	metrics := b.runner.e.c.Metrics
	if got := metrics.Latencies("counts", time.Now()); len(got) != 1 || !slices.Equal(got[0].Batches, want) {
		t.Errorf("the histogram is %v, want %v", got, want)
	}
	if got := metrics.Latencies("counts", time.Now().Add(2*latencySpan)); len(got) != 0 {
		t.Errorf("much later it is %v", got)
	}
}

func TestEarlyResultsPassThroughAGlobalStage(t *testing.T) {
	const body = `stages: {s: {` + summing + `, window: {tumbling: 1h}}}, sources: [{stage: s, key: [k], aggregates: {n: max(n)}}]`
	for sink, want := range map[string][]string{upsertSink: nil, upsertSink + ", early: true": {"5"}} {
		b := newDeliveryBench(t, body+", window: {global: true}", sink)
		b.put("a", 10, 0, 7, 5)
		b.want(sink+": of an open window", want...)
	}
}
