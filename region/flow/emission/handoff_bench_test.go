package emission

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/relay"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// rescaleBench is the shards 1 to 3 of a region, with the old and the new generation of a job. Both read all records, as does a model
// with one shard, whose rows the topic must get.
type rescaleBench struct {
	t       *testing.T
	random  *rand.Rand
	model   *deliveryBench
	topic   *fencedTopic
	shards  []*machine
	writers []*rescaleWriter
	ids     [2]crdt.GenerationID
	lineage catalog.Lineage
	readsOn bool // the old generation does after the switch
	entries uint64
	now     int64
	records int
}

// rescaleWriter is one generation on one shard.
type rescaleWriter struct {
	*machine
	outletID
	runner *runner
	fed    string // what it had read when it last fed the next stage
}

func (w *rescaleWriter) whole() *shard.Generation { return w.State().Generation(w.outletID.id) }

func newRescaleBench(t *testing.T, body, sink string, from, to keyspace.ShardRange, seed uint64) *rescaleBench {
	b := &rescaleBench{t: t, random: rand.New(rand.NewPCG(seed, 79)), model: newDeliveryBench(t, body, sink), entries: 2, now: 900}
	b.topic = &fencedTopic{b: b, once: sink == onceSink, cursors: map[string]string{}, writers: map[string]*fencedOutlet{}, last: map[string]*emit.Held{}}
	file := string(b.model.generation().Plan.File)
	versions := []*simVersion{newSimVersion(t, 1, file), newSimVersion(t, 2, file)}
	b.ids = [2]crdt.GenerationID{versions[0].id, versions[1].id}
	b.lineage = lineageOf(versions...)
	b.lineage.Rescale = &catalog.Rescale{From: b.ids[0], To: b.ids[1], FromShards: from, ToShards: to, Phase: catalog.Copying}
	for _, id := range threeShards.IDs() {
		m := openShard(t, id)
		b.shards = append(b.shards, m)
		b.tell(m)
		for i, shards := range []keyspace.ShardRange{from, to} {
			if v := versions[i]; shards.Has(id) {
				m.must(&shard.AddGeneration{ID: v.id, Name: v.name(), File: v.job.File, Meaning: v.job.Meaning(), Pinned: job.WithShards(job.PinsOf(v.job), shards)})
				for region := range b.model.workers {
					m.must(&shard.AddSources{Generation: v.id, Origin: region, Sources: sourcesOf(v.job, region)})
				}
				b.writers = append(b.writers, b.elect(&rescaleWriter{machine: m, outletID: outletID{v.id, sinks.KafkaKind}}))
			}
		}
	}
	return b
}

func openShard(t *testing.T, id keyspace.ShardID) *machine {
	fatal := func(err error) { t.Errorf("fatal: %v", err) }
	store, err := keyspace.Open(keyspace.Options{Dir: "store", FS: vfs.NewMem(), MaxAge: time.Hour, Fatal: fatal})
	if err != nil {
		t.Fatal(err)
	}
	m := &machine{t: t}
	m.Machine, err = shard.Open(shard.Options{Store: store, Fatal: fatal, Config: shard.Config{Self: "a", Regions: []crdt.RegionID{"a", "b"}, Shard: id, Shards: 4, Owner: true}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.Close() })
	return m
}

// elect gives a writer a runner that remembers nothing.
func (b *rescaleBench) elect(w *rescaleWriter) *rescaleWriter {
	e, now := New(Config{Replica: w.machine, Sinks: b.topic}), time.Now()
	e.beside = func(ctx context.Context, run func(context.Context)) func() {
		run(ctx)
		return func() {}
	}
	e.now = func() time.Time {
		now = now.Add(time.Second)
		return now
	}
	w.runner = e.newRunner(w.outletID, "counts")
	return w
}

func (b *rescaleBench) tell(shards ...*machine) {
	b.entries++
	b.lineage.At = catalog.GenerationOf(1, b.entries)
	for _, m := range shards {
		m.must(&catalog.TellLineages{At: b.lineage.At, Lineages: []catalog.Lineage{b.lineage}})
	}
}

func (b *rescaleBench) enter(phase catalog.Phase) {
	b.lineage.Rescale.Phase = phase
	b.tell(b.shards...)
}

func (b *rescaleBench) beginHandoff() {
	for _, w := range b.writers {
		b.feed(w)
	}
	b.enter(catalog.HandingOver)
}

// drain completes the first phase, and has all shards load their state anew.
func (b *rescaleBench) drain() {
	b.settle()
	for _, m := range b.shards {
		m.forget()
	}
	if what := b.waitsFor(); what != "" {
		b.t.Fatal(what)
	}
}

func (b *rescaleBench) waitsFor() (what string) {
	for _, w := range b.writers {
		what += w.State().AwaitsHandoff(w.whole())
	}
	return what
}

func (b *rescaleBench) cutOff() {
	for _, m := range b.shards {
		m.must(&shard.Reach{Unreachable: []crdt.RegionID{"b"}})
	}
}

// put gives each writer its part of a record.
func (b *rescaleBench) put(region crdt.RegionID, time int64, side, k int) {
	b.records++
	whole := b.model.workers[region](time, side, k, b.records)
	b.model.must(whole)
	for _, w := range b.writers {
		if g, part := w.whole(), *whole; g.ID == b.ids[1] || b.lineage.Rescale.Pending() || b.readsOn {
			part.Generation = g.ID
			part.Deltas = lists.Filter(whole.Deltas, func(d crdt.Delta) bool { return g.MovesTo(d.Slot, g.Shards, w.Config().Shard) })
			w.must(&part)
		}
	}
}

func (b *rescaleBench) traffic(records int) {
	for range records {
		b.now += b.random.Int64N(8)
		b.put([]crdt.RegionID{"a", "b"}[b.random.IntN(2)], b.now-b.random.Int64N(20), b.random.IntN(2), b.records/12+b.random.IntN(4))
		b.work(b.random.IntN(8))
	}
}

// work lets writers take some steps, and now and then kills one.
func (b *rescaleBench) work(steps int) {
	for range steps {
		switch w := b.writers[b.random.IntN(len(b.writers))]; b.random.IntN(20) {
		case 0:
			b.elect(w)
		case 1, 2, 3:
			b.feed(w)
		default:
			b.step(w)
		}
	}
}

// step reports whether a writer had one to take.
func (b *rescaleBench) step(w *rescaleWriter) bool {
	st := w.State()
	g := w.in(st)
	if !st.Emits(g) {
		return false
	}
	w.runner.hurry()
	a := w.runner.observe(st, g).decide()
	a.pause = 0
	err := w.runner.step(b.t.Context(), st, g, a)
	if err != nil && !errors.Is(err, errGone) && !errors.Is(err, errSucceeded) && !errors.Is(err, errReplaying) {
		b.t.Fatal(err)
	}
	return (a.verb != wait || g.Outbox.PassDue()) && !errors.Is(err, errSucceeded)
}

// feed replaces all that a writer gives the second stage, if there is one.
func (b *rescaleBench) feed(w *rescaleWriter) {
	outlet := shard.FeederOutlet(1)
	g := w.whole().For(outlet)
	if g == nil || w.fed == fmt.Sprint(g.Records(), g.Watermark) {
		return
	}
	w.fed = fmt.Sprint(g.Records(), g.Watermark)
	plan := &outbox.Batch{Generation: g.ID, N: g.Outbox.Last + 1, To: outbox.LastEnd(g.Spec, g.Partial)}
	if g.Plan.FlowOf(1).Ahead {
		plan.To = max(plan.To, g.Outbox.Full, g.NewestEnd())
	}
	w.must(outbox.To(outlet, plan))
	snap, err := w.Snapshot()
	if err != nil {
		b.t.Fatal(err)
	}
	defer snap.Close()
	g = snap.Generation(g.ID).For(outlet)
	feed := snap.NewFeed(g)
	relay := relay.New(g.Plan, g.Edge(1), feed.From, g.Shards.Count)
	if err := snap.Rows(g.StageView, outbox.SpanOf(crdt.MinTime, plan.To), func(row *rows.Row) error { relay.Add(row); return nil }); err != nil {
		b.t.Fatal(err)
	}
	for _, id := range g.Shards.IDs() {
		asked, _ := b.shards[id-1].Propose(b.t.Context(), &shard.Feed{Generation: g.ID, Edge: 1, From: feed.From})
		feed.After, feed.Replace, feed.Deltas = asked.Cursor, []shard.SlotRange{shard.AllSlots()}, relay.Drain(g.Shards.Index(id))
		b.shards[id-1].must(&feed)
	}
	w.must(&shard.FeedDone{Generation: g.ID, Edge: 1, N: plan.N, Cursor: feed.Cursor, Floor: crdt.MinTime})
}

func (b *rescaleBench) settle() {
	for _, w := range b.writers {
		b.feed(w)
	}
	for _, w := range b.writers {
		for i := 0; b.step(w); i++ {
			if i == 1000 {
				b.t.Fatalf("the runner never rests: %+v", w.in(w.State()).Outbox)
			}
		}
	}
}

// check compares the topic with the model's rows.
func (b *rescaleBench) check() {
	b.t.Helper()
	b.model.feed(b.model.id)
	if b.topic.once {
		b.model.checkAppended(day{})
	} else {
		b.model.checkUpserts(0)
	}
}

func (b *rescaleBench) finish() {
	b.t.Helper()
	b.settle()
	b.check()
	b.put("a", 10*time.Hour.Milliseconds(), 2, 0)
	b.put("b", 10*time.Hour.Milliseconds(), 2, 0)
	b.settle()
	b.check()
}

// fencedTopic has a cursor and one writer for each transactional id. It demands that the versions of a row rise, and that no new
// writer repeats the last version of an old one.
type fencedTopic struct {
	b       *rescaleBench
	once    bool
	cursors map[string]string
	writers map[string]*fencedOutlet
	last    map[string]*emit.Held // by row
	reads   int
}

type fencedOutlet struct {
	*fencedTopic
	spec emit.Spec
	open []*rows.Row
}

func (f *fencedTopic) Open(_ context.Context, spec emit.Spec) (emit.Outlet, error) {
	f.writers[spec.ID()] = &fencedOutlet{fencedTopic: f, spec: spec}
	return f.writers[spec.ID()], nil
}

func (o *fencedOutlet) Cursors(context.Context) ([]string, error) {
	if c, ok := o.cursors[o.spec.ID()]; ok {
		return []string{c}, nil
	}
	return nil, nil
}

func (o *fencedOutlet) Write(_ context.Context, list []rows.Row) error {
	for i := range list {
		if !emit.IsSweep(&list[i]) {
			o.open = append(o.open, list[i].Clone())
		}
	}
	return nil
}

func (o *fencedOutlet) Commit(_ context.Context, cursor string) error {
	if o.writers[o.spec.ID()] != o || o.b.random.IntN(16) == 0 {
		return errGone
	}
	for _, row := range o.open {
		o.append(row)
	}
	o.cursors[o.spec.ID()], o.open = cursor, nil
	if o.b.random.IntN(16) == 0 {
		return errGone
	}
	return nil
}

func (o *fencedOutlet) append(row *rows.Row) {
	o.b.model.committed = append(o.b.model.committed, *row)
	if o.once && row.Change != rows.Added {
		return
	}
	next := &emit.Held{Row: *row, Epoch: o.spec.Epoch}
	if o.spec.Staged() {
		next.Shard = o.spec.ShardName()
	}
	if !row.Hidden {
		next.Sum = sumOf(row)
	}
	switch last := o.last[rowName(row)]; {
	case last == nil:
	case rankOf(next.Epoch, next.Revision, false).compare(rankOf(last.Epoch, last.Revision, false)) < 0, last.Shard != next.Shard && last.Epoch == next.Epoch:
		o.b.t.Errorf("%+v does not outrank %+v", next, last)
	case last.Epoch < next.Epoch && last.Sum == next.Sum && last.Complete == next.Complete && o.b.model.generation().Delivery.Compared:
		o.b.t.Errorf("%+v is repeated", next)
	}
	o.last[rowName(row)] = next
}

func sumOf(row *rows.Row) uint64 { return uint64(row.Values[0].Int()) + 1 }

func (f *fencedTopic) Read(context.Context, emit.Spec) (emit.Target, error) { return f, nil }
func (f *fencedTopic) History() bool                                        { return true }
func (f *fencedTopic) Close()                                               {}

func (f *fencedTopic) Scan(_ context.Context, _ int64, see func(*emit.Held) error) (err error) {
	f.reads++
	for _, held := range f.last {
		err = errors.Join(err, see(held))
	}
	return err
}

func (f *fencedTopic) Expect(_ context.Context, list []rows.Row) ([]emit.Expected, error) {
	return lists.Map(list, func(row rows.Row) emit.Expected { return emit.Expected{Sum: sumOf(&row), Kept: true} }), nil
}
