package emission

import (
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/beat"
	"github.com/watershed-db/watershed/region/base/backpressure"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

func TestAThrottledSinkCommitsLessOftenAndLosesNothing(t *testing.T) {
	const rate, seconds = 2, 10
	b := newSteadyBench(t, runningSum)
	b.runner.e.c.Transactions = beat.NewQuota(rate)
	b.meanwhile = func() {
		b.now = b.now.Add(50 * time.Millisecond)
		b.put("a", 100, 0, 7, 1)
	}
	for end := b.now.Add(seconds * time.Second); b.now.Before(end); {
		if b.act() == wait {
			b.meanwhile()
		}
	}
	if n := b.cost.transactions; n < rate*seconds || n > rate*(seconds+2) {
		t.Errorf("%d transactions in %d s, with a quota of %d a second", n, seconds, rate)
	}
	b.stream(1, time.Second)
	b.checkUpserts(0)
}

func TestNeitherAQuotaNorAnIntervalLetsTheOutboxOverflow(t *testing.T) {
	now, g := time.Now(), &shard.OutletView{StageView: new(shard.StageView), Outbox: outbox.New()}
	g.Outbox.Full = 10
	s := &situation{memory: &memory{planned: now.Add(-time.Second), throttledUntil: now.Add(time.Minute)}, g: g, now: now, minInterval: time.Minute}
	for rows, waits := range map[int]bool{1: true, outbox.MaxDirty / 2: false} {
		g.Outbox.Pending = rows
		if quota, interval := s.throttleLeft(), s.lingerLeft(&outbox.Batch{To: 10}); (quota > 0) != waits || (interval > 0) != waits {
			t.Errorf("%d changed rows wait %v for the quota, and %v for the interval", rows, quota, interval)
		}
	}
}

func TestTheLastRowsBeforeARescaleDoNotWaitForTheQuota(t *testing.T) {
	now, g := time.Now(), &shard.OutletView{StageView: new(shard.StageView), Outbox: outbox.New()}
	g.Outbox.Role = outbox.Draining
	s := &situation{memory: &memory{throttledUntil: now.Add(time.Minute)}, g: g, now: now}
	if left := s.lingerLeft(&outbox.Batch{}); left > 0 {
		t.Errorf("they wait %v", left)
	}
}

func TestASinkHoldsTheGateUnlessItFails(t *testing.T) {
	b, gate := newDeliveryBench(t, runningSum, upsertSink), backpressure.New(func() bool { return true })
	b.runner = New(Config{Replica: b.machine, Sinks: b.sinks, Others: b, Gate: gate}).newRunner(outletID{b.id, b.outlet}, "counts")
	closed := func() bool {
		return gate.Closed(backpressure.Input{Generation: b.id}, func(outlet string) int {
			return map[string]int{b.outlet: backpressure.FullQueue}[outlet]
		})
	}
	b.put("a", 0, 0, 7, 1)
	b.take()
	b.runner.hold.Release()

	tried := false
	b.failsNext = func() bool {
		if tried = true; !closed() {
			t.Error("the gate is open during a batch")
		}
		return true
	}
	for b.put("a", 0, 0, 7, 1); !tried && b.step(); {
	}
	if !tried || closed() {
		t.Errorf("a commit has failed: %v, and the gate is closed: %v", tried, closed())
	}
}

func TestASinkWithAFullQueueDoesNotRest(t *testing.T) {
	b, pacer := newSteadyBench(t, runningSum), beat.NewPacer(2)
	for range 100 {
		pacer.Observe(time.Second)
	}
	b.stream(2, time.Second)
	b.runner.beat.Pacer = pacer
	b.runner.beat.Worked(b.now.Add(-time.Second), b.now, 1)
	for marks, rests := range map[int]bool{1: true, backpressure.FullQueue: false} {
		s := b.runner.observe(b.State(), b.generation())
		s.g.Outbox.Pending = marks
		if left := s.lingerLeft(&outbox.Batch{To: outbox.GlobalEnd}); (left > 0) != rests {
			t.Errorf("%d marks wait for %v", marks, left)
		}
	}
}
