package upkeep_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/table"
	tabledef "github.com/watershed-db/watershed/keyspace/table"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/tables"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
	"github.com/watershed-db/watershed/region/wan/upkeep"
)

func newWorld(t *testing.T, names ...string) *peertest.World {
	t.Helper()
	return peertest.New(t, peertest.Options{Lead: func(ctx context.Context, r *peertest.Region) {
		upkeep.Run(ctx, upkeep.Options{Replica: r.Replica, Peers: r.Shard, UnreachableAfter: 500 * time.Millisecond,
			Every: 20 * time.Millisecond})
	}}, names...)
}

// Regions agree on a horizon, hold it while one of them is away, and on idle sources only while their region is there.
func TestRegionsAgreeOnHorizonAndIdleSourcesOnlyWhileConnected(t *testing.T) {
	w := newWorld(t, "a", "b")
	j := peertest.NewJob(t, 1, peertest.File("retention: 1s"))
	for _, r := range w.Regions {
		r.Must(j.Add, j.Sources(string(r.Name), 1))
	}
	ra, rb := w.Region("a"), w.Region("b")
	a, b := peertest.Source("a", 0), peertest.Source("b", 0)
	ra.Must(j.Step(a, "x", 0, 50, "k"))
	rb.Must(j.Step(b, "x", 0, 50, "k"))
	horizon := func(r *peertest.Region) int64 { return r.Replica.State().Generation(j.ID).Horizon }
	w.Await("the horizon to move", func() bool { return horizon(ra) == 4000 && horizon(rb) == 4000 })
	w.AwaitAlike(j)

	idle := shard.SourceMark{Source: b, Mark: peertest.Point(b, "x", 50).Mark()}
	rb.Must(&shard.Idle{Generation: j.ID, Sources: []shard.SourceMark{idle}, Idle: true})
	watermark := func(r *peertest.Region) int64 { return r.Replica.State().Generation(j.ID).Watermark }
	ra.Must(j.Step(a, "x", 50, 60, "k"))
	w.Await("the idle source to let the watermark pass", func() bool { return watermark(ra) == 6000 })

	w.Between("a", "b", (*peertest.Proxy).Cut)
	w.Await("the cut to be seen", func() bool { return len(ra.Replica.State().Unreachable) == 1 })
	rb.Must(j.Step(b, "x", 50, 55, "k"))
	ra.Must(j.Step(a, "x", 60, 90, "k"))
	if got := watermark(ra); got != 6000 {
		t.Errorf("watermark %d without b, want 6000", got)
	}
	w.Between("a", "b", (*peertest.Proxy).Heal)
	w.Await("the heal to be seen", func() bool { return len(ra.Replica.State().Unreachable) == 0 })
	ra.AwaitOffset(j, b, 55)
	if got := watermark(ra); got != 6000 {
		t.Errorf("watermark %d, want 6000: b woke and stands at 5500", got)
	}
	rb.Must(j.Step(b, "x", 55, 90, "k"))
	w.Await("the watermark to go on", func() bool { return watermark(ra) == 9000 && watermark(rb) == 9000 })
	w.AwaitAlike(j)
}

// A region that was away comes back with idle flags from before, of sources that may have been written to since: no window closes
// by them, there or elsewhere, until its workers have told them again.
func TestAReturningRegionsOldIdleFlagsCloseNoWindow(t *testing.T) {
	steady := time.Hour
	leave, back := make(chan struct{}), make(chan struct{})
	w := peertest.New(t, peertest.Options{Vouched: true, Lead: func(ctx context.Context, r *peertest.Region) {
		o := upkeep.Options{Replica: r.Replica, Peers: r.Shard, Every: 20 * time.Millisecond, UnreachableAfter: 500 * time.Millisecond,
			LeaderUptime: func() time.Duration { return steady }}
		if r.Name == "b" {
			before, stop := context.WithCancel(ctx)
			go func() {
				select {
				case <-leave:
				case <-ctx.Done():
				}
				stop()
			}()
			upkeep.Run(before, o)
			select {
			case <-back:
			case <-ctx.Done():
				return
			}
			o.LeaderUptime = func() time.Duration { return 0 }
		}
		upkeep.Run(ctx, o)
	}}, "a", "b")
	j := peertest.NewJob(t, 1, peertest.File())
	for _, r := range w.Regions {
		r.Must(j.Add, j.Sources(string(r.Name), 2))
	}
	ra, rb := w.Region("a"), w.Region("b")
	a, b, busy := peertest.Source("a", 0), peertest.Source("b", 0), peertest.Source("b", 1)
	ra.Must(j.Step(a, "x", 0, 50, "k"), j.Step(peertest.Source("a", 1), "x", 0, 90, "k"))
	rb.Must(j.Step(b, "x", 0, 50, "k"), j.Step(busy, "x", 0, 50, "k"))
	w.AwaitAlike(j)
	idle := &shard.Idle{Generation: j.ID, Idle: true, Sources: []shard.SourceMark{{Source: b, Mark: peertest.Point(b, "x", 50).Mark()}}}
	rb.Must(idle)
	flagged := func() bool {
		at, _ := ra.Replica.State().Generation(j.ID).SourceState(b)
		return at.Idle
	}
	w.Await("the flag", flagged)

	w.Between("a", "b", (*peertest.Proxy).Cut)
	close(leave)
	w.Await("b to be away", func() bool { return len(ra.Replica.State().Unreachable) == 1 })
	// On a busy machine a may last have heard of b well before b last vouched.
	w.Await("b's flags to expire", func() bool { return rb.Shard.Timely(idle) != nil })
	ra.Must(j.Step(a, "x", 50, 90, "k"))
	w.Between("a", "b", (*peertest.Proxy).Heal)
	// b leads its shard again and hears of a, and has not looked at its flags yet.
	w.Await("b to hear of a", func() bool { return rb.Shard.Peers()[0].Behind > 0 || rb.Offset(j, a) == 90 })
	goesOn := j.Step(busy, "x", 50, 90, "k")
	rests := &shard.Idle{Generation: j.ID, Idle: true, Sources: []shard.SourceMark{{Source: busy, Mark: peertest.Point(busy, "x", 50).Mark()}}}
	for _, c := range []shard.Command{goesOn, rests} {
		if _, err := rb.Replica.Propose(t.Context(), c); !errors.Is(err, group.ErrUnavailable) {
			t.Errorf("b takes %T of another source before it has looked at its flags: %v", c, err)
		}
	}
	watermark := func(r *peertest.Region) int64 { return r.Replica.State().Generation(j.ID).Watermark }
	same := func(when string) {
		for _, r := range w.Regions {
			if got := watermark(r); got != 5000 {
				t.Errorf("%s: region %s went to %d by a flag from before b was away", when, r.Name, got)
			}
		}
	}
	same("before b has looked")
	close(back)
	w.Await("b to be there", func() bool { return len(ra.Replica.State().Unreachable) == 0 })
	rb.Must(goesOn)
	w.AwaitAlike(j)
	if same("when b has looked"); flagged() {
		t.Error("the flag from before is still there")
	}
	rb.Must(idle)
	w.Await("a flag that is told again to count", func() bool { return watermark(ra) == 9000 && watermark(rb) == 9000 })
}

// A leader that waits for a replica which doesn't answer was not away: its sources stay idle.
func TestSourcesStayIdleWhileTheLeaderWaitsForASilentReplica(t *testing.T) {
	var asked atomic.Int64
	w := peertest.New(t, peertest.Options{Lead: func(ctx context.Context, r *peertest.Region) {
		upkeep.Run(ctx, upkeep.Options{Replica: r.Replica, Peers: r.Shard, Every: 20 * time.Millisecond, UnreachableAfter: time.Second,
			CheckEvery: 20 * time.Millisecond, Compare: func(ctx context.Context, _ uint64, _ crdt.Hash) upkeep.Comparison {
				asked.Add(1)
				select {
				case <-ctx.Done():
				case <-time.After(1500 * time.Millisecond):
				}
				return upkeep.Right
			}})
	}}, "a")
	r, j := w.Region("a"), peertest.NewJob(t, 1, peertest.File())
	quiet, busy := peertest.Source("a", 0), peertest.Source("a", 1)
	r.Must(j.Add, j.Sources("a", 2), j.Step(quiet, "x", 0, 10, "k"),
		&shard.Idle{Generation: j.ID, Idle: true, Sources: []shard.SourceMark{{Source: quiet, Mark: peertest.Point(quiet, "x", 10).Mark()}}})
	n := int64(0)
	w.Await("three comparisons", func() bool {
		r.Must(j.Step(busy, "x", n, n+1, "k"))
		n++
		return asked.Load() == 3
	})
	if at, _ := r.Replica.State().Generation(j.ID).SourceState(quiet); !at.Idle {
		t.Error("the source is not idle any more")
	}
}

// Regions begin to write tables by themselves, and forget sessions once all of them have ended those.
func TestRegionsForgetSessions(t *testing.T) {
	var later atomic.Int64
	w := peertest.New(t, peertest.Options{Lead: func(ctx context.Context, r *peertest.Region) {
		upkeep.Run(ctx, upkeep.Options{Replica: r.Replica, Peers: r.Shard, Every: 2 * time.Millisecond, // nothing but a look notices the jump
			Now: func() time.Time { return time.Now().Add(time.Duration(later.Load())) }})
	}}, "a", "b")
	id := tabledef.IDOf(1, 1)
	for _, r := range w.Regions {
		r.Must(&tables.Tell{At: id, Live: []tables.Live{{ID: id, Def: tabledef.Def{Name: "t", Type: tabledef.Counter, MaxBytes: 100}}}})
	}
	for i, r := range w.Regions {
		w.Await("a region to write", func() bool { return r.Replica.State().Tables().Begun })
		session := table.SessionID{Born: time.Now().UnixMilli(), Nonce: uint64(i)}
		r.Must(&tables.Write{Actor: r.Shard.Actor(), Table: id, Type: table.TypeCounter, Key: crdt.Text("k").AppendKey(nil),
			Op:  table.Op{ID: table.ID{Session: session, Sequence: 1}, Kind: table.Increment, Amount: 1},
			Now: session.Born, Limits: table.Limits{Open: 2}})
	}
	for _, r := range w.Regions {
		w.Await("both sessions", func() bool { return r.Replica.State().Tables().Open == 2 })
	}
	later.Store(int64(upkeep.SessionLife + time.Hour))
	for _, r := range w.Regions {
		w.Await("the sessions to be forgotten", func() bool { x := r.Replica.State().Tables(); return x.Kept == 0 && x.Floor > 0 })
	}
}

// watchedReplica notes when its last proposal has ended.
type watchedReplica struct {
	upkeep.Replica
	proposed time.Time
}

func (r *watchedReplica) Propose(ctx context.Context, c shard.Command) (shard.Result, error) {
	defer func() { r.proposed = time.Now() }()
	return r.Replica.Propose(ctx, c)
}

func TestClearingIdleFlagsSlowlyIsNotTakenForAnotherPause(t *testing.T) {
	w := peertest.New(t, peertest.Options{}, "a")
	r, j, quiet := w.Region("a"), peertest.NewJob(t, 1, peertest.File()), peertest.Source("a", 0)
	r.Must(j.Add, j.Sources("a", 1), j.Step(quiet, "x", 0, 10, "k"),
		&shard.Idle{Generation: j.ID, Idle: true, Sources: []shard.SourceMark{{Source: quiet, Mark: peertest.Point(quiet, "x", 10).Mark()}}})
	replica := &watchedReplica{Replica: r.Replica}
	vouched, err := upkeep.VouchAfterAPause(t.Context(), upkeep.Options{Replica: replica, Peers: r.Shard, UnreachableAfter: time.Second})
	if err != nil || replica.proposed.IsZero() || vouched.Before(replica.proposed) {
		t.Errorf("it has cleared the flags at %v, and vouches as of %v: %v", replica.proposed, vouched, err)
	}
}
