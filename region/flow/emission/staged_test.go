package emission

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/beat"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/relay"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// stagedFile returns a job whose second stage says how many keys have each count. So a record moves its key to another row.
func stagedFile(window, having string) string {
	retention := "100ms"
	if strings.Contains(window, "global") {
		retention = "forever"
	}
	return fmt.Sprintf(`
name: counts
stages:
  first:
    sources: [{topic: events, format: json, time: {field: ts, unit: ms}, key: [k], aggregates: {c: count()}}]
    window: {tumbling: 10ms}
sources: [{stage: first, key: {k: string(c)}, aggregates: {n: count()}}]
window: %s
having: "%s"
allowed_lateness: 100ms
retention: %s
emit: {from: owner, sinks: [{kafka: {topic: out}}], unreachable: {partial: 1ms}}
`, window, having, retention)
}

// stagedText returns the JSON of a later stage's row, and "" for any other.
func stagedText(spec emit.Spec, row *rows.Row) string {
	if !spec.Staged() {
		return ""
	}
	return string(spec.AppendShard(rows.NewJSON(spec.Stage).AppendSent(nil, row), row))
}

// feed gives each stage all that those have which it reads. It reports whether that was anything new.
func (m *machine) feed(id crdt.GenerationID) (news bool) {
	if g := m.State().Generation(id); g != nil {
		for _, e := range g.Plan.Edges() {
			news = m.feedAlong(id, e.Number) || news
		}
	}
	return news
}

func (m *machine) feedAlong(id crdt.GenerationID, edge int) bool {
	outlet := shard.FeederOutlet(edge)
	g := m.State().Generation(id).For(outlet)
	if g == nil {
		return false
	}
	before := m.State().Generation(id).Stage(g.Edge(edge).To)
	plan := &outbox.Batch{Generation: id, N: g.Outbox.Last + 1, To: g.Spec.Window.LastEnd(g.Partial)}
	if g.Spec.Window.Kind == keyspace.Global {
		plan.To = outbox.GlobalEnd
	}
	if g.Plan.FlowOf(edge).Ahead {
		plan.To = max(plan.To, g.Outbox.Full, g.NewestEnd())
	}
	watermark, partial := g.Tells(plan.To)
	told := before.Watermark >= watermark && before.Partial >= partial
	if len(before.Spec.Edges) > 1 { // another edge may keep its watermarks back
		told = m.told[edge] == [...]int64{watermark, partial}
		m.told[edge] = [...]int64{watermark, partial}
	}
	if before.Fed() && g.Outbox.Pending == 0 && g.Outbox.Full == plan.To && told &&
		before.Horizon == m.State().HorizonOf(m.State().Generation(id), before.Number()) {
		return false
	}
	m.must(outbox.To(outlet, plan))
	snap, err := m.Snapshot()
	if err != nil {
		m.t.Fatal(err)
	}
	defer snap.Close()
	g = snap.Generation(id).For(outlet)
	relay, feed := relay.New(g.Plan, g.Edge(edge), 0, 1), snap.NewFeed(g)
	if err := snap.Rows(g.StageView, outbox.SpanOf(crdt.MinTime, plan.To), func(row *rows.Row) error { relay.Add(row); return nil }); err != nil {
		m.t.Fatal(err)
	}
	asked, _ := m.Propose(context.Background(), &shard.Feed{Generation: id, Edge: edge})
	feed.After, feed.Replace, feed.Deltas = asked.Cursor, []shard.SlotRange{shard.AllSlots()}, relay.Drain(0)
	m.must(&feed)
	m.must(&shard.FeedDone{Generation: id, Edge: edge, N: plan.N, Cursor: feed.Cursor, Floor: crdt.MinTime})
	return true
}

// stagedBench is a shard with a job of two stages, and a runner that takes its steps when it is told to.
type stagedBench struct {
	*machine
	noOthers
	runner *runner
	shown  int64 // by other regions

	cursor   string
	fail     error // of a Write, after its rows were seen
	seen     []string
	revision uint64 // of the last row
}

func newStagedBench(t *testing.T, file string) *stagedBench {
	return stagedBenchOf(newMachineOf(t, file))
}

// stagedBenchOf is benchOf for a runner that makes its sink diffs at once.
func stagedBenchOf(m *machine) *stagedBench {
	b := benchOf(m)
	b.runner.e.beside = func(ctx context.Context, diff func(context.Context)) func() {
		diff(context.WithoutCancel(ctx))
		return func() {}
	}
	return b
}

func benchOf(m *machine) *stagedBench {
	b := &stagedBench{machine: m, shown: crdt.MinTime}
	b.runner = New(Config{Replica: b.machine, Sinks: b, Others: b}).newRunner(outletID{b.id, sinks.KafkaKind}, "counts")
	return b
}

func (b *stagedBench) Shown(*shard.Generation) int64 { return b.shown }

func (b *stagedBench) Open(context.Context, emit.Spec) (emit.Outlet, error) {
	return stagedOutlet{b}, nil
}

// stagedOutlet has no transactions.
type stagedOutlet struct{ b *stagedBench }

func (o stagedOutlet) Cursors(context.Context) ([]string, error) { return []string{o.b.cursor}, nil }
func (o stagedOutlet) Close()                                    {}

func (o stagedOutlet) Commit(_ context.Context, cursor string) error {
	o.b.cursor = cursor
	return nil
}

func (o stagedOutlet) Write(_ context.Context, rows []rows.Row) error {
	for _, row := range rows {
		text := fmt.Sprintf("%d %s", row.End, row.KeyValues[0].AppendJSON(nil))
		switch {
		case emit.IsSweep(&row):
			text = fmt.Sprintf("sweep %d-%d", max(row.Sweep, 0), row.End)
		case row.Hidden:
			text += " gone"
		default:
			text += fmt.Sprint(" ", row.Values[0].Int())
		}
		o.b.seen, o.b.revision = append(o.b.seen, strings.ReplaceAll(text, `"`, "")), row.Revision
	}
	return o.b.fail
}

// record has both regions' time move to now, with a record of a key at a time.
func (b *stagedBench) record(key string, at, now int64) {
	b.advance("a", key, at, now)
	b.take(crdt.Advance{Generation: b.id, Origin: "b"}, now)
	b.feed(b.id)
}

// hurry ends the runner's pauses.
func (r *runner) hurry() {
	r.planned, r.closed = time.Time{}, time.Time{}
	r.beat = beat.Pace{}
}

// send lets the runner work until it is done or fails, and returns the rows that the sink has seen meanwhile.
func (b *stagedBench) send() []string {
	ctx, cancel := context.WithCancel(context.Background())
	cancel() // whatever would wait returns at once
	b.seen = nil
	for r := b.runner; ; {
		st, g := b.State(), b.generation()
		r.hurry()
		a := r.observe(st, g).decide()
		if a.verb == wait && r.outlet.IsOpen() {
			return b.seen
		} else if a.verb == wait {
			a.verb = claim
		}
		if err := r.step(ctx, st, g, a); b.fail != nil && errors.Is(err, b.fail) {
			return b.seen
		} else if err != nil {
			b.t.Fatal(err)
		}
	}
}

func (b *stagedBench) wantSent(want ...string) {
	b.t.Helper()
	before := b.revision
	if got := b.send(); !slices.Equal(got, want) || len(got) > 0 && b.revision <= before {
		b.t.Errorf("the sink gets %q at revision %d after %d, want %q at a higher one", got, b.revision, before, want)
	}
}

func TestALaterStagesRowsRankHigherWhenCountsFallAndAreRetractedWhenTheyVanish(t *testing.T) {
	for window, end := range map[string]int64{"{tumbling: 10ms}": 10, "{global: true}": crdt.MaxTime} {
		b := newStagedBench(t, stagedFile(window, "true"))
		row := func(text string) string { return fmt.Sprint(end, " ", text) }
		b.advance("a", "x", 5, 15)
		b.wantSent() // nobody has fed the stage
		b.record("y", 5, 15)
		b.wantSent(row("1 2"))
		b.record("x", 5, 15)
		b.wantSent(row("1 1"), row("2 1"))
		b.record("y", 5, 15)
		b.wantSent(row("1 gone"), row("2 2"))
	}
}

func TestWhatAnotherRegionHasSentIsSweptAboveTheHorizon(t *testing.T) {
	b := newStagedBench(t, stagedFile("{tumbling: 10ms}", "true"))
	b.record("x", 5, 5)
	b.record("x", 15, 25)
	b.wantSent("10 1 1", "20 1 1")
	b.askToCompare(b.id)
	b.wantSent()
	b.must(&shard.Horizon{Generation: b.id, H: 10})
	b.feed(b.id)
	b.shown = 30
	b.wantSent("20 1 1", "sweep 10-20")
	b.record("x", 25, 35)
	b.wantSent("30 1 1", "sweep 20-30")
	b.record("x", 35, 45)
	b.wantSent("40 1 1")
}

func TestARestoredRegionCountsOnFromTheSinksCursorAndSweepsWhatItHadSent(t *testing.T) {
	for name, member := range map[string]election.MemberID{"restored": 9, "an old copy": 0} {
		t.Run(name, func(t *testing.T) {
			b := newStagedBench(t, stagedFile("{tumbling: 10ms}", "true"))
			b.record("x", 5, 15)
			b.wantSent("10 1 1")
			c := b.runner.cursor
			c.Member, c.N, c.Index, c.Base, c.Shown = c.Member+member, 50, 1000, 500, 30
			c.Sent = 30
			b.cursor, b.revision = c.String(), c.Base+c.Index
			b.runner.outlet.Close()
			b.wantSent("10 1 1", "sweep 0-10")
			b.runner.outlet.Close() // a new leader reads the cursor again
			b.record("x", 15, 25)
			b.wantSent("20 1 1", "sweep 10-20")
			b.record("x", 25, 35)
			b.wantSent("30 1 1", "sweep 20-30")
			b.record("x", 35, 45)
			b.wantSent("40 1 1")
		})
	}
}

// A webhook skips the requests that it has made, so a try must repeat them. What has changed between two tries has the same rank then.
func TestEveryTryOfABatchHasOneRevisionAndWhatChangedMeanwhileFollows(t *testing.T) {
	b := newStagedBench(t, stagedFile("{tumbling: 10ms}", "true"))
	b.record("x", 5, 15)
	b.fail = errors.New("down")
	b.wantSent("10 1 1")
	first := b.revision
	b.record("x", 5, 15)
	b.cursor = ""
	if got := b.send(); !slices.Equal(got, []string{"10 2 1"}) || b.revision != first {
		t.Errorf("the second try has %q at revision %d, and the first had %d", got, b.revision, first)
	}
	b.cursor, b.fail = "", nil
	b.wantSent("10 2 1", "10 1 gone", "10 2 1")
}

func TestChangedRowsGoOutInOneBatch(t *testing.T) {
	b := newStagedBench(t, strings.Replace(stagedFile("{tumbling: 10ms}", "true"), "{k: string(c)}", "[k]", 1))
	b.record("x", 5, 15)
	b.wantSent("10 x 1")
	a, before := crdt.Advance{Generation: b.id, Origin: "a"}, b.generation().Outbox.Last
	for i := range 2 * dirtyBatch {
		a.Deltas = append(a.Deltas, b.delta("a", fmt.Sprintf("%06d", i), 5))
	}
	b.take(a, 15)
	b.feed(b.id)
	got := b.send()
	if batches := b.generation().Outbox.Last - before; len(got) != len(a.Deltas) || batches != 1 {
		t.Errorf("%d keys: %d batches with %d rows", len(a.Deltas), batches, len(got))
	}
}

func TestASinkThatIsAddedAgainIsSweptAsFarAsItWasSent(t *testing.T) {
	b := newStagedBench(t, stagedFile("{tumbling: 10ms}", "true"))
	b.record("x", 5, 15)
	st := b.State()
	c := cursor{Epoch: uint64(st.Epoch()), Member: st.Ownership().Incarnation, Index: 1, Staged: true, Shown: 10}
	c.tell(b.generation(), 10)
	b.cursor = c.String()
	b.wantSent("10 1 1", "sweep 0-10")
}

func TestAJobThatBeginsPausedOpensNoSink(t *testing.T) {
	b := newStagedBench(t, stagedFile("{global: true}", "true"))
	b.feed(b.id)
	expect := func(rate int64, want verb) {
		t.Helper()
		l := catalog.PlainLineage("counts", b.id)
		l.At = catalog.GenerationOf(1, b.State().Index+2)
		l.SetRate(nil, rate)
		b.must(&catalog.TellLineages{At: l.At, Lineages: []catalog.Lineage{l}})
		if got := b.runner.observe(b.State(), b.generation()).decide().verb; got != want {
			t.Errorf("at a rate of %d the next step is %d; want %d", rate, got, want)
		}
	}
	expect(0, wait)
	expect(catalog.Unlimited, claim)
	b.record("x", 5, 15)
	expect(0, claim) // a later pause holds back no row
}

// Generations that share the sink wait for the end of that batch.
func TestACancelledBatchEndsAlthoughItsStageIsNotFed(t *testing.T) {
	b := newStagedBench(t, stagedFile("{tumbling: 10ms}", "true"))
	unfed := b.runner.in(b.State())
	b.record("x", 5, 15)
	b.wantSent("10 1 1")
	unfed.Outbox = b.runner.in(b.State()).Outbox
	unfed.Outbox.Open = &outbox.OpenPlan{To: 20}
	unfed.Outbox.Last++
	for void, want := range map[bool]verb{false: wait, true: sendBatch} {
		unfed.Outbox.Void = void
		if got := b.runner.observe(b.State(), unfed).decide().verb; got != want {
			t.Errorf("cancelled: %v: the next step is %d, not %d", void, got, want)
		}
	}
}

// A repair tells the outbox how far batches have gone, but only the cursor knows how far the sink may have rows.
func TestACursorRemembersHowFarTheSinkMayHaveRows(t *testing.T) {
	last := cursor{Epoch: 1, Staged: true, Shown: 30, Sent: 20}
	for _, known := range []int64{10, 20} {
		next := cursor{Epoch: 1}
		next.countOn(&last, known)
		if next.Shown != 30 || !next.SinkAhead {
			t.Errorf("the outbox knows rows up to %d, and the next cursor is %+v", known, next)
		}
		last = next
	}
}
