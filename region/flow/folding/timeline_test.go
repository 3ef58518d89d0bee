package folding

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/operator"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// pair is a rig whose job has two generations that share its sink.
type pair struct {
	*rig
	of      [2]generation
	lineage catalog.Lineage

	committing sync.Mutex
	order      []rows.Row // as the sink has taken them
}

type generation struct {
	id        crdt.GenerationID
	operators map[crdt.RegionID]*operator.Operator
	sink      sink // its rows and its cursor
	down      atomic.Bool
	why       atomic.Value
}

func newPair(t *testing.T) *pair {
	p := &pair{rig: newRig(t)}
	old, next := &p.of[0], &p.of[1]
	old.id, old.operators, next.id, next.operators = p.id, p.operators, catalog.GenerationOf(1, 2), maps.Clone(p.operators)
	p.lineage = catalog.PlainLineage(p.job.Name, old.id)
	p.lineage.At = next.id
	p.lineage.Generations = append(p.lineage.Generations, catalog.Generation{ID: next.id, Number: 2, Name: "chains-v2", Rate: catalog.Unlimited, Start: crdt.MinTime})
	p.lineage.Sinks = []catalog.Sink{{Outlet: sinks.KafkaKind, Began: old.id, Writers: []uint32{1, 2}}}
	p.tell()
	p.must(&shard.AddGeneration{ID: next.id, Name: "chains-v2", File: p.job.File, Meaning: p.job.Meaning(), Pinned: job.PinsOf(p.job)})
	for region, o := range old.operators {
		first := crdt.FirstPoint(o.Source(), 0)
		p.must(&shard.AddSources{Generation: next.id, Origin: region, Sources: []crdt.SourcePoint{{Source: o.Source(), Point: first}}})
		var err error
		next.operators[region], err = operator.New(p.job.First(), o.Source(), decode.Layout{}, first)
		p.check(err)
	}
	for i := range p.of {
		p.of[i].sink.rig = p.rig
		p.of[i].why.Store("")
	}
	return p
}

func (p *pair) tell() {
	p.lineage.At[15]++
	p.must(&catalog.TellLineages{At: p.lineage.At, Lineages: []catalog.Lineage{p.lineage}})
}

// as makes the rig's methods mean one generation.
func (p *pair) as(i int) *rig {
	p.id, p.operators = p.of[i].id, p.of[i].operators
	return p.rig
}

// second has a generation read the events of one second.
func (p *pair) second(i, second int) {
	p.as(i).bring("a", some(1000*second, 40, 7, 0)...)
	p.pass(1000*second + 999)
}

func (p *pair) hold(to int) {
	p.lineage.Hold = &catalog.Hold{To: p.of[to].id, After: catalog.NextWindow}
	p.tell()
}

func (p *pair) decide(to int, after int64) {
	p.lineage.Hold, p.lineage.Timeline = nil, p.lineage.Timeline.Switched(after, p.of[to].id)
	p.tell()
}

// times returns what a switch asks of a generation.
func (r *rig) times(upTo int64) (reached int64, sent bool) {
	snap, err := r.Snapshot()
	r.check(err)
	defer snap.Close()
	_, reached, err = snap.FoldTimes(snap.Generation(r.id))
	r.check(err)
	sent, err = snap.FoldSent(snap.Generation(r.id), upTo)
	r.check(err)
	return reached, sent
}

func (p *pair) switchTo(to int) {
	p.hold(to)
	old, _ := p.as(0).times(0)
	next, _ := p.as(1).times(0)
	p.decide(to, max(old, next))
}

func (p *pair) generation(id crdt.GenerationID) *generation { return &p.of[id[15]-1] }

func (p *pair) Open(ctx context.Context, spec emit.Spec) (emit.Outlet, error) {
	g := p.generation(spec.Generation)
	if g.down.Load() {
		return nil, errFault
	}
	o, err := g.sink.Open(ctx, spec)
	return &ordering{o.(*outlet), p}, err
}

// ordering is an outlet that notes when its rows were committed.
type ordering struct {
	*outlet
	p *pair
}

func (o *ordering) Commit(ctx context.Context, cursor string) error {
	o.p.committing.Lock()
	defer o.p.committing.Unlock()
	before := len(o.taken())
	err := o.outlet.Commit(ctx, cursor)
	o.p.order = append(o.p.order, o.taken()[before:]...)
	return err
}

func (p *pair) lead(within time.Duration) (*Folding, func()) {
	return p.rig.lead(&sink{}, func(f *Folding) {
		f.c.Sinks, f.handoverWithin = p, within
		f.c.Tell = func(id crdt.GenerationID, why string) { p.generation(id).why.Store(why) }
	})
}

// awaitWait waits until a generation gives a reason to wait, and fails if it sends a row instead.
func (p *pair) awaitWait(i int, why string) {
	p.t.Helper()
	g := &p.of[i]
	p.await(why, func() bool { return strings.Contains(g.why.Load().(string), why) || len(g.sink.taken()) > 0 })
	if len(g.sink.taken()) > 0 {
		p.t.Fatalf("generation %d sends while %s", i+1, why)
	}
}

// expect waits until both generations have finished a number of seconds. The sink must have the rows of a job that was never switched, each
// once, and each from the generation that serves its time.
func (p *pair) expect(seconds int) {
	p.t.Helper()
	end := 1000*seconds - 1
	for i := range p.of {
		p.await("all rows to be sent", func() bool { _, sent := p.as(i).times(int64(end - 1)); return sent })
	}
	alone, whole := newRig(p.t), &sink{}
	for second := range seconds {
		alone.bring("a", some(1000*second, 40, 7, 0)...)
		alone.pass(1000*second + 999)
	}
	alone.lead(whole)
	alone.expect(end, whole)
	var got, want []string
	name := func(row rows.Row, by crdt.GenerationID) string {
		return fmt.Sprintf("%s %d %s by v%d", row.KeyValues[0].Text(), row.End, row.Values[1].Text(), by[15])
	}
	for _, row := range whole.taken() {
		want = append(want, name(row, p.lineage.Timeline.At(row.End)))
	}
	for i := range p.of {
		for _, row := range p.of[i].sink.taken() {
			got = append(got, name(row, p.of[i].id))
		}
	}
	slices.Sort(got)
	if slices.Sort(want); !slices.Equal(got, want) {
		p.t.Fatalf("%d rows, want %d:\n%.2000s\n%.2000s", len(got), len(want), fmt.Sprint(got), fmt.Sprint(want))
	}
}

func (p *pair) wantEachKeyInOrder() {
	p.t.Helper()
	p.committing.Lock()
	defer p.committing.Unlock()
	last := map[string]int64{}
	for _, row := range p.order {
		key := row.KeyValues[0].Text()
		if row.End < last[key] {
			p.t.Fatalf("key %s has a row of time %d after one of %d", key, row.End, last[key])
		}
		last[key] = row.End
	}
}

// The replay is first behind and then ahead. Entries and commits fail, leaders change, and the shard changes hands.
func TestASwitchedFoldSendsEachRowOnceFromTheGenerationOfItsTime(t *testing.T) {
	t.Parallel()
	p, rng := newPair(t), rand.New(rand.NewPCG(3, 4))
	p.fails = func() bool { return rng.IntN(15) == 0 }
	f, stop := p.lead(time.Hour)
	read := [2]int{}
	for round, upTo := range [][2]int{{2, 0}, {3, 2}, {4, 5}, {6, 6}, {8, 7}, {9, 9}, {10, 10}} {
		for i := range read {
			for ; read[i] < upTo[i]; read[i]++ {
				p.second(i, read[i])
			}
		}
		switch p.as(0).folded(1000*upTo[0] - 1); round {
		case 2:
			p.switchTo(1)
		case 3: // a flip
			release, _ := f.Hold(t.Context()) // with faults the record may fail, and then the cursors count
			release()
		case 4:
			p.await("the old fold's rows before the switch", func() bool { _, sent := p.as(0).times(4999); return sent })
			p.switchTo(0)
		}
		if stop(); round%2 == 1 {
			p.takeOver()
		}
		f, stop = p.lead(time.Hour)
	}
	p.expect(10)
	p.wantEachKeyInOrder()
	if got := p.lineage.Timeline; len(got) != 3 || got[1].After != 4999 || got[2].After != 7999 {
		t.Errorf("the timeline is %v", got)
	}
}

// The shard stands for a new owner that has its predecessor's steps, and has yet to hear how the hold has ended.
func TestAHeldFoldSendsNothingToASharedSink(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	for i := range 4 {
		p.second(i%2, i/2)
	}
	p.hold(1)
	p.lead(time.Hour)
	p.awaitWait(0, "until that switch is completed or canceled")
	p.awaitWait(1, "until that switch is completed or canceled")
	p.decide(1, 1000)
	p.expect(2)
}

func TestTheNewFoldWaitsForTheLastRowsOfTheOldOneButNotForEver(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	p.of[0].down.Store(true)
	p.decide(1, 1000)
	for i := range 4 {
		p.second(i%2, i/2)
	}
	_, stop := p.lead(time.Hour)
	p.awaitWait(1, "chains, has yet to write its last rows")
	if _, sent := p.as(0).times(1000); sent {
		t.Error("the old fold counts as finished")
	}
	stop()
	p.lead(time.Millisecond)
	p.await("the new fold to go on", func() bool { return len(p.of[1].sink.taken()) > 0 })
	p.of[0].down.Store(false)
	p.expect(2)
}

func TestASwitchLiesAboveWhatAnEarlierOwnerHasFolded(t *testing.T) {
	t.Parallel()
	owner, heir := newRig(t), newRig(t)
	owner.bring("a", some(0, 10, 3, 0)...)
	owner.pass(2000)
	_, stop := owner.lead(&sink{})
	owner.folded(2000)
	stop()
	for _, entry := range owner.entries {
		_, err := heir.Write(t.Context(), entry, false)
		heir.check(err)
	}
	if reached, _ := heir.times(0); reached != 2000 {
		t.Errorf("the heir, which has no event yet, reports %d", reached)
	}
}

// Otherwise dashboards and alerts lose the job at its first switch.
func TestBothGenerationsCountUnderTheJobsName(t *testing.T) {
	p, shown := newPair(t), prometheus.NewRegistry()
	p.switchTo(1)
	p.rig.lead(&sink{}, func(f *Folding) { f.c.Sinks, f.c.Metrics = p, NewMetrics(shown) })
	p.second(0, 0)
	p.second(1, 0)
	p.await("the new generation's rows", func() bool { return len(p.of[1].sink.taken()) > 0 })
	families, err := shown.Gather()
	p.check(err)
	names := map[string]bool{}
	for _, family := range families {
		for _, m := range family.GetMetric() {
			names[m.GetLabel()[0].GetValue()] = true
		}
	}
	if !maps.Equal(names, map[string]bool{"chains": true}) {
		t.Errorf("the metrics name %v", names)
	}
}
