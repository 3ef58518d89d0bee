package owner

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/poll"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard"
)

// handClock runs as the machine's does, and leaps, stands or is distrusted when it is told to.
type handClock struct {
	mu       sync.Mutex
	began    time.Time
	ahead    time.Duration
	distrust bool
}

func newHandClock() *handClock { return &handClock{began: time.Now().Add(-time.Hour)} }

func (c *handClock) Now() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.began) + c.ahead
}

func (c *handClock) Trusted() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.distrust
}

func (c *handClock) leap(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ahead += d
}

func (c *handClock) setTrusted(ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.distrust = !ok
}

// slow are settings by which nobody takes over because a machine is slow.
func slow() election.Settings {
	s := election.Default()
	s.Lease, s.Longest, s.ClaimAfter, s.Stagger, s.Alone, s.Flip = time.Minute, 2*time.Minute, time.Minute, time.Minute, time.Minute, time.Minute
	return s
}

func awaitThat(t *testing.T, what string, ok func() bool) {
	t.Helper()
	poll.Until(t, time.Minute, what, ok)
}

func (w *threeRegions) serves(region crdt.RegionID) {
	w.t.Helper()
	awaitThat(w.t, string(region)+" serves", func() bool { return w.shards[region].View().Serves })
}

// born is when the sessions of these tests began: now, as old ones are swept.
var born = time.Now().UnixMilli()

// putOf is a write of a key that a session makes for the first time.
func putOf(key string, n uint64) []byte {
	op := ownedtable.Op{Kind: ownedtable.Put, Time: 1, Table: ownedtable.TableID{0xff}, Key: []byte(key), ID: ownedtable.ID{Session: ownedtable.Session{Born: born, Nonce: n}, Sequence: 1}}
	return op.Append(nil)
}

type answer struct {
	result []byte
	err    error
}

// write1 begins a write and returns where its answer comes.
func (w *threeRegions) write1(at crdt.RegionID, entry []byte, quorum bool) <-chan answer {
	out := make(chan answer, 1)
	go func() {
		b, err := w.shards[at].Write(w.t.Context(), entry, quorum)
		out <- answer{b, err}
	}()
	return out
}

func (w *threeRegions) flip(from, to crdt.RegionID) {
	w.t.Helper()
	var err error
	awaitThat(w.t, "a flip", func() bool {
		_, err = w.shards[from].Flip(w.t.Context(), to)
		return err == nil
	})
	w.serves(to)
}

// A write that is in progress when the shard is handed over is confirmed by the step that gives it up, and
// its client is told so. One that comes then waits until the new owner is known, and is told who that is.
func TestAFlipConfirmsWritesUnderWayAndRedirectsLaterOnes(t *testing.T) {
	w := startThree(t, slow(), time.Hour)
	w.serves("a")
	w.hold("c") // so that b confirms the write: nothing is handed over to who has not answered
	if x := <-w.write1("a", putOf("k", 0), true); x.err != nil {
		t.Fatal(x.err)
	}
	w.hold("b")
	first := w.write1("a", putOf("k", 1), true)
	awaitThat(t, "the write", func() bool { return w.replica["b"].State().Ownership().Record.Last == 3 })
	o, l := &adminRequest{to: "b", done: make(chan struct{})}, w.shards["a"].current()
	l.enqueue(o)
	awaitThat(t, "the order's turn", func() bool {
		l.in.Lock()
		defer l.in.Unlock()
		return len(l.in.requests) == 0
	})
	second := w.write1("a", putOf("k", 2), true)
	w.release("b")
	w.release("c")
	if x := <-first; x.err != nil {
		t.Errorf("a write that was confirmed: %v", x.err)
	}
	if <-o.done; o.err != nil {
		t.Fatal(o.err)
	}
	var other *NotOwnerError
	if x := <-second; !errors.As(x.err, &other) || other.Owner != "b" {
		t.Errorf("a write that came meanwhile: %v", x.err)
	}
}

// What was read while the shard changed hands is not told, even if the region owns it again.
func TestAReadThatSpansAChangeOfOwnerIsNotAnswered(t *testing.T) {
	w := startThree(t, slow(), time.Hour)
	w.serves("a")
	if _, err := w.shards["b"].Read(); err == nil {
		t.Error("a region that does not own the shard begins a read")
	}
	r, err := w.shards["a"].Read()
	if err != nil {
		t.Fatal(err)
	}
	if err := r.End(); err != nil {
		t.Errorf("nothing has changed: %v", err)
	}
	w.flip("a", "b")
	if r.End() == nil {
		t.Error("a region that has given the shard up tells what it read")
	}
	w.flip("b", "a")
	if r.End() == nil {
		t.Error("what was read two owners ago is told")
	}
}

// standing is a replica that says no more than how it stands.
type standing struct {
	Replica
	role string
}

func (s *standing) Config() *shard.Config { return &shard.Config{} }
func (s *standing) State() *shard.State   { return new(shard.State) }
func (s *standing) Status() group.Status  { return group.Status{Role: s.role} }

// TestAWriteWaitsForANewLeader: a node that leads the shard's group takes the writes that come before it drives the owned log, and
// one that does not lead sends them away at once.
func TestAWriteWaitsForANewLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Options{Replica: &standing{role: "Leader"}})
		found, l := make(chan *leading, 1), new(leading)
		go func() { found <- s.awaitLeading(t.Context()) }()
		synctest.Wait()
		s.begin(l)
		if got := <-found; got != l {
			t.Errorf("it finds %p, not %p", got, l)
		}
		began := time.Now()
		if New(Options{Replica: &standing{role: "Follower"}}).awaitLeading(t.Context()) != nil || time.Since(began) > 0 {
			t.Error("a follower has a write wait")
		}
		if New(Options{Replica: &standing{role: "Leader"}}).awaitLeading(t.Context()) != nil || time.Since(began) != beginWithin {
			t.Errorf("a write waited for %v", time.Since(began))
		}
		began = time.Now()
		r := &standing{role: "Leader"}
		s = New(Options{Replica: r})
		go func() { found <- s.awaitLeading(t.Context()) }()
		synctest.Wait()
		r.role = "Follower"
		over, cancel := context.WithCancel(t.Context())
		cancel()
		s.Run(over)
		if <-found != nil || time.Since(began) > 0 {
			t.Errorf("a write waited for %v at a node that had ceased to lead", time.Since(began))
		}
	})
}

// An owner whose number this region has not heard of yet is told what is lacking here. Otherwise the region
// would never learn of it.
func TestAnOwnerWithAnUnknownMemberNumberIsAnswered(t *testing.T) {
	w := startThree(t, slow(), time.Hour)
	w.serves("a")
	e := election.EpochOf(9, 77)
	prev := election.EntryID{Epoch: e, Position: 500}
	w.shards["c"].Offer("b", election.Message{Kind: election.Entries, From: 77, To: 3, Epoch: e,
		Write: election.Write{Epoch: e, Prev: prev, Last: prev.Position}}, nil)
	awaitThat(t, "an answer", func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		return slices.ContainsFunc(w.sent, func(s string) bool { return len(s) > 13 && s[:13] == "c->b 3->77 ac" })
	})
}

// A process that wakes after its lease answers nothing, reads nor writes, though no other region has
// taken the shard over.
func TestAnOwnerPausedPastItsLeaseAnswersNothing(t *testing.T) {
	w := startThree(t, slow(), time.Hour)
	w.serves("a")
	w.setCut("a", true)
	w.clocks["a"].leap(time.Hour)
	if _, err := w.shards["a"].Read(); !errors.Is(err, ErrNoLease) {
		t.Errorf("a read: %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	written := make(chan error, 1)
	go func() {
		_, err := w.shards["a"].Write(ctx, putOf("k", 1), false)
		written <- err
	}()
	w.await("the entry", "a", func(_ *shard.Snapshot, r *ownedtable.Reader) bool {
		_, ok, err := r.ResultOf(ownedtable.ID{Session: ownedtable.Session{Born: born, Nonce: 1}, Sequence: 1})
		return ok && err == nil
	})
	cancel()
	if err := <-written; !errors.Is(err, group.ErrIndefinite) {
		t.Errorf("a write that is logged here alone: %v", err)
	}
}

// A write whose command was applied though its leader never heard so has an unknown outcome, and
// a retry finds what became of it.
func TestARetryFindsTheOutcomeOfAWriteWhoseLeaderWasDeposed(t *testing.T) {
	w := startThree(t, slow(), time.Hour)
	w.serves("a")
	for n := uint64(1); ; n++ { // the loss may hit a tick's command
		w.replica["a"].lose(group.ErrIndefinite)
		x := <-w.write1("a", putOf("k", n), true)
		lost := errors.Is(x.err, group.ErrIndefinite)
		awaitThat(t, "a retry", func() bool {
			if x.err != nil {
				x = <-w.write1("a", putOf("k", n), true)
			}
			return x.err == nil
		})
		if res, err := ownedtable.DecodeResult(x.result); err != nil || lost && !res.Again {
			t.Errorf("a retry of what was applied: %+v, %v", res, err)
		}
		if lost {
			return
		}
	}
}

// The node hands its leadership on, says so, and answers nothing until its clock is trusted again.
func TestANodeWhoseClockJumpsHandsOnLeadershipAndAnswersNothing(t *testing.T) {
	w := startThree(t, slow(), time.Hour)
	w.serves("a")
	w.clocks["a"].setTrusted(false)
	if _, err := w.shards["a"].Read(); err == nil {
		t.Error("a read by a clock that is not trusted")
	}
	awaitThat(t, "that it hands its leadership on", func() bool {
		return w.replica["a"].stepped.Load() > 0 && w.shards["a"].Counts().Distrusted > 0
	})
	w.clocks["a"].setTrusted(true)
	w.serves("a")
}

// If all clocks of a region were set, the leadership comes straight back.
func TestANodeWhoseClockJumpsKeepsALeadershipThatComesBackForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startThree(t, slow(), time.Hour)
		w.serves("a")
		w.clocks["a"].setTrusted(false)
		clock.Sleep(t.Context(), handOnEvery-time.Second/2)
		if n := w.replica["a"].stepped.Load(); n != 1 {
			t.Errorf("it has handed the leadership on %d times", n)
		}
		clock.Sleep(t.Context(), handOnEvery)
		if n := w.replica["a"].stepped.Load(); n != 2 {
			t.Errorf("after the pause it has handed the leadership on %d times", n)
		}
	})
}

// An owner that is cut off takes writes until as much waits to be confirmed as may. Another region
// takes over, and what waited goes to the ledger. When the first one owns the shard again, it takes writes again.
func TestWritesMovedToTheLedgerNoLongerCountAgainstTheBound(t *testing.T) {
	set := election.Default()
	set.Lease, set.Longest = time.Minute, time.Minute // the owner serves throughout, by its own clock
	w := startThree(t, set, time.Hour)
	w.serves("a")
	w.setCut("a", true)
	big := func(n uint64) []byte {
		size := 30 << 10
		if n <= 10 { // whose positions are used again soon
			size = 1
		}
		op := ownedtable.Op{Kind: ownedtable.Put, Time: 1, Table: ownedtable.TableID{0xff}, Key: []byte("k"), Value: make([]byte, size),
			ID: ownedtable.ID{Session: ownedtable.Session{Born: born, Nonce: n}, Sequence: 1}}
		return op.Append(nil)
	}
	for n := uint64(1); n <= 45; n++ {
		if x := <-w.write1("a", big(n), false); x.err != nil {
			t.Fatal(x.err)
		}
	}
	late, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if _, err := w.shards["a"].Write(late, big(46), false); !errors.Is(err, group.ErrUnavailable) || errors.Is(err, group.ErrIndefinite) {
		t.Errorf("a write past the bound: %v", err)
	}
	w.clocks["b"].leap(2 * time.Minute)
	w.clocks["c"].leap(2 * time.Minute)
	var owner crdt.RegionID
	awaitThat(t, "a takeover", func() bool {
		for _, name := range []crdt.RegionID{"b", "c"} {
			if w.shards[name].View().Serves {
				owner = name
			}
		}
		return owner != ""
	})
	w.setCut("a", false)
	w.await("the ledger", "a", func(_ *shard.Snapshot, r *ownedtable.Reader) bool {
		list, _, err := r.Conflicts(0, 100)
		return err == nil && len(list) == 45
	})
	w.flip(owner, "a")
	ctx, end := context.WithTimeout(t.Context(), 20*time.Second)
	defer end()
	if _, err := w.shards["a"].Write(ctx, putOf("k", 9), true); err != nil {
		t.Errorf("a write to the owner that is back: %v", err)
	}
}

// TestWhatWaitsIsBounded: messages of other regions wait while the own group stands still, up to so many, and so many bytes; what has
// no payload is let in beside it.
func TestWhatWaitsIsBounded(t *testing.T) {
	l := &leading{Shard: &Shard{wake: make(chan struct{}, 1)}}
	big := [][]byte{make([]byte, 1<<20)}
	for range 100 {
		l.offer(incoming{entries: big})
	}
	if n := len(l.in.inbox); n != maxInboxBytes>>20 || l.stats.dropped.Load() != uint64(100-n) {
		t.Errorf("%d messages of 1 MiB wait, and %d were dropped", n, l.stats.dropped.Load())
	}
	for range maxInbox {
		l.offer(incoming{})
	}
	if n := len(l.in.inbox); n != maxInbox {
		t.Errorf("%d messages wait", n)
	}
	courier := newSender(nil, &l.stats.dropped)
	l.stats.dropped.Store(0)
	for range 100 {
		courier.put(0, election.Message{Kind: election.Entries}, big)
	}
	if n := l.stats.dropped.Load(); n < 84 {
		t.Errorf("%d messages wait to be sent", 100-n)
	}
	courier.put(0, election.Message{Kind: election.Vote}, nil)
	if last := courier.mu.messages[len(courier.mu.messages)-1]; len(last.Entries) > 0 {
		t.Error("a vote is held up by entries")
	}
}

// Messages between regions are lost, repeated and late, while the shard goes from one to the next. Each write expects what
// the one before has left, and is tried again until it is answered: none that was acknowledged is missing, and none counts twice.
func TestNoWriteIsLostOrDoubledUnderMessageFaultsAndOwnerChanges(t *testing.T) {
	set := election.Default()
	set.Resend, set.Flip = 20*time.Millisecond, 500*time.Millisecond
	w := startThree(t, set, time.Hour)
	w.serves("a")
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	w.mu.Lock()
	w.storm = rand.New(rand.NewPCG(seed, 0))
	w.mu.Unlock()
	var writing sync.WaitGroup
	for n := range uint64(4) {
		writing.Go(func() { w.chain(fmt.Sprint("k", n), 100+n, 15) })
	}
	done := make(chan struct{})
	go func() { writing.Wait(); close(done) }()
	for turn, over := 0, false; !over; turn++ {
		for _, from := range w.names {
			if w.shards[from].View().Serves {
				_, _ = w.shards[from].Flip(t.Context(), w.names[turn%3]) // it may go back, or be there
			}
		}
		select {
		case <-done:
			over = true
		case <-time.After(100 * time.Millisecond):
		}
	}
	w.mu.Lock()
	w.storm = nil
	w.mu.Unlock()
	w.write(ownedtable.Op{Kind: ownedtable.Put, Time: 1, Key: []byte("last"), ID: ownedtable.ID{Session: ownedtable.Session{Born: born, Nonce: 1}, Sequence: 1}})
	for _, name := range w.names {
		w.await("all of it", name, func(s *shard.Snapshot, r *ownedtable.Reader) bool {
			_, ok, err := r.ResultOf(ownedtable.ID{Session: ownedtable.Session{Born: born, Nonce: 1}, Sequence: 1})
			return ok && err == nil
		})
	}
}

// chain writes a key so many times, each write expecting the version that the one before has left.
func (w *threeRegions) chain(key string, nonce, times uint64) {
	expect := ownedtable.Expect{Kind: ownedtable.Absent}
	for n := uint64(1); n <= times; n++ {
		op := ownedtable.Op{Kind: ownedtable.Put, Time: 1, Table: ownedtable.TableID{0xff}, Key: []byte(key), Value: []byte{byte(n)}, Expect: expect,
			ID: ownedtable.ID{Session: ownedtable.Session{Born: born, Nonce: nonce}, Sequence: n}}
		var res ownedtable.Result
		for turn := 0; res.Code == 0; turn++ {
			ctx, cancel := context.WithTimeout(w.t.Context(), 300*time.Millisecond)
			raw, err := w.shards[w.names[turn%3]].Write(ctx, op.Append(nil), true)
			cancel()
			if w.t.Context().Err() != nil {
				return
			}
			if err == nil {
				res, err = ownedtable.DecodeResult(raw)
			}
			if err != nil && turn%3 == 2 {
				clock.Sleep(w.t.Context(), time.Millisecond)
			}
		}
		if res.Code != ownedtable.Applied {
			w.t.Errorf("%s: write %d is %v, where %v stands", key, n, res.Code, res.Version)
			return
		}
		expect = ownedtable.Expect{Kind: ownedtable.AtVersion, Version: res.Version}
	}
}
