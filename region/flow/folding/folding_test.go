package folding

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"

	"go.uber.org/goleak"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/internal/budget/budgettest"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/fold"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
	"github.com/watershed-db/watershed/region/shard/seals"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// some returns n events from a time on, 10 ms apart.
func some(from, n, keys, pad int) (events []event) {
	for i := range n {
		events = append(events, event{fmt.Sprint("k", (from+7*i)%keys), from + 10*i, pad})
	}
	return events
}

// Entries and commits fail before and after they stand, and leaders change, while steps are written in many entries.
func TestEveryRowIsSentOnceThroughFaults(t *testing.T) {
	long.Test(t, "it plays many histories")
	t.Parallel()
	r, s := newRig(t), &sink{}
	rng, faults := rand.New(rand.NewPCG(1, 2)), 0
	r.fails = func() bool {
		fails := rng.IntN(12) == 0
		if fails {
			faults++
		}
		return fails
	}
	_, stop := r.lead(s)
	const rounds = 16
	for i := range rounds {
		r.bring("a", some(1000*i, 30, 11, 40_000*(i%2))...)
		r.bring("b", some(1000*i+5, 90, 17, 0)...)
		r.pass(1000*i + 999)
		if r.folded(1000*i + 999); i%3 == 1 {
			stop()
			_, stop = r.lead(s)
		}
	}
	r.pass(100_000)
	r.expect(100_000, s)
	stop()
	if h, _ := r.head(); faults < 10 || h.Events != rounds*122 || h.Keys != 18 {
		t.Errorf("after %d faults: %d events, %d keys", faults, h.Events, h.Keys)
	}
}

// Each entry of a step may be the last one of its leader.
func TestAStepGoesOnAfterEachOfItsEntries(t *testing.T) {
	t.Parallel()
	r, s := newRig(t), &sink{}
	r.bring("a", some(0, 60, 12, 40_000)...)
	r.pass(5000)
	leaders := 0
	for h, _ := r.head(); h.Done.End < 5000; h, _ = r.head() {
		// A leader that got no further than the one before makes one more entry: rows that went ahead of their keys are written again.
		leaders++
		before := len(r.entries)
		limit := before + leaders
		r.fails = func() bool { return len(r.entries) >= limit }
		_, stop := r.lead(s)
		r.await("entries", func() bool {
			h, _ := r.head()
			r.mu.Lock()
			defer r.mu.Unlock()
			return len(r.entries) >= limit || h.Done.End == 5000
		})
		stop()
	}
	r.fails = nil
	r.lead(s)
	if r.expect(5000, s); leaders < 4 {
		t.Errorf("%d leaders were enough", leaders)
	}
}

func TestATakeoverTakesBackNothingThatWasSent(t *testing.T) {
	t.Parallel()
	r, s := newRig(t), &sink{}
	_, stop := r.lead(s)
	r.bring("a", some(0, 20, 3, 0)...)
	r.pass(1000)
	r.expect(1000, s)
	r.alone.Store(true)
	r.bring("a", some(1000, 20, 3, 0)...)
	r.pass(2000)
	r.folded(2000)
	asked := r.asked.Load()
	r.await("the sender to look twice", func() bool { return r.asked.Load() >= asked+2 })
	stop()
	r.takeOver()
	r.alone.Store(false)
	if h, _ := r.head(); h.Done.End != 1000 {
		t.Fatalf("the new owner has folded up to %d", h.Done.End)
	}
	r.lead(s)
	r.expect(2000, s)
	snap, err := r.Snapshot()
	r.check(err)
	defer snap.Close()
	log, err := snap.Owned()
	r.check(err)
	if sizes, err := log.Sizes(0); err != nil || sizes.Ledger > 0 {
		t.Errorf("the ledger has %d entries: %v", sizes.Ledger, err)
	}
}

func TestAFlipSendsNothingTwiceAndAsksNothingTwice(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	var sinks []*sink
	for i := range 4 {
		s := &sink{} // of another region: it has no cursor
		sinks = append(sinks, s)
		f, stop := r.lead(s)
		r.bring("a", some(1000*i, 20, 3, 0)...)
		r.pass(1000*i + 999)
		r.await("rows", func() bool { return len(s.taken()) > 0 })
		r.folded(1000*i + 999)
		release, err := f.Hold(context.Background())
		r.check(err)
		stop()
		release()
		r.takeOver()
	}
	sinks = append(sinks, &sink{})
	r.lead(sinks[4])
	r.expect(3999, sinks...)
	if n := r.function.events.Load(); n != 4*22-2 {
		t.Errorf("the function was called for %d events", n)
	}
}

// successor returns an owner that lacks the events which the one before has folded, and has left that region out.
func successor(t *testing.T) (next *rig, s *sink, lost []event) {
	first, next, s := newRig(t), newRig(t), &sink{}
	lost = append(some(0, 10, 2, 0), event{"k0", 3000, 0}, event{"k1", 3500, 0})
	first.bring("a", event{"k0", 1000, 0})
	first.bring("b", lost...)
	_, stop := first.lead(&sink{})
	first.folded(1000)
	stop()
	for _, entry := range first.entries {
		if op, _ := ownedtable.DecodeOp(entry); string(op.Key) == "h" { // and not what was sent
			_, err := next.Write(context.Background(), entry, true)
			next.check(err)
		}
	}
	next.bring("a", event{"k0", 1000, 0}, event{"k1", 5000, 0})
	next.must(&shard.Reach{Unreachable: []crdt.RegionID{"b"}, Excluded: []shard.Exclusion{{Generation: next.id, Regions: []crdt.RegionID{"b"}}}})
	return next, s, lost
}

func TestAnOwnerWaitsForWhatItsPredecessorHasFolded(t *testing.T) {
	t.Parallel()
	next, s, lost := successor(t)
	next.lead(s)
	next.await("the owner to wait, or to go on", func() bool {
		h, _ := next.head()
		return strings.Contains(next.why.Load().(string), "b/events/0 only up to offset 0, and the previous region had processed it up to 12") || h.Done.End > 1000
	})
	next.bring("b", lost...)
	next.expect(5000, s)
}

// seal tells the shard that the log of region b counts up to a point.
func (r *rig) seal(at crdt.Point) {
	source := r.operators["b"].Source()
	r.must(&seals.Tell{At: catalog.GenerationOf(1, 9), Seals: []catalog.Seal{{Log: source, First: catalog.Undecided,
		Ends: []catalog.SealedAt{{Generation: r.id, SourcePoint: crdt.SourcePoint{Source: source, Point: at}}}}}})
}

// The log of the lost owner is sealed before what it had folded: the rest never comes.
func TestAnOwnerDoesNotWaitBeyondASeal(t *testing.T) {
	t.Parallel()
	next, s, _ := successor(t)
	next.seal(next.operators["b"].Point())
	next.lead(s)
	next.await("the owner to wait, or to go on", func() bool { h, _ := next.head(); return next.why.Load() != "" || h.Done.End == 5000 })
	if why := next.why.Load(); why != "" {
		t.Errorf("it says %q", why)
	}
}

// The log's next incarnation lets time go on before the shard has the end of the sealed one.
func TestTheRestOfASealedLogIsNotLate(t *testing.T) {
	t.Parallel()
	r, other, s := newRig(t), newRig(t), &sink{}
	rest := some(0, 50, 3, 0)
	other.bring("b", rest...)
	r.seal(other.operators["b"].Point())
	after := crdt.Source{Region: "b", Topic: "events", Incarnation: 1}
	first := crdt.FirstPoint(after, 0)
	first.Watermark = 1000
	r.must(&shard.AddSources{Generation: r.id, Origin: "b", Sources: []crdt.SourcePoint{{Source: after, Point: first}}})
	r.bring("a", event{"k0", 1000, 0})
	r.lead(s)
	r.await("the owner to wait, or to go on", func() bool { h, _ := r.head(); return r.why.Load() != "" || h.Done.End == 1000 })
	r.bring("b", rest...)
	r.expect(1000, s)
}

// Where time goes on without a lost region, its successor must have what it has folded.
func TestAStepWaitsForOtherRegionsToHoldItsEvents(t *testing.T) {
	t.Parallel()
	r, s := newRig(t), &sink{}
	r.bring("a", some(0, 20, 3, 0)...)
	r.pass(1000)
	var asked atomic.Int64
	r.lead(s, func(f *Folding) {
		f.c.Told = func(crdt.GenerationID) map[crdt.RegionID]crdt.Frontier {
			if asked.Add(1) > 3 {
				return map[crdt.RegionID]crdt.Frontier{"b": r.State().Generation(r.id).Points()}
			}
			if r.function.events.Load() > 0 {
				t.Error("events are folded that the other region lacks")
			}
			return map[crdt.RegionID]crdt.Frontier{"b": nil}
		}
	})
	if r.expect(1000, s); asked.Load() == 0 {
		t.Error("nobody asked what the other region holds")
	}
}

// A region that time did not wait for comes back, and nothing else happens.
func TestLateEventsAreFoldedWhileTimeStands(t *testing.T) {
	t.Parallel()
	r, s := newRig(t), &sink{}
	r.must(&shard.Reach{Unreachable: []crdt.RegionID{"b"}, Excluded: []shard.Exclusion{{Generation: r.id, Regions: []crdt.RegionID{"b"}}}})
	r.bring("a", event{"k0", 1000, 0}, event{"k0", 5000, 0})
	_, stop := r.lead(s)
	r.folded(5000)
	r.must(&shard.Reach{})
	for i := range 3 {
		r.bring("b", some(100*i, 6, 2, 0)...)
		r.await("late events to be folded", func() bool { h, _ := r.head(); return h.Events == uint64(1+6*(i+1)) })
		if i == 1 {
			stop()
			r.lead(s)
		}
	}
	r.pass(6000)
	r.folded(6000)
	r.await("all rows to be sent", func() bool { _, unsent := r.head(); return unsent == 0 })
	names, events := map[string]bool{}, 0
	for _, row := range s.taken() {
		name := fmt.Sprint(row.KeyValues[0].Text(), " ", row.End, row.Values[0].Int())
		if names[name] {
			t.Errorf("two rows are called %s", name)
		}
		names[name], events = true, events+strings.Count(row.Values[1].Text(), "event")
	}
	if h, _ := r.head(); events != 20 || h.Numbered != 0 {
		t.Errorf("%d events have rows, and the next number is %d", events, h.Numbered)
	}
}

// pulse is a fold that gives a row each second after an event.
type pulse struct{}

func (pulse) CallFold(_ context.Context, _ *plan.Plan, parts []fold.Part) ([]fold.Reply, error) {
	p := parts[0]
	if p.Timers == nil && p.Events[0].Place == 0 { // they only begin time
		return []fold.Reply{{Taken: len(p.Events)}}, nil
	}
	r := fold.Reply{Taken: len(p.Events), Timers: []fold.Timer{{Name: "t"}}}
	at := &r.Timers[0].At
	if *at = p.First().End - 1; len(p.Events) > 0 {
		*at = p.Events[len(p.Events)-1].Place + 1
	}
	for ; *at < p.End && len(r.Rows) < 100; *at += 1000 {
		r.Rows = append(r.Rows, fold.Row{Time: *at, Values: crdt.AppendValues(nil, crdt.Text(""), crdt.Int(0), crdt.Int(0), crdt.Text(""))})
	}
	return []fold.Reply{r}, nil
}

// Steps grow long over a stretch without events. The one that reaches the next event has more rows than a step may have.
func TestAStepWithTooManyRowsIsMadeShorter(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	const next, end = 100_000_000, 101_000_000
	r.pass(0)
	r.bring("a", event{"k", next, 0})
	r.pass(end)
	r.lead(&sink{}, func(f *Folding) { f.c.Functions, f.maxRows = pulse{}, 20_000 })
	r.await("the fold to be through, or to give up", func() bool {
		h, _ := r.head()
		why := r.why.Load().(string)
		return h.Done.End == end || strings.Contains(why, "too many rows") && !strings.Contains(why, errTransient.Error())
	})
	if h, _ := r.head(); h.Written.Rows != (end-next)/1000 {
		t.Errorf("%d rows: %s", h.Written.Rows, r.why.Load())
	}
}

func TestAnEntryOfAnEarlierHeadChangesNothing(t *testing.T) {
	t.Parallel()
	r, s := newRig(t), &sink{}
	_, stop := r.lead(s)
	for _, end := range []int{1000, 2000} {
		r.bring("a", some(end-1000, 20, 3, 0)...)
		r.pass(end)
		r.folded(end)
	}
	stop()
	_, err := r.Write(context.Background(), r.entries[0], true)
	r.check(err)
	if h, _ := r.head(); h.Done.End != 2000 {
		t.Errorf("the fold is back at %d", h.Done.End)
	}
}

func TestARegionThatLostTheShardEndsItsTransaction(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	left := &outlet{}
	s := &sink{writer: left}
	r.must(&ownedlog.Change{Revision: r.State().Ownership().Revision, Command: election.Command{Kind: election.Promise, Epoch: election.EpochOf(2, 2)}})
	r.pass(1000)
	r.pass(2000)
	_, stop := r.lead(s)
	r.await("the outlet to be taken from the lost leader", func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return s.writer != left
	})
	if stop(); r.function.events.Load() > 0 {
		t.Error("a region folds that does not own the shard")
	}
}

func TestAnEventWithoutAnAnswerHoldsTheFoldAndIsNamed(t *testing.T) {
	t.Parallel()
	r, s := newRig(t), &sink{}
	r.function.broken.Store(true)
	r.bring("a", append(some(0, 20, 3, 0), event{"k1", 500, 1})...)
	r.pass(1000)
	r.lead(s)
	r.await("the event to be named", func() bool { return strings.Contains(r.why.Load().(string), "the event at a/events/0 offset 20") })
	r.function.broken.Store(false)
	if r.expect(1000, s); r.why.Load() != "" {
		t.Errorf("the fold still says %q", r.why.Load())
	}
}

func TestTheHorizonWaitsForTheFold(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	floor := func() int64 {
		snap, err := r.Snapshot()
		r.check(err)
		defer snap.Close()
		floor, err := snap.Floor(snap.Generation(r.id))
		r.check(err)
		return floor
	}
	r.pass(10_000)
	_, stop := r.lead(&sink{})
	r.folded(10_000)
	r.alone.Store(true)
	r.pass(50_000)
	r.folded(50_000)
	if stop(); floor() != 9000 {
		t.Errorf("with a step up to 10 s confirmed, and a retention of 1 s, the floor is %d", floor())
	}
}

func TestADeletedJobLeavesNothing(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	f, stop := r.lead(&sink{})
	r.bring("a", some(0, 3000, 1501, 0)...)
	r.pass(40_000)
	r.folded(40_000)
	stop()
	r.must(&shard.DropGeneration{ID: r.id})
	if more, _, err := f.sweep(context.Background()); more || err != nil {
		t.Fatalf("a fold is removed that the catalog has not ended: %v", err)
	}
	r.gone.Store(true)
	for more := true; more; {
		var err error
		more, _, err = f.sweep(context.Background())
		r.check(err)
	}
	snap, err := r.Snapshot()
	r.check(err)
	defer snap.Close()
	log, err := snap.Owned()
	r.check(err)
	if head, err := log.HeadAt(log.Held()); err != nil || head.Rows > 0 {
		t.Errorf("%d rows are left: %v", head.Rows, err)
	}
}

// More keys than a step may hold have events of one time.
func TestAStepIsPartedByKeys(t *testing.T) {
	long.Test(t, "it needs much data")
	t.Parallel()
	r, s := newRig(t), &sink{}
	for i := range 12 {
		var events []event
		for k := range 100 {
			events = append(events, event{fmt.Sprint(k, "-", i, strings.Repeat("k", 16_000)), 5, 0})
		}
		r.bring("a", events...)
	}
	r.pass(1000)
	r.lead(s)
	r.expect(1000, s)
}

// A region on old disks folds events again whose rows the sink has. It sends them only under a higher epoch, and leaves none out
// although it has written another chunk at the entry that the sink's cursor names.
func TestForgottenRowsComeUnderAHigherEpoch(t *testing.T) {
	t.Parallel()
	r, s := newRig(t), &sink{}
	r.bring("a", some(0, 5, 3, 0)...)
	r.pass(999)
	_, stop := r.lead(s)
	r.expect(999, s)
	stop()

	old, again := newRig(t), &sink{cursors: s.cursors}
	old.bring("a", some(0, 20, 3, 0)...)
	old.pass(999)
	old.lead(again)
	old.folded(999)
	old.await("a higher epoch to be asked for", func() bool { return old.above.Load() > 0 || len(again.taken()) > 0 })
	if n, epoch := len(again.taken()), old.State().Epoch(); n > 0 || old.above.Load() != uint64(epoch) {
		t.Fatalf("%d rows are sent under epoch %v, and it asks for one above %d", n, epoch, old.above.Load())
	}
	old.takeOver()
	old.expect(999, again)
}

func TestEventsAndRowsCountAsMemoryUntilTheyAreSent(t *testing.T) {
	t.Parallel()
	r, s, memory := newRig(t), &sink{}, new(budgettest.Memory)
	_, stop := r.lead(s, func(f *Folding) { f.c.Memory = memory })
	r.bring("a", some(0, 10, 3, 40_000)...)
	r.pass(100_000)
	r.expect(100_000, s)
	stop()
	if memory.Peak() < 10*40_000 || memory.Used() != 0 {
		t.Errorf("%d bytes were charged, and %d are left", memory.Peak(), memory.Used())
	}
}

func TestTheSizeOfAJobIncludesTheStateOfItsFold(t *testing.T) {
	t.Parallel()
	const keys, pad = 50, 20_000
	r, s := newRig(t), &sink{}
	size := func(checkpoint string) uint64 {
		_, _, err := r.store.Checkpoint(checkpoint) // so that all is in files
		r.check(err)
		sizes, err := r.StageBytes(r.State().Generation(r.id))
		r.check(err)
		return sizes[0]
	}
	r.bring("a", some(0, keys, keys, pad)...)
	r.pass(2000)
	before := size("before")
	r.lead(s)
	r.expect(2000, s)
	if after := size("after"); after < before+keys*pad/2 {
		t.Errorf("%d bytes before the fold had any state, and %d with %d bytes of it", before, after, keys*pad)
	}
}
