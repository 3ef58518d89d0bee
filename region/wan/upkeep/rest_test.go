package upkeep

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/internal/clock"
	tabledef "github.com/watershed-db/watershed/keyspace/table"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/tables"
	"github.com/watershed-db/watershed/region/wan/peer"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

// restingShard is a bench's shard under Run, without peers. Its source is idle.
type restingShard struct {
	peer.Replica
	b       *bench
	peers   *peer.Shard
	catalog atomic.Pointer[catalog.Catalog]
	looks   atomic.Int64
	stuck   atomic.Pointer[chan struct{}] // closed when it is no longer in the middle of a command
}

func (s *restingShard) Config() *shard.Config              { return s.b.machine.Config() }
func (s *restingShard) State() *shard.State                { return s.b.machine.State() }
func (s *restingShard) Snapshot() (*shard.Snapshot, error) { return s.b.machine.Snapshot() }
func (s *restingShard) Busy() bool                         { return s.stuck.Load() != nil }

func (s *restingShard) Changed() <-chan struct{} {
	s.looks.Add(1)
	if stuck := s.stuck.Load(); stuck != nil {
		<-*stuck
	}
	return s.b.machine.Changed()
}

func (s *restingShard) Propose(_ context.Context, c shard.Command) (shard.Result, error) {
	res, _ := s.b.machine.Apply(s.State().Index+1, shard.Encode(c)).(shard.Result)
	return res, nil
}

func (s *restingShard) must(c shard.Command) {
	if res, _ := s.Propose(context.Background(), c); res.Code != shard.Applied {
		s.b.t.Fatalf("%T: %+v", c, res)
	}
}

// atRest runs a test on a shard that has had nothing to do for a while.
func atRest(t *testing.T, test func(t *testing.T, s *restingShard)) {
	synctest.Test(t, func(t *testing.T) {
		s := &restingShard{b: newBench(t)}
		s.b.flag(0)
		s.catalog.Store(s.State().Catalog())
		s.peers = peer.New(peer.Options{Identity: peer.Identity{Self: "a"}, Replica: s, Vouched: true})
		defer clock.Beside(t.Context(), func(ctx context.Context) {
			Run(ctx, Options{Replica: s, Peers: s.peers, Catalog: s.catalog.Load})
		})()
		pass(t, 2*checkEvery+50*time.Millisecond)
		test(t, s)
	})
}

func pass(t *testing.T, d time.Duration) {
	clock.Sleep(t.Context(), d)
	synctest.Wait()
}

func TestAShardAtRestIsNotLookedAtAndItsIdleFlagsHold(t *testing.T) {
	atRest(t, func(t *testing.T, s *restingShard) {
		looks, index := s.looks.Load(), s.State().Index
		for range 600 {
			pass(t, time.Second)
			if err := s.peers.Timely(&shard.Idle{Generation: s.b.job.ID, Idle: true}); err != nil {
				t.Fatal(err)
			}
		}
		if looks = s.looks.Load() - looks; looks > 10 || s.State().Index != index || !s.b.flagged("a") {
			t.Errorf("in ten minutes: %d looks and %d commands; still idle: %t", looks, s.State().Index-index, s.b.flagged("a"))
		}
	})
}

func TestACommandAndADeadlineEndARest(t *testing.T) {
	atRest(t, func(t *testing.T, s *restingShard) {
		s.must(&shard.StagingBegin{Generation: s.b.job.ID, Origin: "b"})
		pass(t, stageAfter)
		if _, _, open := s.b.generation().Staged("b"); open {
			t.Error("an abandoned copy is still open")
		}
	})
}

func TestAChangeOfTheCatalogEndsARest(t *testing.T) {
	atRest(t, func(t *testing.T, s *restingShard) {
		first := newBench(t)
		first.apply(&catalog.JobApply{Epoch: 2<<16 | 1, Name: "other", File: first.job.Add.File, Meaning: first.job.Add.Meaning})
		s.catalog.Store(first.machine.State().Catalog())
		if pass(t, time.Second); s.b.generation() != nil {
			t.Error("a generation that the catalog has lost is still there")
		}
	})
}

// Nobody could tell it meanwhile that a source has woken.
func TestAShardThatGetsStuckAtRestForgetsItsIdleFlags(t *testing.T) {
	atRest(t, func(t *testing.T, s *restingShard) {
		stuck := make(chan struct{})
		s.stuck.Store(&stuck)
		pass(t, 5*time.Second)
		s.stuck.Store(nil)
		close(stuck)
		if pass(t, time.Second); s.b.flagged("a") {
			t.Error("the source is still idle")
		}
	})
}

// Time passes in small steps, and nothing else changes: the Decider must have announced each command.
func TestNothingIsDecidedBeforeItIsDue(t *testing.T) {
	b := newBench(t)
	b.apply(told(tabledef.Counter), &shard.StagingBegin{Generation: b.job.ID, Origin: "b"}, b.job.Step(peertest.Source("a", 0), "x", 0, 90, "k"))
	for i := range b.peers {
		b.peers[i].TableSummary = tables.Summary{Actor: table.Actor(i + 2), Tips: table.Tips{}}
		b.peers[i].Told[b.job.ID].Floor = 9000
	}
	b.now = time.UnixMilli(SessionLife.Milliseconds())
	decide := func() []shard.Command {
		return b.d.Decide(&Observation{Now: b.now, Wall: b.now, State: b.State(), Peers: b.peers, Actor: 1, Begins: true, Floors: map[crdt.GenerationID]int64{b.job.ID: b.floor}})
	}
	settle := func() {
		for list := decide(); len(list) > 0; list = decide() {
			b.apply(list...)
		}
	}
	b.pass(0, 0, 1)
	settle()
	b.apply(b.increment(b.now.UnixMilli()))
	for step := range int64(1000) {
		if step < 30 {
			b.floor = step / 4 * 1000
		} else if step == 500 {
			b.apply(&tables.Stage{})
		}
		settle()
		due := b.d.Due()
		b.pass(100*time.Millisecond, 0, 1)
		list := decide()
		if len(list) > 0 && (due.IsZero() || due.After(b.now)) {
			t.Fatalf("at %v: %T, but the next decision was due at %v", b.now, list[0], due)
		}
		b.apply(list...)
	}
}
