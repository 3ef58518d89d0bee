package worker

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/beat"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/flush"
	"github.com/watershed-db/watershed/processor/job"
)

// stillTask returns a task over two sources and one shard that has begun and does not run, and a function that makes it take a record.
func stillTask(t *testing.T) (k *task, take func(source int, ts int64)) { return stillTaskOf(t, 1) }

// stillTaskOf is stillTask with a number of shards.
func stillTaskOf(t *testing.T, shards int) (k *task, take func(source int, ts int64)) {
	b, f := newBench(t, shards), bareFeeder(t)
	f.origin, f.w.region, f.w.config.Shards = "here", b.region, shards
	f.w.config.Region.ID = "here"
	f.shards = keyspace.AllShards(shards)
	k = newTask(f, -1)
	k.side.start(f)
	if err := k.begin(t.Context(), b.sources); err != nil {
		t.Fatal(err)
	}
	return k, func(source int, ts int64) {
		s := k.sources[source]
		records := []log.Record{{Offset: s.taken, Value: fmt.Appendf(nil, `{"ts":%d,"k":"k"}`, ts)}}
		k.remainder = &fetched{batches: []log.Batch{{Partition: partition(s.ID), Records: records, Next: s.taken + 1}}, ack: make(chan struct{})}
		if err := k.take(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestOnlyTheLastSourceToPassAWindowHurriesTheFlush(t *testing.T) {
	k, take := stillTask(t)
	for i, c := range []struct {
		source int
		ts     int64
		want   bool
	}{{0, 60_000, false}, {1, 60_000, true}, {0, 120_000, false}, {0, 180_000, false}, {1, 900_000, true}, {1, 990_000, false}} {
		k.targets[0].gathering = gathering{}
		if take(c.source, c.ts); k.targets[0].passes != c.want {
			t.Errorf("record %d: the batch passes a window's end is %t", i, !c.want)
		}
	}
}

func TestTheDebtOfSomeShardsDoesNotPutOffOthersThatAreDueWithThem(t *testing.T) {
	const shards = 64
	k, take := stillTaskOf(t, shards)
	k.f.w.rule.Rule = flush.Rule{Interval: 40 * time.Millisecond, EmptyInterval: time.Second, Pacer: beat.NewPacer(2)}
	take(0, 1000)
	now := time.Now()
	for _, to := range k.targets {
		to.flushed, to.passes = now.Add(-50*time.Millisecond), true
	}
	k.ready = k.targets
	k.reached.Store(&now)
	for round := range 100 {
		due, _, _ := k.payForDue(now)
		if len(due) == 0 && round > 0 {
			return
		}
		if len(due) != shards {
			t.Fatalf("round %d flushes %d of %d shards", round, len(due), shards)
		}
	}
	t.Error("the account never holds the shards back")
}

func TestAShortageOfCPURaisesThePriceOfFlushes(t *testing.T) {
	affordable := func(late time.Duration) (flushes int) {
		k, take := stillTask(t)
		k.f.w.rule.Rule = flush.Rule{Interval: 40 * time.Millisecond, EmptyInterval: time.Second, Pacer: beat.NewPacer(2)}
		take(0, 1000)
		now, to := time.Unix(1000, 0), k.targets[0]
		to.flushed, to.passes = now.Add(-50*time.Millisecond), true
		for range 100 {
			k.f.w.rule.Pacer.Observe(late)
		}
		k.ready = k.targets
		k.reached.Store(&now)
		for ; flushes < 10_000; flushes++ {
			if due, _, _ := k.payForDue(now); len(due) == 0 {
				break
			}
		}
		return flushes
	}
	if spare, short := affordable(0), affordable(time.Second); short >= spare/2 {
		t.Errorf("the job can pay for %d flushes, and for %d during a shortage", spare, short)
	}
}

func TestASourceIsFlaggedIdleBesideABusyOneButNotBesideOneThatWoke(t *testing.T) {
	for _, woke := range []bool{false, true} {
		k, take := stillTask(t)
		to := k.targets[0]
		if woke {
			to.flags[k.sources[0].ID] = crdt.Mark{}
		}
		take(0, 1000)
		k.sources[1].state = idle
		k.noteIdle()
		k.flagIdle(t.Context(), new(errgroup.Group), to)
		if b := k.batchOf(to, time.Now()); to.flagging == woke || b.Watched != woke {
			t.Errorf("woke is %t: the shard is told of the idle source is %t, and the batch is %+v", woke, to.flagging, b)
		}
	}
}

func TestTheBatchOfAShardThatIsLeftBehindIsFreedAtOnce(t *testing.T) {
	k, take := stillTask(t)
	take(0, 1000)
	before := k.f.w.Used()
	k.f.mu.parked[0] = true // so that no task begins for it
	if err := k.park(0, errParked); err != nil || before == 0 || k.f.w.Used() != 0 {
		t.Errorf("%d bytes were used, and %d are: %v", before, k.f.w.Used(), err)
	}
}

func TestAReplicatedJobIsFollowedWhileItIsReadAndAlwaysIfItHasOutputs(t *testing.T) {
	plain := strings.Replace(jobFile, "side_outputs: {invalid: {topic: broken}}\n", "", 1)
	for file, want := range map[string]bool{plain: false, jobFile: true, plain + "emit: {from: owner, sinks: [{kafka: {topic: out}}]}\n": true} {
		f := bareFeeder(t)
		j, err := job.LoadJob("job", []byte(file))
		if err != nil {
			t.Fatal(err)
		}
		f.job = j
		if f.hasOutputs() != want {
			t.Errorf("has outputs is %t: %s", !want, file)
		}
	}
	k, _ := stillTask(t)
	k.f.w.config.Replicated = true
	now := time.Now()
	followed := func(after time.Duration) bool { return k.batchOf(k.targets[0], now.Add(after)).Followed }
	if !followed(0) {
		t.Error("a job with outputs is not followed")
	}
	k.writes = false
	if followed(0) {
		t.Error("it is followed without a reader")
	}
	k.demanded(demand{Demand: flush.Demand{Follow: true, Remote: true}}, now)
	if !followed(0) || followed(flush.WatchedFor) || k.batchOf(k.targets[0], now).Watched {
		t.Errorf("after a read it is %+v, and later followed is %t", k.batchOf(k.targets[0], now), followed(flush.WatchedFor))
	}
}
