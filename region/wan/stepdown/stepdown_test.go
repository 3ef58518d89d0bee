package stepdown

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/timing"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/base/stall"
	"github.com/watershed-db/watershed/region/wan/autoflip"
)

// fault is what a region meets at a sink.
type fault int

const (
	refused fault = iota + 1
	hangs
	waits   // trials pass, and the writer makes no call
	slow    // the same, and trials take 3 s
	rejects // trials pass, and writes fail
	blocks  // trials pass, and writes hang
)

type faults map[string]fault // by region and sink, as in "a x"

// world is the regions a and b with one node each, one shard, and the targets x and y, and each region's kafka.
type world struct {
	mu      sync.Mutex
	faults  faults
	owner   crdt.RegionID
	flips   int
	applied uint64
	idle    bool // no rows are due
	looks   int
	done    map[string]int64
	leads   []keyspace.ShardID // the node that responds
	asked   func()             // nil, or called when a request for trials ends
}

// start runs both watches, and returns when a has owned the shard for a long time.
func start(t *testing.T) *world {
	w := &world{owner: "a", done: map[string]int64{}, leads: []keyspace.ShardID{0}}
	for self, other := range map[crdt.RegionID]crdt.RegionID{"a": "b", "b": "a"} {
		watch := New(Options{
			Try:   func(ctx context.Context, o Outlet) error { return w.try(ctx, self, o) },
			Ask:   func(ctx context.Context, list []Outlet) []Response { return w.ask(ctx, other, list) },
			Local: func(o Outlet) bool { return o.Name == "kafka" },
		})
		flips := autoflip.New(autoflip.Options{
			Regions: func() []autoflip.Region { return []autoflip.Region{{ID: other}} },
			Flip: func(_ context.Context, to crdt.RegionID, _ autoflip.Cause) error {
				w.flip(to)
				return nil
			},
			Logger: hclog.NewNullLogger(),
		})
		t.Cleanup(clock.Beside(t.Context(), watch.Run))
		t.Cleanup(clock.Beside(t.Context(), func(ctx context.Context) { watch.Follow(ctx, replica{w, self, flips}) }))
	}
	pass(t, time.Minute)
	return w
}

// pass lets virtual time pass.
func pass(t *testing.T, d time.Duration) {
	clock.Sleep(t.Context(), d)
	synctest.Wait()
}

func (w *world) with(do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do()
}

// replica is the shard in one region.
type replica struct {
	w     *world
	self  crdt.RegionID
	flips *autoflip.Shard
}

func (r replica) Applied() (index uint64) {
	r.w.with(func() { index = r.w.applied })
	return index
}

func (r replica) Look() (Shard, bool) {
	w, self := r.w, r.self
	w.mu.Lock()
	defer w.mu.Unlock()
	w.looks++
	if w.owner != self {
		return Shard{}, false
	}
	s := Shard{Epoch: uint64(w.flips), Outlets: map[Outlet]string{}, Flips: r.flips}
	for _, sink := range []string{"x", "y", "kafka"} {
		f := w.faults[string(self)+" "+sink]
		if f == 0 {
			w.done[sink]++
		}
		s.Outlets[Outlet{Name: sink}] = "job"
		due := stall.Observation{Part: stall.Part{Work: stall.Work{Kind: stall.Rows, Subject: sink}}, Done: w.done[sink]}
		due.Waiting = f == hangs || f == blocks
		if f == refused || f == rejects {
			due.FailedAt = time.Now()
		}
		s.Due = append(s.Due, due)
	}
	if w.idle {
		s.Due = nil
	}
	return s, true
}

func (w *world) flip(to crdt.RegionID) {
	w.with(func() {
		w.owner = to
		w.flips++
		w.applied++
	})
}

func (w *world) try(ctx context.Context, region crdt.RegionID, o Outlet) error {
	var f fault
	w.with(func() { f = w.faults[string(region)+" "+o.Name] })
	switch f {
	case refused:
		return errors.New("refused")
	case hangs:
		<-ctx.Done()
	case slow:
		clock.Sleep(ctx, 3*time.Second)
	}
	return ctx.Err()
}

func (w *world) ask(ctx context.Context, region crdt.RegionID, outlets []Outlet) []Response {
	r := Response{Region: region, Passed: map[Outlet]time.Duration{}}
	var trials sync.WaitGroup
	for _, o := range outlets {
		trials.Go(func() {
			began := time.Now()
			if Try(ctx, TrialWithin, func(ctx context.Context) error { return w.try(ctx, region, o) }) == nil {
				w.with(func() { r.Passed[o] = time.Since(began) })
			}
		})
	}
	trials.Wait()
	w.with(func() {
		r.Shards = slices.Clone(w.leads)
		if w.asked != nil {
			w.asked()
		}
	})
	return []Response{r}
}

func (w *world) set(f faults) { w.with(func() { w.faults = maps.Clone(f) }) }

func (w *world) want(t *testing.T, owner crdt.RegionID, flips int) {
	t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.owner != owner || w.flips != flips {
		t.Fatalf("%s owns the shard after %d flips, want %s after %d", w.owner, w.flips, owner, flips)
	}
}

func TestAShardMovesOnceToARegionThatCanWriteMore(t *testing.T) {
	for name, c := range map[string]struct {
		faults faults
		within time.Duration
	}{
		"refused":                  {faults{"a x": refused}, 2 * time.Second},
		"hangs":                    {faults{"a x": hangs}, 4 * time.Second},
		"both sinks hang":          {faults{"a x": hangs, "a y": hangs}, 4 * time.Second},
		"another is down for both": {faults{"a x": refused, "a y": refused, "b y": refused}, 2 * time.Second},
		"another is locked":        {faults{"a x": refused, "a y": blocks, "b y": blocks}, 2 * time.Second},
		"another rejects rows":     {faults{"a x": refused, "a y": rejects, "b y": rejects}, 2 * time.Second},
		"Kafka rejects writes":     {faults{"a kafka": rejects}, 4500 * time.Millisecond},
		"writes to Kafka hang":     {faults{"a kafka": blocks}, 4500 * time.Millisecond},
		"a wrong token":            {faults{"a x": rejects}, 4500 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := start(t)
				w.set(c.faults)
				pass(t, c.within)
				w.want(t, "b", 1)
				pass(t, time.Hour)
				w.want(t, "b", 1)
			})
		})
	}
}

func TestAHangThatEndsInAFailureCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t)
		w.set(faults{"a x": blocks})
		pass(t, 3*time.Second)
		w.set(faults{"a x": rejects})
		pass(t, time.Second)
		w.want(t, "a", 0)
		pass(t, time.Second)
		w.want(t, "b", 1)
	})
}

func TestAnIdleShardIsSkippedUntilItAppliesACommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t)
		w.with(func() { w.idle = true })
		pass(t, lookEvery)
		w.with(func() { w.looks = 0 })
		w.set(faults{"a x": refused})
		pass(t, time.Hour)
		w.with(func() {
			if w.looks > 0 {
				t.Errorf("%d looks at an idle shard", w.looks)
			}
			w.idle = false
			w.applied++
		})
		pass(t, 2*time.Second)
		w.want(t, "b", 1)
	})
}

func TestAShardStaysIfNoRegionCanWriteMore(t *testing.T) {
	for name, f := range map[string]faults{
		"the target is down":        {"a x": refused, "b x": refused},
		"the target hangs":          {"a x": hangs, "b x": hangs},
		"the target is locked":      {"a x": blocks, "b x": blocks},
		"the writer is busy":        {"a kafka": waits},
		"the other Kafka is down":   {"a kafka": rejects, "b kafka": refused},
		"the target is slow":        {"a x": slow, "b x": slow},
		"each reaches one sink":     {"a x": refused, "b y": hangs},
		"only the other is cut off": {"b x": refused},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := start(t)
				w.set(f)
				pass(t, time.Hour)
				w.want(t, "a", 0)
			})
		})
	}
}

func TestATargetThatReturnsDuringATrialMovesNoShard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t)
		w.set(faults{"a x": refused})
		w.with(func() { w.asked = func() { w.faults = faults{"a x": waits} } }) // the writer has yet to try again
		pass(t, time.Minute)
		w.want(t, "a", 0)
	})
}

func TestEachRegionTriesATargetThatRejectsRowsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t)
		w.set(faults{"a x": rejects, "b x": rejects})
		pass(t, 10*time.Minute)
		w.want(t, "a", 2)
		w.set(faults{"a x": refused}) // the hold-down delays no other cause
		pass(t, 3*time.Second)
		w.want(t, "b", 3)
	})
}

func TestAFaultAfterARecoveryIsNotHeldDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t)
		for i := range 3 {
			w.set(faults{"a x": rejects})
			pass(t, 5*time.Second)
			w.want(t, "b", 2*i+1)
			w.set(nil)
			w.flip("a")
			pass(t, time.Minute)
		}
	})
}

func TestAWriterHasTimeToRecoverFromAnOutageOfAllBrokers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t)
		w.set(faults{"a kafka": refused, "b kafka": refused})
		pass(t, time.Minute)
		w.set(faults{"a kafka": blocks})
		pass(t, 5*time.Second)
		w.want(t, "a", 0)
		pass(t, 5*time.Second)
		w.want(t, "b", 1)
	})
}

func TestOneFailureOrAPauseOfTheProcessIsNoLastingTrouble(t *testing.T) {
	began := time.Unix(1000, 0)
	for gap, due := range map[time.Duration]stall.Observation{lookEvery: {FailedAt: began}, time.Minute: {Waiting: true}} {
		var w writes
		for i := range time.Duration(20) {
			if w = w.next(began.Add(i*gap), due, true); w.failing(time.Time{}) {
				t.Fatalf("%+v is failing after %v", due, i*gap)
			}
		}
	}
}

func TestOnlyTheShardsOwnLeaderSpeaksForARegion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t)
		w.with(func() { w.leads = []keyspace.ShardID{1} })
		w.set(faults{"a x": refused})
		pass(t, time.Minute)
		w.want(t, "a", 0)
	})
}

func TestANewOwnerKeepsAShardLongerAfterEachHandover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t)
		w.set(faults{"b x": refused})
		const keepFor = timing.MinOwnership
		for i, keeps := range []time.Duration{keepFor, keepFor, 2 * keepFor, 4 * keepFor} {
			w.flip("b")
			pass(t, keeps-time.Millisecond)
			w.want(t, "b", 2*i+1)
			pass(t, roundPause+3*lookEvery)
			w.want(t, "a", 2*i+2)
		}
	})
}

func TestWritesGetLessTimeIfReadsOfTheSameKafkaHaveStalled(t *testing.T) {
	o := Outlet{Name: "kafka"}
	for _, unread := range [][]crdt.GenerationID{nil, {o.Generation}} {
		s := Shard{Outlets: map[Outlet]string{o: "counts"}, Unread: unread, Due: make([]stall.Observation, 1)}
		s.Due[0].Kind, s.Due[0].Subject, s.Due[0].Waiting = stall.Rows, o.Name, true
		var w watched
		for look := range 4 {
			w = w.next(s, time.Unix(1, 0).Add(time.Duration(look)*lookEvery), func(Outlet) bool { return true })
		}
		if failing := w.progress[o].writes.failing(time.Time{}); failing != (unread != nil) {
			t.Errorf("with %d jobs that can't read, failing is %v", len(unread), failing)
		}
	}
}
