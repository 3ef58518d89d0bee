package emission

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/beat"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

const runningSum = summing + `, window: {global: true, every: change}`

// passCost is what a sink adds to the commits of its input.
type passCost struct {
	entries      int // in the Raft log
	commits      int // each takes an fsync on every replica, and a message to and from each follower
	transactions int
}

// steadyBench is a deliveryBench with a clock of its own, which counts what its runner proposes.
type steadyBench struct {
	*deliveryBench
	now       time.Time
	cost      passCost
	meanwhile func() // what happens while a deferred command waits
}

func newSteadyBench(t *testing.T, body string) *steadyBench {
	return &steadyBench{deliveryBench: newDeliveryBench(t, body, upsertSink), now: time.Now(), meanwhile: func() {}}
}

func (b *steadyBench) Propose(ctx context.Context, c shard.Command) (shard.Result, error) {
	b.cost.entries++
	b.cost.commits++
	return b.machine.Propose(ctx, c)
}

func (b *steadyBench) ProposeDeferred(ctx context.Context, c shard.Command, _ *shard.OutletView, _ time.Duration) (shard.Result, error) {
	b.cost.entries++
	b.meanwhile()
	return b.machine.Propose(ctx, c)
}

// act lets the runner take one step, and returns which.
func (b *steadyBench) act() verb {
	st, g, r := b.State(), b.generation(), b.runner
	r.e.c.Replica, r.e.now = b, func() time.Time { return b.now }
	a, before := r.observe(st, g).decide(), b.cursor
	if err := r.step(b.t.Context(), st, g, a); err != nil && !errors.Is(err, errGone) {
		b.t.Fatal(err)
	}
	if b.cursor != before {
		b.cost.transactions++
	}
	return a.verb
}

// stream writes some records with a pause before each. It returns when the sink has the last one.
func (b *steadyBench) stream(records int, pause time.Duration) {
	b.meanwhile = func() {
		b.now = b.now.Add(pause)
		b.put("a", 100, 0, 7, 1)
	}
	for goal, steps := len(b.committed)+records, 0; len(b.committed) < goal; steps++ {
		if steps > 20*records {
			b.t.Fatalf("the sink has %d of %d rows: %+v", len(b.committed), goal, b.generation().Outbox)
		}
		if b.act() == wait {
			b.meanwhile()
		}
	}
}

func TestASteadySinkTakesNoCommitOfItsOwn(t *testing.T) {
	const passes = 10
	for name, c := range map[string]struct {
		pause time.Duration
		want  passCost
	}{
		"steady":       {40 * time.Millisecond, passCost{passes, 0, passes}},
		"rare records": {2 * beat.SteadyWithin, passCost{2 * passes, 2 * passes, passes}},
	} {
		b := newSteadyBench(t, runningSum)
		b.stream(3, c.pause)
		b.cost = passCost{}
		b.stream(passes, c.pause)
		if b.cost != c.want {
			t.Errorf("%s: %d passes cost %+v, want %+v", name, passes, b.cost, c.want)
		}
		b.checkUpserts(0)
	}
}

func TestAnEagerSinkOpensNoBatchWithoutChangesOrBeforeARepair(t *testing.T) {
	for name, meanwhile := range map[string]func(*steadyBench){
		"no changes": func(*steadyBench) {},
		"a repair": func(b *steadyBench) {
			b.put("a", 100, 0, 7, 1)
			if err := b.runner.askRepair(t.Context(), b.State(), outbox.Requested); err != nil {
				t.Fatal(err)
			}
		},
	} {
		b := newSteadyBench(t, runningSum)
		b.stream(3, time.Millisecond)
		b.meanwhile = func() { meanwhile(b) }
		if step := b.act(); step != closeEagerly || b.generation().Outbox.Open != nil {
			t.Errorf("%s: step %d leaves %+v", name, step, b.generation().Outbox)
		}
	}
}

func TestASinkThatAwaitsASiblingIsNotEager(t *testing.T) {
	b := newSteadyBench(t, runningSum)
	b.stream(3, time.Millisecond)
	s := b.runner.observe(b.State(), b.generation())
	for awaits, want := range map[bool]verb{false: closeEagerly, true: closeBatch} {
		s.awaitsSibling = awaits
		if got := s.decide().verb; got != want {
			t.Errorf("awaits a sibling: %t: the step is %d, want %d", awaits, got, want)
		}
	}
}

// Commits fail before and after they take effect, and leaders die at any step. Sums only grow, so a repeat shows.
func TestAnEagerSinkGetsEachVersionOnceThroughSimulatedFaults(t *testing.T) {
	const staged = `stages: {s: {` + runningSum + `}}, sources: [{stage: s, key: [k], aggregates: {n: sum(n)}}], window: {global: true, every: change}`
	for seed := range long.Rounds(4 * *simSeeds) {
		random := rand.New(rand.NewPCG(seed, 1))
		b := newSteadyBench(t, []string{runningSum, staged}[seed%2])
		b.failsNext = func() bool { return random.IntN(12) == 0 }
		b.meanwhile = func() {
			for range random.IntN(3) {
				b.put([]crdt.RegionID{"a", "b"}[random.IntN(2)], 100, 0, random.IntN(40), 1)
				b.feed(b.id)
			}
		}
		for range 200 {
			b.now = b.now.Add(5 * time.Millisecond)
			if b.act() == wait || random.IntN(4) == 0 {
				b.meanwhile()
			}
			if random.IntN(30) == 0 {
				b.elect()
			}
		}
		if b.cost.entries == b.cost.commits {
			t.Fatalf("seed %d: the sink was never eager", seed)
		}
		b.elect()
		b.settle()
		b.checkUpserts(seed)

		sums := map[string]int64{}
		for _, row := range b.committed {
			name, sum := rowName(&row), row.Values[0].Int()
			if sum <= sums[name] {
				t.Fatalf("seed %d: %s has the sum %d after %d", seed, name, sum, sums[name])
			}
			sums[name] = sum
		}
	}
}
