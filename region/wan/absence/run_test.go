package absence

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/liveness"
	"github.com/watershed-db/watershed/region/wan/logwatch"
	"github.com/watershed-db/watershed/region/wan/peer"
)

// runningShard is a rig's shard under Run. Its peers are heard until b falls silent.
type runningShard struct {
	*shard.Machine

	mu      sync.Mutex
	looks   int
	silent  time.Time // since when b is
	stirred clock.Signal
	down    bool // b is found down
	judged  clock.Signal
}

func (s *runningShard) Room() error { return nil }

func (s *runningShard) Propose(_ context.Context, c shard.Command) (shard.Result, error) {
	res, _ := s.Apply(s.State().Index+1, shard.Encode(c)).(shard.Result)
	return res, nil
}

func (s *runningShard) contacts() []peer.Contact {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.looks++
	list := []peer.Contact{{Region: "b", Heard: time.Now(), Connected: true}, {Region: "c", Heard: time.Now(), Connected: true}}
	if !s.silent.IsZero() {
		list[0].Heard = s.silent
	}
	return list
}

func (s *runningShard) calm() (<-chan struct{}, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stirred.Next(), s.silent.IsZero()
}

func (s *runningShard) Verdict(crdt.RegionID) (liveness.Verdict, time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return liveness.Verdict{Down: s.down}, time.Time{}
}

func (s *runningShard) News() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.judged.Next()
}

func TestAVerdictCountsAtOnceButOnlyIfTheShardDoesNotHearTheRegion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, partialAuto)
		s := &runningShard{Machine: r.machine, down: true}
		defer clock.Beside(t.Context(), func(ctx context.Context) {
			Run(ctx, Options{Replica: s, Liveness: s, First: s.State, Contacts: s.contacts, Calm: s.calm, Logs: new(logwatch.Watch),
				Poller: new(clock.Poller), UnreachableAfter: 3 * time.Second, Logger: hclog.NewNullLogger()})
		})()
		expect := func(when string, out bool) {
			synctest.Wait()
			if g := s.State().Generation(r.job.ID); g.Without("b") != out {
				t.Fatalf("%s, left out are %+v", when, g.Absence)
			}
		}
		clock.Sleep(t.Context(), time.Second)
		expect("while b is heard", false)

		s.mu.Lock()
		s.silent, s.down = time.Now(), false
		s.mu.Unlock()
		clock.Sleep(t.Context(), 1010*time.Millisecond)
		expect("without a verdict", false)

		s.mu.Lock()
		s.down = true
		s.judged.Send()
		s.mu.Unlock()
		expect("with one", true)
	})
}

func TestAShardAtRestLooksSeldomAndLeavesASilentRegionOutOnTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, partial400)
		s := &runningShard{Machine: r.machine}
		defer clock.Beside(t.Context(), func(ctx context.Context) {
			Run(ctx, Options{Replica: s, Liveness: s, First: s.State, Contacts: s.contacts, Calm: s.calm, Logs: new(logwatch.Watch), Poller: new(clock.Poller),
				UnreachableAfter: 3 * time.Second, Logger: hclog.NewNullLogger()})
		})()
		clock.Sleep(t.Context(), time.Minute+100*time.Millisecond)
		s.mu.Lock()
		if s.looks > 15 {
			t.Errorf("%d looks in a minute", s.looks)
		}
		s.silent = time.Now()
		s.mu.Unlock()

		clock.Sleep(t.Context(), 250*time.Millisecond) // the latest that region/wan/peer tells of it
		s.mu.Lock()
		s.stirred.Send()
		s.mu.Unlock()
		clock.Sleep(t.Context(), 150*time.Millisecond)
		synctest.Wait()
		if g := s.State().Generation(r.job.ID); !g.Without(crdt.RegionID("b")) {
			t.Errorf("after 400 ms of silence, left out are %+v", g.Absence)
		}
	})
}

func TestADeclarationReachesAShardAtRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, first := newRig(t, ""), newRig(t, "")
		s := &runningShard{Machine: r.machine}
		defer clock.Beside(t.Context(), func(ctx context.Context) {
			Run(ctx, Options{Replica: s, Liveness: s, First: first.machine.State, Contacts: s.contacts, Calm: s.calm, Logs: new(logwatch.Watch),
				Poller: new(clock.Poller), UnreachableAfter: 3 * time.Second, Logger: hclog.NewNullLogger()})
		})()
		clock.Sleep(t.Context(), 10*time.Second)
		first.apply(Declare(first.machine.State(), "b", true))
		clock.Sleep(t.Context(), pollEvery+lookEvery)
		synctest.Wait()
		if a := s.State().Generation(r.job.ID).Absence; !a.Sinks {
			t.Errorf("the declaration has not been noticed: %+v", a)
		}
	})
}
