package shard

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
)

// fedDelta returns the slot of a later stage of a chainFile that some rows with one count give.
func fedDelta(stage *plan.Stage, from keyspace.ShardID, time, count int64, rows int) crdt.Delta {
	cell := crdt.NewCell(stage.Schema())
	for range rows {
		cell.Touch(0)
		cell.Add(0, crdt.Null(), crdt.Order{})
		cell.Add(1, crdt.Int(count), crdt.Order{})
	}
	return crdt.Delta{Slot: crdt.Slot{Time: time, Key: keyspace.AppendPart(crdt.Int(count).AppendKey(nil), from)}, Cell: cell.AppendTo(nil)}
}

var twoStages = chainFile("retention: 10ms, "+withSink, "{tumbling: 5ms}", "{tumbling: 10ms}")

func feedExamples(tb testing.TB) []Command {
	id, j, at := catalog.GenerationOf(1, 1), chainJob(tb, twoStages), FeedCursor{Index: 9, Chain: 1 << 63, To: 20}
	return []Command{
		&Feed{Generation: id, Edge: 1},
		&Feed{id, 2, 300, FeedCursor{Index: 4, Chunk: 7}, at, true, true, 15, 10, crdt.MinTime, false, 0, 0,
			[]SlotRange{{crdt.MinTime, nil, 10, keyOf("k")}, {10, keyOf("k"), 10, nil}},
			[]crdt.Delta{fedDelta(j.Last(), 300, 10, 1, 2), fedDelta(j.Last(), 300, 20, 1, 1)}, []crdt.Delta{fedDelta(j.Last(), 300, 20, 2, 1)}, true, false, false, Caveats{},
			Withheld{true, rows.TopKCut, -10, 20}, true, false, 0},
		&FeedDone{id, 1, 4, at, -10, nil, false},
	}
}

func TestFeedsDecodeToThemselvesAndMalformedOnesDoNot(t *testing.T) {
	for _, c := range feedExamples(t) {
		raw := Encode(c)
		needs := byte(10)
		if f, ok := c.(*Feed); ok && f.Withheld.Any {
			needs = format.Newest
		}
		if got, err := Decode(raw); err != nil || !reflect.DeepEqual(got, c) || raw[1] != needs {
			t.Errorf("%+v came back as %+v, %v", c, got, err)
		}
		for i := range raw {
			if _, err := Decode(raw[:i]); err == nil {
				t.Errorf("%T: %d of its %d bytes are taken for a command", c, i, len(raw))
			}
		}
	}
	for name, c := range map[string]Feed{
		"the first stage":     {},
		"a stage too many":    {Edge: plan.MaxEdges + 1},
		"a chunk's cursor":    {Edge: 1, Cursor: FeedCursor{Chunk: 1}},
		"an infinite horizon": {Edge: 1, Horizon: crdt.MaxTime},
		"an empty range":      {Edge: 1, Replace: []SlotRange{{From: 2, To: 1}}},
		"overlapping ranges":  {Edge: 1, Replace: []SlotRange{{From: 1, To: 2}, {From: 2, To: 3}}},
	} {
		if _, err := Decode(Encode(&c)); !errors.Is(err, ErrCommand) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestALargeFeedIsCompressedUpToALimit(t *testing.T) {
	j, c := chainJob(t, twoStages), &Feed{Edge: 1}
	for count := range int64(2000) {
		c.Deltas = append(c.Deltas, fedDelta(j.Last(), 0, 10, count, 1))
	}
	raw := Encode(c)
	if got, err := Decode(raw); err != nil || !reflect.DeepEqual(got, Command(c)) || 2*len(raw) > len(appendDeltas(nil, c.Deltas)) {
		t.Errorf("it takes %d bytes, or comes back otherwise: %v", len(raw), err)
	}
	if _, err := Decode(raw[:len(raw)-1]); !errors.Is(err, ErrCommand) {
		t.Errorf("cut short: %v", err)
	}
	c.Deltas[0].Cell = make([]byte, maxUnpacked)
	if _, err := Decode(Encode(c)); !errors.Is(err, ErrCommand) {
		t.Errorf("above the limit: %v", err)
	}
}

// fedShard is the shard of two that has the keys 1 to 3 of a later stage, as far as applying goes.
type fedShard struct {
	testing.TB
	m       *Machine
	fs      vfs.FS
	id      crdt.GenerationID
	job     *plan.Plan
	cursors [2]FeedCursor
	changed int // slots of which watches were last told
}

func newFedShard(tb testing.TB, file []byte) *fedShard {
	x := &fedShard{TB: tb, fs: vfs.NewMem(), id: catalog.GenerationOf(1, 1), job: chainJob(tb, file)}
	x.m = openMachine(tb, Config{Self: "a", Regions: []crdt.RegionID{"a"}, Shards: 2, Owner: true}, x.fs)
	x.m.o.Observe = func(c Change) { x.changed = len(c.Added) }
	tb.Cleanup(func() { closeMachine(tb, x.m) })
	x.do(Applied, &AddGeneration{ID: x.id, Name: "chain", File: file, Meaning: x.job.Meaning(), Pinned: job.PinsOf(x.job)})
	return x
}

func (x *fedShard) do(want Code, c Command) Result {
	x.Helper()
	x.changed = 0
	res, _ := x.m.Apply(x.m.AppliedIndex()+1, Encode(c)).(Result)
	if res.Code != want {
		x.Fatalf("%+v is %v (%s), want %v", c, res.Code, res.Reason, want)
	}
	return res
}

// feed returns the next Feed of a shard, whose windows up to a time are complete.
func (x *fedShard) feed(from keyspace.ShardID, to int64, deltas ...crdt.Delta) *Feed {
	at := x.cursors[from]
	return &Feed{Generation: x.id, Edge: 1, From: from, After: at, Cursor: FeedCursor{Index: at.Index + 1, To: to}, Watermark: to,
		Settled: crdt.MinTime, Horizon: crdt.MinTime, Deltas: deltas}
}

func (x *fedShard) take(c *Feed) Result {
	x.Helper()
	res := x.do(Applied, c)
	x.cursors[c.From] = res.Cursor
	return res
}

func (x *fedShard) result() *StageView { return x.m.State().Generation(x.id).Result() }

// want compares the rows, each as end/key=count, and then how many marks the sink has.
func (x *fedShard) want(want string) {
	x.Helper()
	s, err := x.m.Snapshot()
	if err != nil {
		x.Fatal(err)
	}
	defer s.Close()
	var got []string
	err = s.Rows(x.result(), rows.Everything(), func(r *rows.Row) error {
		got = append(got, fmt.Sprintf("%d/%v=%v", r.End, r.KeyValues[0].Int(), r.Values[0].Int()))
		return nil
	})
	if n := x.result().For("kafka").Outbox.Pending; n > 0 {
		got = append(got, fmt.Sprintf("%d marks", n))
	}
	if strings.Join(got, " ") != want || err != nil {
		x.Errorf("the stage has %q (%v), want %q", got, err, want)
	}
}

func TestAFeedAppliesOnceAndNeverGoesBackUnasked(t *testing.T) {
	x := newFedShard(t, twoStages)
	first := x.feed(0, 10, fedDelta(x.job.Last(), 0, 10, 1, 1))
	x.take(first)
	x.do(Duplicate, first)
	second, sibling := x.feed(0, 20, fedDelta(x.job.Last(), 0, 20, 1, 1)), x.feed(0, 20, fedDelta(x.job.Last(), 0, 20, 1, 1))
	sibling.Cursor.Index++
	x.take(second)
	if res := x.do(Refused, sibling); res.Cursor != second.Cursor || x.do(Duplicate, &Feed{Generation: x.id, Edge: 1}).Cursor != second.Cursor {
		t.Errorf("the answer has the cursor %+v", res.Cursor)
	}
	x.want("10/1=1 20/1=1")

	first.After, first.Replace = second.Cursor, []SlotRange{AllSlots()}
	x.do(Refused, first)
	first.Back = true
	x.take(first)
	x.want("10/1=1")
}

func TestAStageWaitsForAllShardsAndForAFeedsLastChunk(t *testing.T) {
	x := newFedShard(t, chainFile("retention: forever, "+withSink, "{tumbling: 5ms}", globalWindow))
	x.take(x.feed(0, 20))
	chunk, plan := x.feed(1, 10, fedDelta(x.job.Last(), 1, crdt.MaxTime, 1, 1)), &outbox.Batch{Generation: x.id, N: 1, To: outbox.GlobalEnd}
	chunk.More = true
	x.take(chunk)
	x.do(Duplicate, chunk)
	if from, fed := x.result().SlowestFeeder(); x.result().Fed() || x.result().Watermark != crdt.MinTime || from != 1 || fed {
		t.Errorf("after a chunk, the stage is fed up to %d, and waits for shard %d", x.result().Watermark, from)
	}
	x.do(Refused, plan)
	other := *chunk // of another leader with the same view
	other.Deltas = []crdt.Delta{fedDelta(x.job.Last(), 1, crdt.MaxTime, 2, 1)}
	x.do(Refused, &other)

	other.More, other.After = false, x.cursors[1]
	if x.take(&other); !x.result().Fed() || x.result().Watermark != 10 {
		t.Errorf("after the last chunk, the stage is fed up to %d", x.result().Watermark)
	}
	x.do(Applied, plan)
}

func TestAFeedMarksOnlyTheRowsThatItChanges(t *testing.T) {
	x := newFedShard(t, twoStages)
	x.take(x.feed(0, 30, fedDelta(x.job.Last(), 0, 10, 1, 1), fedDelta(x.job.Last(), 0, 10, 2, 1), fedDelta(x.job.Last(), 0, 10, 3, 1), fedDelta(x.job.Last(), 0, 20, 1, 3),
		fedDelta(x.job.Last(), 0, 20, 2, 1), fedDelta(x.job.Last(), 0, 20, 3, 1)))
	x.take(x.feed(1, 30, fedDelta(x.job.Last(), 1, 10, 1, 5)))
	x.do(Applied, &outbox.Batch{Generation: x.id, N: 1, To: 30})

	c := x.feed(0, 30, fedDelta(x.job.Last(), 0, 10, 1, 1), fedDelta(x.job.Last(), 0, 10, 3, 2), fedDelta(x.job.Last(), 0, 20, 3, 1))
	c.Replace = []SlotRange{{From: 10, To: 10}}
	c.Subtract = []crdt.Delta{fedDelta(x.job.Last(), 0, 20, 1, 1), fedDelta(x.job.Last(), 0, 20, 2, 1), fedDelta(x.job.Last(), 0, 20, 3, 1)}
	if x.take(c); x.changed != 4 {
		t.Errorf("watches were told of %d slots", x.changed)
	}
	x.want("10/1=6 10/3=2 20/1=2 20/3=1 4 marks")
}

func TestSubtractingWhatAStageLacksAsksForAllSlots(t *testing.T) {
	x := newFedShard(t, twoStages)
	x.take(x.feed(0, 10, fedDelta(x.job.Last(), 0, 10, 1, 1)))
	c := x.feed(0, 20, fedDelta(x.job.Last(), 0, 20, 1, 1))
	c.Subtract = []crdt.Delta{fedDelta(x.job.Last(), 0, 10, 1, 2)}
	if res := x.do(Refused, c); res.Cursor.Chunk == 0 {
		t.Errorf("the cursor stays %+v", res.Cursor)
	}
	x.want("10/1=1")
}

func TestAFeedThatOnlyAddsReadsNothing(t *testing.T) {
	x := newFedShard(t, twoStages)
	c := x.feed(0, 10, fedDelta(x.job.Last(), 0, 10, 1, 1))
	if _, w, res, _ := apply(x.m.Config(), x.m.State(), nil, 3, Encode(c), c); res.Code != Applied || len(w.Adds) != 1 {
		t.Errorf("%+v with %+v", res, w)
	}
}

func TestValidateRefusesAFeedsForeignSlots(t *testing.T) {
	x := newFedShard(t, twoStages)
	var mine, foreign int64
	for key := range int64(20) {
		if keyspace.ShardOf(crdt.Int(key).AppendKey(nil), 2) == 0 {
			mine = key
		} else {
			foreign = key
		}
	}
	good := fedDelta(x.job.Last(), 0, 10, mine, 1)
	if err := x.m.Validate(x.feed(0, 10, good)); err != nil {
		t.Fatal(err)
	}
	for name, d := range map[string]crdt.Delta{
		"for another shard":  fedDelta(x.job.Last(), 0, 10, foreign, 1),
		"from another shard": fedDelta(x.job.Last(), 1, 10, mine, 1),
		"of another schema":  {Slot: good.Slot, Cell: cellOf(t, x.job.First(), 1)},
		"without a part":     {Cell: good.Cell},
	} {
		less := x.feed(0, 10)
		less.Subtract = []crdt.Delta{d}
		if !errors.Is(x.m.Validate(x.feed(0, 10, d)), ErrInvalid) || !errors.Is(x.m.Validate(less), ErrInvalid) {
			t.Errorf("a slot %s passes", name)
		}
	}
	x.do(Malformed, &Feed{Generation: x.id, Edge: 2})
	x.do(Malformed, &Feed{Generation: x.id, Edge: 1, From: 2})
	x.do(Unknown, &Feed{Edge: 1})
}

func TestAnOutboxAccountsOnlyForWholeViewsOfItsOwnSinceTheLastDone(t *testing.T) {
	x, outlet := newFedShard(t, twoStages), FeederOutlet(1)
	read := func(use func(*Snapshot, *OutletView)) {
		s, err := x.m.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		use(s, s.Generation(x.id).For(outlet))
	}
	view := func() (c FeedCursor) {
		x.do(Applied, newCheck(x.m))
		read(func(s *Snapshot, g *OutletView) { c = s.NewFeed(g).Cursor })
		return c
	}
	want := func(accounted bool, cursors ...FeedCursor) {
		t.Helper()
		read(func(s *Snapshot, g *OutletView) {
			for _, c := range cursors {
				if s.Accounts(g, c) != accounted {
					t.Errorf("%+v is accounted for: %t", c, !accounted)
				}
			}
		})
	}
	x.do(Applied, outbox.To(outlet, &outbox.Batch{Generation: x.id, N: 1 + 1, To: crdt.MinTime})) // plans count on from the generation's index
	early, done, later := view(), view(), view()
	chunk, lost, future := done, done, done
	chunk.Chunk, lost.Chain, future.Index = 1, 1, 99
	want(true, early, done, later)
	want(false, FeedCursor{}, chunk, lost, future)

	x.do(Refused, &FeedDone{x.id, 1, 2, chunk, 0, nil, false})
	x.do(Applied, &FeedDone{x.id, 1, 2, done, 0, nil, false})
	x.do(Duplicate, &FeedDone{x.id, 1, 2, done, 0, nil, false})
	want(true, done, later)
	want(false, early)

	s := sourceOf("a", 0)
	number := x.do(Applied, &StagingBegin{x.id, "a"}).Copy
	x.do(Applied, &Install{Install: crdt.Install{Generation: x.id, Origin: "a", Copy: number, To: crdt.Frontier{s: pointOf(s, "", 1, 0)}}})
	want(false, done, later)
}

func TestARestoredRegionDropsWhatItWasFed(t *testing.T) {
	x := newFedShard(t, twoStages)
	x.take(x.feed(0, 10, fedDelta(x.job.Last(), 0, 10, 1, 1)))
	x.take(x.feed(1, 10))
	x.do(Applied, &outbox.Batch{Generation: x.id, N: 1, To: 10})
	if _, err := x.m.Checkpoint("durable"); err != nil {
		t.Fatal(err)
	}
	cfg, own := *x.m.Config(), x.m.State().Ownership()
	closeMachine(t, x.m)
	cfg.Found = own.Record
	cfg.Found.Self = 2
	x.m = openMachine(t, cfg, x.fs)
	if x.result().Fed() {
		t.Error("the stage may be read")
	}
	x.do(Applied, &ownedlog.Rejoin{Revision: own.Revision, As: 2, Incarnation: 2, Alone: true})
	x.want("")
	x.cursors = [2]FeedCursor{}
	x.take(x.feed(0, 5))
	if x.take(x.feed(1, 5)); !x.result().Fed() || x.result().Watermark != 5 || x.result().Sent() != crdt.MinTime {
		t.Errorf("fed again, the stage is at %d, and has sent up to %d", x.result().Watermark, x.result().Sent())
	}
}

func TestAnUpdateKeepsTheStagesAndADropRemovesThem(t *testing.T) {
	x := newFedShard(t, twoStages)
	x.take(x.feed(0, 10, fedDelta(x.job.Last(), 0, 10, 1, 1)))
	x.do(Applied, &UpdateGeneration{x.id, chainFile("retention: 1h, "+withSink, "{tumbling: 5ms}", "{tumbling: 10ms}"), x.job.Meaning(), false, false})
	if x.want("10/1=1"); x.result().Plan.Retention != 3_600_000 {
		t.Errorf("the last stage has a retention of %d", x.result().Plan.Retention)
	}
	x.do(Applied, &DropGeneration{x.id})
	if left := image(t, x.m); strings.Contains(left, `"mF`) {
		t.Errorf("the store still holds\n%s", left)
	}
	x.do(Applied, &AddGeneration{ID: x.id, Name: "chain", File: twoStages, Meaning: x.job.Meaning(), Pinned: job.PinsOf(x.job)})
	x.want("")
}

func TestALaterStageHasNoWindowsBeforeTheStart(t *testing.T) {
	x := newFedShard(t, chainFile("start: 1970-01-01T00:00:00.015Z, "+withSink, "{session: 2ms}", "{tumbling: 10ms}"))
	x.take(x.feed(0, 30, fedDelta(x.job.Last(), 0, 20, 1, 1), fedDelta(x.job.Last(), 0, 30, 1, 1)))
	x.want("30/1=1")
}

// Otherwise a switch takes max_session after the start for expired.
func TestTheHorizonThatAStageWillGetIsTheOneThatFeedsGiveIt(t *testing.T) {
	x := newFedShard(t, []byte(`{name: chain, start: 1970-01-01T00:00:15Z, retention: 1h, sources: [{stage: in}], select: {n: n}, stages: {in: {
		sources: [{topic: t, format: json, time: ts, key: [k], aggregates: {n: count()}}], window: {session: 2s}}}}`))
	c := x.feed(0, 20_000)
	c.Horizon = x.m.State().Generation(x.id).Horizon
	x.take(c)
	st := x.m.State()
	if g := st.Generation(x.id); st.HorizonOf(g, 1) != 15_000 || g.Result().Horizon != 15_000 {
		t.Errorf("it will get %d, and has %d", st.HorizonOf(g, 1), g.Result().Horizon)
	}
}

// Otherwise a region that makes the stage again keeps windows that lack the sessions which were cut before retention was changed.
func TestSessionsThatWereCutStayOutWhenRetentionBecomesForever(t *testing.T) {
	down := func(retention string) int64 {
		return linkTo(chainJob(t, chainFile("max_session: 20s, retention: "+retention, "{session: 2s}", "{tumbling: 10s}")).Last()).down(100_000)
	}
	if was, is := down("1h"), down("forever"); was != is {
		t.Errorf("the stage's horizon was %d, and is %d", was, is)
	}
}

// A longer one would raise the next stage's horizon beyond its floor.
func TestMaxSessionCannotChangeWhileAStageReadsTheSessions(t *testing.T) {
	meaning := func(options string) [32]byte {
		return chainJob(t, chainFile(options, "{session: 2ms}", "{tumbling: 10ms}")).Meaning()
	}
	if was := meaning("max_session: 1m"); was == meaning("max_session: 2m") || was != meaning("max_session: 1m, retention: 1h") {
		t.Error("the meaning does not follow max_session alone")
	}
}

func TestTimesCrossALinkSoThatNoStageOutlivesItsInput(t *testing.T) {
	const topic = "topic: t, format: json, time: {field: ts, unit: ms}, key: [k]"
	const join = `j: {sources: [{as: a, ` + topic + `}, {as: b, ` + topic + `}], join: {type: inner, between: [-2s, 14s]}, select: {x: a.x}}`
	counted := func(window string) string {
		return `j: {sources: [{` + topic + `, aggregates: {x: "count()"}}], window: ` + window + `}`
	}
	for _, c := range []struct {
		stages, last        string
		watermark, down, up int64 // in seconds, from 100.5
	}{
		{counted("{tumbling: 7s}"), "window: {tumbling: 30s}", 98, 120, 90},
		{counted("{tumbling: 5s}"), "window: {hopping: 30s, every: 10s}", 100, 120, 80},
		{counted("{hopping: 60s, every: 10s}"), "", 100, 100, 100},
		{counted("{session: 2s}"), "window: {tumbling: 10s}, max_session: 20s", 100, 130, 78},
		{join, "window: {tumbling: 10s}", 84, 100, 100},
		{join, "", 100, 100, 100},
		{strings.Replace(join, "j:", "i:", 1) + ", j: {sources: [{stage: i}], select: {x: x}}", "window: {tumbling: 10s}", 84, 100, 100},
	} {
		file := `{name: a, retention: 1h, stages: {` + c.stages + `}, sources: [{stage: j, key: [x], aggregates: {n: "count()"}}], ` + c.last + `}`
		const at = 100_500
		l := linkTo(chainJob(t, []byte(file)).Last())
		got := [...]int64{l.watermark(at) / 1000, l.down(at) / 1000, l.up(at) / 1000}
		if got != [...]int64{c.watermark, c.down, c.up} || l.down(l.up(at)) > at {
			t.Errorf("%s\ngives %v", file, got)
		}
	}
}

// BenchmarkFeed applies Feeds of 1,000 slots to a window that has them all.
func BenchmarkFeed(b *testing.B) {
	for _, way := range []string{"add", "subtract", "replace"} {
		b.Run(way, func(b *testing.B) {
			x := newFedShard(b, twoStages)
			var once, twice []crdt.Delta
			for key := range int64(1000) {
				once, twice = append(once, fedDelta(x.job.Last(), 0, 10, key, 1)), append(twice, fedDelta(x.job.Last(), 0, 10, key, 2))
			}
			x.take(x.feed(0, 10, sortedDeltas(once)...))
			sortedDeltas(twice)
			b.ReportAllocs()
			for b.Loop() {
				c := x.feed(0, 10, twice...)
				switch way {
				case "subtract":
					c.Subtract = once
				case "replace":
					c.Replace, once, twice = []SlotRange{AllSlots()}, twice, once
				}
				x.take(c)
			}
		})
	}
}

// linkTo returns the link into a stage of a chain.
func linkTo(to *plan.Stage) link { return linkOf(to.Plan, to.Edges[0]) }
