package emission

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

// byGeneration has a sink for each generation, since each has its own cursor and fence.
type byGeneration map[crdt.GenerationID]*sink

func (b byGeneration) Open(ctx context.Context, spec emit.Spec) (emit.Outlet, error) {
	return b[spec.Generation].Open(ctx, spec)
}

// replayed is a shard with two generations of a job that share their topic. The first one serves.
type replayed struct {
	*machine
	v1, v2   *simVersion
	lineage  catalog.Lineage
	old, new *sink // what each has sent
	e        *Emission
}

func newReplayed(t *testing.T, file string) *replayed {
	r := &replayed{machine: newMachineOf(t, file), v1: newSimVersion(t, 1, file), v2: newSimVersion(t, 2, file), old: &sink{}, new: &sink{}}
	r.tell(lineageOf(r.v1, r.v2))
	r.add(r.v2)
	r.e = New(Config{Replica: r.machine, Sinks: byGeneration{r.v1.id: r.old, r.v2.id: r.new}})
	return r
}

func (r *replayed) start() {
	var running sync.WaitGroup
	running.Go(func() { r.e.Run(r.t.Context(), nil) })
	r.t.Cleanup(running.Wait)
}

func (r *replayed) tell(l catalog.Lineage) {
	l.At = catalog.GenerationOf(1, r.State().Index+2)
	r.lineage = l
	r.must(&catalog.TellLineages{At: l.At, Lineages: []catalog.Lineage{l}})
}

func (r *replayed) switchTo(v *simVersion, after int64) {
	l := r.lineage
	l.Timeline = l.Timeline.Switched(after, v.id)
	r.tell(l)
}

// count has a generation count a record of each key, and takes its watermark to w.
func (r *replayed) count(v *simVersion, keys string, t, w int64) {
	r.id = v.id
	for key := range strings.SplitSeq(keys, "") {
		r.advance("a", key, t, w)
	}
	r.take(crdt.Advance{Generation: v.id, Origin: "b"}, w)
}

func (r *replayed) awaitSent(v *simVersion, end int64) {
	r.id = v.id
	await(r.t, v.name()+" has sent its rows", func() bool { return r.settled(end) })
}

func (r *replayed) floor(v *simVersion) int64 {
	snap, err := r.Snapshot()
	if err != nil {
		r.t.Fatal(err)
	}
	defer snap.Close()
	floor, err := snap.Floor(snap.Generation(v.id))
	if err != nil {
		r.t.Fatal(err)
	}
	return floor + v.job.Retention
}

// checkDistinct is check without the repeats of a version. A repair that can't read the sink does not know what batches have retracted.
func checkDistinct(t *testing.T, s *sink, want ...string) {
	t.Helper()
	var got []string
	for _, row := range s.taken() {
		if !slices.Contains(got, row) {
			got = append(got, row)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("the sink holds\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestASwitchSendsEachWindowFromOneGenerationAndAnUndoCorrectsThem(t *testing.T) {
	t.Parallel()
	r := newReplayed(t, file)
	r.start()
	r.count(r.v1, "xy", 5, 15)
	r.count(r.v2, "x", 5, 15)
	r.awaitSent(r.v1, 10)
	if due := r.e.Due(); len(due) > 0 {
		t.Errorf("a replay that serves nothing is waited for: %+v", due)
	}
	r.switchTo(r.v2, 10)
	r.count(r.v1, "xy", 15, 25)
	r.count(r.v2, "xxz", 15, 25)
	r.count(r.v1, "x", 6, 25)
	r.awaitSent(r.v1, 10)
	r.awaitSent(r.v2, 20)
	sent := []string{`-.010 x "n":1,"revision":1,"complete":true`, `-.010 y "n":1,"revision":1,"complete":true`,
		`-.010 x "n":2,"revision":2,"complete":true`}
	check(t, r.old, sent...)
	check(t, r.new, `.010-.020 x "n":2,"revision":2,"complete":true`, `.010-.020 z "n":1,"revision":1,"complete":true`)
	r.switchTo(r.v1, 10)
	r.awaitSent(r.v1, 20)
	check(t, r.old, append(sent, `.010-.020 x "n":1,"revision":1000000000001,"complete":true`,
		`.010-.020 y "n":1,"revision":1000000000001,"complete":true`, `.010-.020 z "revision":1000000000000,"retracted":true`)...)
}

func TestACorrectionRetractsAGlobalRowThatIsBelowItsCount(t *testing.T) {
	t.Parallel()
	r := newReplayed(t, withWindow("{global: true, count: 2}", "true"))
	r.count(r.v1, "xxyyzz", 5, 15)
	r.count(r.v2, "wxxy", 5, 15)
	r.start()
	r.awaitSent(r.v1, outbox.GlobalEnd)
	r.switchTo(r.v2, crdt.MinTime)
	r.awaitSent(r.v2, outbox.GlobalEnd)
	const key = `"window_start":null,"window_end":null,"key":"k":"`
	check(t, r.new, key+`x "n":2,"revision":1000000000002,"complete":false`, key+`y "revision":1000000000001,"retracted":true`,
		key+`z "revision":1000000000000,"retracted":true`)
}

func TestASessionOutlivesTheRetractionOfASiblingAroundIt(t *testing.T) {
	t.Parallel()
	r := newReplayed(t, withWindow("{session: 10ms}", "true"))
	r.count(r.v1, "x", 101, 101)
	r.count(r.v1, "x", 109, 120)
	r.count(r.v2, "x", 102, 115)
	r.start()
	r.awaitSent(r.v1, 120)
	r.switchTo(r.v2, 0)
	r.awaitSent(r.v2, 115)
	r.switchTo(r.v1, 113) // more corrections, above the session that was sent
	r.switchTo(r.v2, 113)
	r.count(r.v2, "y", 125, 125)
	r.awaitSent(r.v2, 125)
	checkDistinct(t, r.new, `.102-.112 x "n":1,"revision":1000000000001,"complete":true`, `.101-.119 x "revision":3000000000000,"retracted":true`,
		`.102-.112 x "n":1,"revision":3000000000001,"complete":true`)
}

// The shard hears of the replay and of the switch at once, as after a cut.
func TestAGenerationThatComesAfterItsSwitchCorrectsTheSink(t *testing.T) {
	t.Parallel()
	r := newReplayed(t, file)
	r.must(&shard.DropGeneration{ID: r.v2.id})
	r.count(r.v1, "xy", 5, 15)
	r.start()
	r.awaitSent(r.v1, 10)
	r.switchTo(r.v2, 0)
	r.add(r.v2)
	r.count(r.v2, "x", 5, 15)
	r.awaitSent(r.v2, 10)
	checkDistinct(t, r.new, `-.010 x "n":1,"revision":1000000000001,"complete":true`, `-.010 y "revision":1000000000000,"retracted":true`)
}

// A restored shard hears of a generation only when the one before it is deleted. Nothing says any more what that had sent.
func TestAGenerationThatComesAfterItsPredecessorIsGoneRepairsTheSink(t *testing.T) {
	t.Parallel()
	r := newReplayed(t, file)
	r.must(&shard.DropGeneration{ID: r.v2.id})
	r.switchTo(r.v2, crdt.MinTime)
	r.tell(r.lineage.Without(r.v1.id))
	r.must(&shard.DropGeneration{ID: r.v1.id})
	r.add(r.v2)
	for outlet, box := range r.State().Generation(r.v2.id).Outboxes() {
		if !box.PendingRepair.Causes.Has(outbox.Corrected) {
			t.Errorf("the sink %s has the pending repair %+v", outlet, box.PendingRepair)
		}
	}
}

func TestRowsRankAboveThoseOfAGenerationThatIsGone(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]func(r *replayed){
		"rolled back with the registry": func(r *replayed) { r.must(&catalog.TellLineages{At: catalog.GenerationOf(2, 1)}) },
		"deleted": func(r *replayed) {
			l := r.lineage
			l.Timeline = l.Timeline.Switched(10, r.v1.id)
			r.tell(l.Without(r.v2.id))
			r.switchTo(r.v1, crdt.MinTime)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newReplayed(t, file)
			r.switchTo(r.v2, 0)
			r.count(r.v1, "x", 5, 15)
			r.count(r.v2, "xx", 5, 15)
			r.start()
			r.awaitSent(r.v2, 10)
			r.must(&shard.DropGeneration{ID: r.v2.id})
			c(r)
			r.awaitSent(r.v1, 10)
			if got := r.old.taken(); len(got) != 1 || !strings.HasSuffix(got[0], `000000000001,"complete":true`) {
				t.Errorf("the sink gets %q", got)
			}
		})
	}
}

func TestHorizonsWaitForWhatASwitchMayNeedAndNoLonger(t *testing.T) {
	t.Parallel()
	r := newReplayed(t, file+"retention: 1h\n")
	r.count(r.v1, "x", 5, 50)
	r.count(r.v2, "y", 5, 90)
	if got := r.floor(r.v2); got != 50 {
		t.Errorf("the replay keeps its windows from %d, and the serving generation is at 50", got)
	}
	r.start()
	r.awaitSent(r.v1, 50)
	r.new.set(errGone)
	r.switchTo(r.v2, 0)
	r.count(r.v1, "x", 85, 90)
	if got := r.floor(r.v1); got != 0 {
		t.Errorf("the old generation keeps its windows from %d, and its rows after 0 are yet to be retracted", got)
	}
	r.new.set(nil)
	r.awaitSent(r.v2, 90)
	if got := r.floor(r.v1); got != 90 {
		t.Errorf("the old generation keeps its windows from %d after the correction, at 90", got)
	}
}

// An owner in the middle of a correction has no handover. The next one repairs the sink, and its epoch ranks the rows.
func TestACorrectionGoesOnUnderTheNextOwner(t *testing.T) {
	t.Parallel()
	v1, v2 := newSimVersion(t, 1, file), newSimVersion(t, 2, file)
	outlets := map[crdt.RegionID]byGeneration{"a": {v1.id: {}, v2.id: {fail: errGone}}, "b": {v1.id: {}, v2.id: {}}}
	p := &pair{t: t, j: v1.job, times: map[string][]int64{}}
	p.world = peertest.New(t, peertest.Options{Lead: func(ctx context.Context, r *peertest.Region) {
		New(Config{Replica: r.Replica, Sinks: outlets[r.Name], Others: r.Shard}).Run(ctx, nil)
	}}, "a", "b")
	a, b, l := p.world.Region("a"), p.world.Region("b"), lineageOf(v1, v2)
	box := func(r *peertest.Region) outbox.State {
		return r.Replica.State().Generation(v2.id).For(sinks.KafkaKind).Outbox
	}
	for _, r := range p.world.Regions {
		r.Must(&catalog.TellLineages{At: l.At, Lineages: []catalog.Lineage{l}})
		for _, v := range []*simVersion{v1, v2} {
			s := source(r.Name)
			r.Must(&shard.AddGeneration{ID: v.id, Name: v.name(), File: v.job.File, Meaning: v.job.Meaning()},
				&shard.AddSources{Generation: v.id, Origin: r.Name, Sources: []crdt.SourcePoint{{Source: s, Point: crdt.FirstPoint(s, 0)}}})
		}
	}
	p.now = 15
	for id, key := range map[crdt.GenerationID]string{v1.id: "x", v2.id: "y"} {
		p.id = id
		p.record(a, key, 5)
		p.record(b, "z", 5)
	}
	p.world.Await("the old rows are sent", func() bool { return len(outlets["a"][v1.id].taken()) == 2 })
	l.At, l.Timeline = catalog.GenerationOf(1, 9), l.Timeline.Switched(0, v2.id)
	a.Must(&catalog.TellLineages{At: l.At, Lineages: []catalog.Lineage{l}})
	p.claim(b)()
	b.Must(&catalog.TellLineages{At: l.At, Lineages: []catalog.Lineage{l}})
	p.world.Await("the successor has sent the correction", func() bool {
		o := box(b)
		return o.Full == 10 && o.Open == nil && !o.PassDue() && !o.Away
	})
	checkDistinct(t, outlets["b"][v2.id], `-.010 x "revision":0,"retracted":true`,
		`-.010 y "n":1,"revision":1,"complete":true`, `-.010 z "n":1,"revision":1,"complete":true`)
	epoch := uint64(b.Replica.State().Epoch())
	p.world.Await("the former owner has yielded", func() bool { _, ok := b.Shard.Yielded(v1.id, epoch); return ok })
	if _, ok := b.Shard.Yielded(v1.id, epoch+1); ok {
		t.Error("it has yielded to an epoch that it never heard of")
	}
}
