package feeding

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/beat"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/base/backpressure"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

func TestTooManyChangesOfAGlobalStageReplaceNothing(t *testing.T) {
	r := newRegion(t, 1, fileOf("{"+summed+"{global: true}}", sums), usualLimits)
	r.put(0, 1000, -1, 1, 1)
	r.put(0, 1000, 0, 2, 1)
	r.pass(time.Minute)
	for k := range outbox.MaxDirty + 1 {
		r.put(0, 2000, k, 0, 1)
	}
	if got, want := r.pass(time.Second), (traffic{feeds: 1, added: 1, subtracted: 1}); got != want {
		t.Errorf("it sends %+v, want %+v", got, want)
	}
	r.check()
}

func TestAFeedThatWouldReadTooMuchIsCut(t *testing.T) {
	l := usualLimits
	l.held = 2000 // also what a Feed may read
	r := filled(t, fileOf(table, `sources: [{stage: in, where: "k != 7"}], select: {v: v}`), l)
	var from int // the shard that has the key 7
	r.put(0, 2000, 7, 0, 0)
	r.flush()
	for r.feeders[from][0].in(r.machines[from].State()).Outbox.Pending == 0 {
		from++
	}
	r.limits = usualLimits
	r.restart(r.machines[from].Config().Shard)
	if got := r.pass(time.Second); got.feeds <= len(r.machines) {
		t.Errorf("a new leader replaces all with %+v", got)
	}
	r.check()
}

func TestANewLeaderSendsOnlyDifferencesEvenInTheMiddleOfAFeed(t *testing.T) {
	l := usualLimits
	l.chunk = tiny.chunk
	r := newRegionOfRounds(t, 1, fileOf(ranked, exploded), l)
	for k := range 60 {
		r.put(0, 1000, k, 0, 1)
	}
	r.pass(time.Minute)
	for k := range 10 {
		r.put(0, 2000, k, 0, 2)
	}
	r.flush()
	r.carry = func(_ keyspace.ShardID, _ *shard.Feed, apply func()) error {
		apply()
		return errLost
	}
	if _, err := r.step(r.feeders[0][0]); err == nil || r.feeders[0][0].known {
		t.Fatal("no answer is lost")
	}
	r.carry = nil
	r.elect(0)
	if got := r.pass(time.Second); got.added >= 20 || got.replaced != 0 {
		t.Errorf("for 10 rows of 2 items it sends %+v", got)
	}
	r.check()
}

func TestANewLeaderGetsPastADirtyRowWithTheLongestKey(t *testing.T) {
	r := newRegion(t, 1, fileOf("{"+summed+"{global: true}}", byKey), usualLimits)
	r.put(0, 1000, 1, 1, 1)
	r.pass(time.Minute)
	longest := strings.Repeat("k", keyspace.MaxUserKey-len(crdt.Text("").AppendKey(nil)))
	r.write(0, 2000, "", fmt.Sprintf(`{"ts":2000,"k":%q,"g":1,"v":1}`, longest))
	r.put(0, 2000, 2, 1, 1)
	r.flush()
	r.elect(0)
	r.pass(time.Second)
	if n := r.check(); n != 2 {
		t.Errorf("the next stage has %d slots, want those of the 2 short keys", n)
	}
}

func TestAFeederWithAFullQueueHoldsTheGateAndDoesNotRest(t *testing.T) {
	r := newRegionOfRounds(t, 1, withSink(fileOf(table, byKey)), usualLimits)
	r.gate = backpressure.New(func() bool { return true })
	r.elect(0)
	r.put(0, 1000, 0, 0, 1)
	r.pass(time.Minute)
	f, pacer := r.feeders[0][0], beat.NewPacer(2)
	for range 100 {
		pacer.Observe(time.Second)
	}
	f.schedule.hold.Release()
	f.schedule.beat.Pacer, r.tick = pacer, 100*time.Millisecond
	r.put(0, 1000, 0, 0, 2)
	r.flush()
	if _, err := r.step(f); err != nil {
		t.Fatal(err)
	}

	r.tick = 0
	f.schedule.beat.Worked(r.clock.Add(-time.Second), r.clock, 1)
	r.put(0, 1000, 0, 0, 3)
	if got := r.pass(0); got.added > 0 {
		t.Fatalf("after a slow round, a single row does not wait: %+v", got)
	}
	for k := range backpressure.FullQueue {
		r.put(0, 1000, k, 1, 1)
	}
	r.carry = func(_ keyspace.ShardID, _ *shard.Feed, apply func()) error {
		if !r.gate.Closed(backpressure.Input{Generation: r.id}, r.generation(0).PendingOf) {
			t.Error("the gate is open during the round")
		}
		apply()
		return nil
	}
	if got := r.pass(0); got.added != backpressure.FullQueue {
		t.Errorf("with a full queue it sends %+v at once", got)
	}
	if r.check(); r.gate.Closed(backpressure.Input{Generation: r.id}, r.generation(0).PendingOf) {
		t.Error("the gate stays closed after the round")
	}
}
