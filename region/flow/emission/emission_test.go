package emission

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestRowsGoOutOnWatermarkAndAgainWhenTheyChange(t *testing.T) {
	m, s := newMachine(t), &sink{}
	defer start(m, s)()
	m.advance("a", "x", 5, 15)
	m.advance("b", "y", 6, 25)
	await(t, "window 10 is sent", func() bool { return m.settled(10) })
	check(t, s, `-.010 x "n":1,"revision":1,"complete":true`, `-.010 y "n":1,"revision":1,"complete":true`)
	m.advance("a", "x", 7, 15)
	await(t, "the change is sent", func() bool { return m.settled(10) && len(s.taken()) == 3 })
	m.advance("a", "x", 8, 15) // n = 3: having hides it
	await(t, "it is taken back", func() bool { return m.settled(10) && len(s.taken()) == 4 })
	m.advance("a", "z", 12, 35)
	await(t, "window 20 is sent", func() bool { return m.settled(20) })
	check(t, s, `-.010 x "n":1,"revision":1,"complete":true`, `-.010 y "n":1,"revision":1,"complete":true`,
		`-.010 x "n":2,"revision":2,"complete":true`, `-.010 x "revision":3,"retracted":true`,
		`.010-.020 z "n":1,"revision":1,"complete":true`)
}

func TestUnreachableRegionsAreLeftOutAndCorrected(t *testing.T) {
	m, s := newMachine(t), &sink{}
	defer start(m, s)()
	m.advance("a", "x", 5, 15)
	m.must(&shard.Reach{Unreachable: []crdt.RegionID{"b"},
		Excluded: []shard.Exclusion{{Generation: m.id, Regions: []crdt.RegionID{"b"}}}})
	await(t, "the incomplete row is sent", func() bool { return len(s.taken()) == 1 })
	m.must(&shard.Reach{})
	m.advance("b", "x", 6, 25)
	await(t, "the complete row is sent", func() bool { return m.settled(10) })
	got := s.taken()
	if got[0] != `-.010 x "n":1,"revision":1,"complete":false` || got[len(got)-1] != `-.010 x "n":2,"revision":2,"complete":true` {
		t.Errorf("the sink holds %q", got)
	}
}

func TestAChangeWhileABatchIsUnderWayIsSentAfterIt(t *testing.T) {
	m, s := newMachine(t), &sink{hold: make(chan struct{}), wrote: make(chan struct{}, 16)}
	defer start(m, s)()
	m.advance("a", "x", 5, 15)
	m.advance("b", "y", 6, 25)
	<-s.wrote
	m.advance("a", "x", 7, 15)
	close(s.hold)
	await(t, "both are sent", func() bool { return m.settled(10) && len(s.taken()) == 3 })
	check(t, s, `-.010 x "n":1,"revision":1,"complete":true`, `-.010 y "n":1,"revision":1,"complete":true`,
		`-.010 x "n":2,"revision":2,"complete":true`)
}

func TestTheNextLeaderSendsWhatItsPredecessorLeftOpen(t *testing.T) {
	m, s := newMachine(t), &sink{hold: make(chan struct{}), wrote: make(chan struct{}, 16)}
	stop := start(m, s)
	m.advance("a", "x", 5, 15)
	m.advance("b", "y", 6, 25)
	<-s.wrote
	stop()
	if o := m.generation().Outbox; o.Open == nil {
		t.Fatal("no plan is open after the leader died in the middle of a batch")
	}
	next := &sink{cursors: s.cursors}
	defer start(m, next)()
	await(t, "the open plan is closed", func() bool { return m.settled(10) })
	check(t, next, `-.010 x "n":1,"revision":1,"complete":true`, `-.010 y "n":1,"revision":1,"complete":true`)
}

func TestASinkThatFailsIsTriedAgain(t *testing.T) {
	m, s := newMachine(t), &sink{fail: fmt.Errorf("broker down"), wrote: make(chan struct{}, 1024)}
	defer start(m, s)()
	m.advance("a", "x", 5, 15)
	m.advance("b", "y", 6, 25)
	<-s.wrote
	<-s.wrote
	s.set(nil)
	await(t, "the rows are sent", func() bool { return m.settled(10) })
	check(t, s, `-.010 x "n":1,"revision":1,"complete":true`, `-.010 y "n":1,"revision":1,"complete":true`)
}

// Writers die around their commits, at random, while records come, late ones too: of every row each revision is there once and
// rising, and the last one is what the shard holds.
func TestEveryRevisionIsThereOnce(t *testing.T) {
	m := newMachine(t)
	random := rand.New(rand.NewPCG(1, 2))
	deaths := 0
	s := &sink{die: func(bool) bool {
		dies := deaths == 0 || deaths < 30 && random.IntN(3) == 0 // there may be few commits
		if dies {
			deaths++
		}
		return dies
	}}
	stop := start(m, s)
	input := rand.New(rand.NewPCG(3, 4))
	const ends = 12
	for i := range 10 * ends {
		at := int64(max(0, i-input.IntN(30)))
		m.advance("a", string(rune('u'+input.IntN(4))), at, int64(i))
		m.advance("b", string(rune('u'+input.IntN(4))), at, int64(i))
		if i%20 == 19 { // the leader changes
			await(t, "something is sent", func() bool { return m.generation().Outbox.Last > 0 })
			stop()
			stop = start(m, s)
		}
	}
	await(t, "all is sent", func() bool { return m.settled(10 * (ends - 1)) })
	stop()
	if deaths == 0 {
		t.Error("no writer has died")
	}
	last := map[string]string{}
	revisions := map[string]int{}
	for _, v := range s.taken() {
		id, rest, _ := strings.Cut(v, ` "`)
		_, after, _ := strings.Cut(rest, `revision":`)
		n, err := strconv.Atoi(after[:strings.IndexByte(after, ',')])
		if err != nil {
			t.Fatal(err)
		}
		if n <= revisions[id] {
			t.Errorf("%s comes after revision %d", v, revisions[id])
		}
		last[id], revisions[id] = v, n
	}
	for id, v := range m.rows() {
		if last[id] != v {
			t.Errorf("the last that was sent is %q, the shard holds %q", last[id], v)
		}
	}
}

// rows returns the rows of closed windows as the sink is to have them in the end.
func (m *machine) rows() map[string]string {
	m.t.Helper()
	snap, err := m.Snapshot()
	if err != nil {
		m.t.Fatal(err)
	}
	defer snap.Close()
	g, byID := snap.Generation(m.id).For(sinks.KafkaKind), map[string]string{}
	err = snap.Rows(g.StageView, rows.Span{From: crdt.MinTime, To: g.Outbox.Full}, func(row *rows.Row) error {
		v := short(rows.NewJSON(m.j.First()).AppendRow(nil, row, true))
		id, _, _ := strings.Cut(v, ` "`)
		byID[id] = v
		return nil
	})
	if err != nil || len(byID) == 0 {
		m.t.Fatalf("%d rows: %v", len(byID), err)
	}
	return byID
}

// A region that was taken over from finds rows of the newer epoch in the sink, and writes nothing.
func TestARegionThatFindsANewerEpochInTheSinkWritesNothing(t *testing.T) {
	m := newMachine(t)
	theirs := cursor{Epoch: uint64(m.State().Epoch()) + 1<<16, Member: 2, N: 7, Index: 70}
	s, registry := &sink{cursors: []string{theirs.String()}}, prometheus.NewRegistry()
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { New(Config{Replica: m, Sinks: s, Metrics: NewMetrics(registry)}).Run(ctx, nil) })
	m.advance("a", "x", 5, 15)
	m.advance("b", "y", 6, 25)
	await(t, "the region stands down, or sends", func() bool {
		shown, err := registry.Gather()
		return err != nil || strings.Contains(fmt.Sprint(shown), "newer_epoch") || len(s.taken()) > 0
	})
	cancel()
	running.Wait()
	check(t, s)
	if s.cursors[0] != theirs.String() {
		t.Errorf("the cursor is %q now", s.cursors[0])
	}
}

// The only region there is goes on above an epoch that nobody owns any more; one that may have another beside it does not, nor one whose
// state is an old copy.
func TestOnlyALoneRegionGoesOnAboveAnEpochThatNobodyOwns(t *testing.T) {
	for name, c := range map[string]struct {
		member  election.MemberID
		refused error
		goesOn  bool
	}{
		"alone":       {2, nil, true},
		"not alone":   {2, election.ErrNotAlone, false},
		"an old copy": {1, nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			theirs := cursor{Epoch: uint64(m.State().Epoch()) + 5<<16 + 1, Member: c.member, N: 7, Index: 70}
			s, registry := &sink{cursors: []string{theirs.String()}}, prometheus.NewRegistry()
			raise := ownerFunc(func(_ context.Context, above election.Epoch) error {
				if c.refused == nil {
					m.own(above.Next(1))
				}
				return c.refused
			})
			ctx, cancel := context.WithCancel(t.Context())
			var running sync.WaitGroup
			running.Go(func() {
				New(Config{Replica: m, Sinks: s, Metrics: NewMetrics(registry)}).Run(ctx, raise)
			})
			m.advance("a", "x", 5, 15)
			m.advance("b", "y", 6, 25)
			await(t, "the region stands down, or sends", func() bool {
				shown, err := registry.Gather()
				return err != nil || strings.Contains(fmt.Sprint(shown), "newer_epoch") || m.settled(10)
			})
			cancel()
			running.Wait()
			now, err := parseCursor(s.cursors[0])
			if err != nil || (now.Epoch > theirs.Epoch) != c.goesOn || (len(s.taken()) > 0) != c.goesOn {
				t.Errorf("the cursor is %q now, after %q, and the sink holds %v: %v", s.cursors[0], theirs, s.taken(), err)
			}
		})
	}
}

type ownerFunc func(ctx context.Context, above election.Epoch) error

func (f ownerFunc) Raise(ctx context.Context, above election.Epoch) error { return f(ctx, above) }

// own has the region own the shard again, with a higher epoch that a quorum knows of.
func (m *machine) own(e election.Epoch) {
	m.claim(e)
	m.confirm()
}

// claim has the region own the shard again, with a higher epoch.
func (m *machine) claim(e election.Epoch) {
	m.change(election.Command{Kind: election.Promise, Epoch: e})
	rec := m.State().Ownership().Record
	first := election.EntryID{Epoch: e, Position: rec.Last + 1}
	m.change(election.Command{Kind: election.Append, Write: election.Write{Epoch: e, Prev: rec.LastID(),
		Control: []election.Control{{EntryID: first, Config: rec.Config()}}, Last: first.Position}})
}

// confirm tells the region that a quorum holds all that it has written.
func (m *machine) confirm() {
	rec := m.State().Ownership().Record
	m.change(election.Command{Kind: election.Append, Write: election.Write{Epoch: rec.Promised, Prev: rec.LastID(), Last: rec.Last,
		Confirmed: rec.Last}})
}

func (m *machine) change(c election.Command) {
	m.must(&ownedlog.Change{Revision: m.State().Ownership().Revision, Command: c})
}

// Before a shard is handed over nothing is on its way to the sinks, and it goes on where that comes to nothing.
func TestNothingIsSentWhileItIsHeld(t *testing.T) {
	m, s := newMachine(t), &sink{hold: make(chan struct{}), wrote: make(chan struct{}, 16)}
	e := New(Config{Replica: m, Sinks: s})
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { e.Run(ctx, nil) })
	defer running.Wait()
	defer cancel()
	m.advance("a", "x", 5, 15)
	m.advance("b", "y", 6, 25)
	<-s.wrote
	s.mu.Lock()
	writer := s.owner
	s.mu.Unlock()
	release, err := e.Hold(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := writer.Commit(t.Context(), "late"); !errors.Is(err, errGone) {
		t.Errorf("what was on its way when it was held can still be committed: %v", err)
	}
	m.advance("b", "x", 7, 26)
	if len(s.wrote) > 0 {
		t.Error("rows are sent while that is held")
	}
	close(s.hold)
	release()
	await(t, "it goes on", func() bool { return m.settled(10) })
	check(t, s, `-.010 x "n":2,"revision":2,"complete":true`, `-.010 y "n":1,"revision":1,"complete":true`)
}

// A region that owns the shard again sends under its new epoch what it had sent for good under the one before: another region may have
// owned the shard in between.
func TestWhoeverOwnsAgainSendsAgain(t *testing.T) {
	m, s := newMachine(t), &sink{}
	defer start(m, s)()
	m.advance("a", "x", 5, 15)
	m.advance("b", "y", 6, 15)
	await(t, "both rows are sent", func() bool { return m.settled(10) && len(s.taken()) == 2 })
	m.own(m.State().Epoch().Next(2).Next(1))
	await(t, "both are sent again", func() bool { return m.settled(10) && len(s.taken()) == 4 })
	if e := uint64(m.State().Epoch()); s.epochs[2] != e || s.epochs[3] != e {
		t.Errorf("they are sent under the epochs %d, and %d is in force", s.epochs, e)
	}
}

// A region that is the only voter begins another epoch whenever it was started: nobody can have owned the shard in between.
func TestAnOwnerThatBeginsAnewSendsNothingAgain(t *testing.T) {
	m, s := newMachine(t), &sink{}
	now := time.Duration(0)
	lead := func(events ...election.Event) {
		st := election.Lead(m.State().Ownership().Record, election.Default(), 1, now)
		for _, e := range append(events, election.Tick{}) {
			now += time.Minute
			var out election.Effects
			if st, out = st.Step(e, now); out.Refused != nil {
				t.Fatal(out.Refused)
			}
			for _, c := range out.Commands {
				m.change(c)
			}
		}
	}
	lead(election.Force{Remove: []election.MemberID{2}})
	defer start(m, s)()
	m.advance("a", "x", 5, 15)
	m.advance("b", "y", 6, 15)
	await(t, "both rows are sent", func() bool { return m.settled(10) })
	before := m.State().Epoch()
	lead(election.Anew{Leap: 1})
	if m.State().Epoch() <= before {
		t.Fatalf("it owned by %v, and owns by %v", before, m.State().Epoch())
	}
	m.advance("a", "x", 15, 25)
	m.advance("b", "x", 15, 25)
	await(t, "the next window is sent", func() bool { return m.settled(20) })
	check(t, s, `-.010 x "n":1,"revision":1,"complete":true`, `-.010 y "n":1,"revision":1,"complete":true`, `.010-.020 x "n":2,"revision":2,"complete":true`)
}

// A region that no quorum knows to be the owner sends nothing: the next owner might not know of it either.
func TestAnOwnerThatNoQuorumKnowsOfSendsNothing(t *testing.T) {
	m, s, registry := newMachine(t), &sink{}, prometheus.NewRegistry()
	m.claim(m.State().Epoch().Next(1))
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { New(Config{Replica: m, Sinks: s, Metrics: NewMetrics(registry)}).Run(ctx, nil) })
	defer running.Wait()
	defer cancel()
	m.advance("a", "x", 5, 15)
	m.advance("b", "y", 6, 15)
	await(t, "the rows wait, or are sent", func() bool {
		shown, err := registry.Gather()
		return err != nil || strings.Contains(fmt.Sprint(shown), "no_quorum") || len(s.taken()) > 0
	})
	check(t, s)
	m.confirm()
	await(t, "the rows are sent", func() bool { return m.settled(10) })
	check(t, s, `-.010 x "n":1,"revision":1,"complete":true`, `-.010 y "n":1,"revision":1,"complete":true`)
}

// After a state join any row may have changed, but those that no source could change any more.
func TestAStateJoinRepeatsNothingThatWasSettled(t *testing.T) {
	m, s := newMachine(t), &sink{}
	defer start(m, s)()
	m.advance("a", "x", 5, 25)
	m.advance("a", "x", 15, 25)
	m.advance("b", "y", 16, 25)
	await(t, "all is sent", func() bool { return m.settled(20) })
	m.findUnreadable()
	m.join("b", 45)
	m.advance("a", "x", 35, 45)
	await(t, "it goes on", func() bool { return m.settled(40) })
	check(t, s, `-.010 x "n":1,"revision":1,"complete":true`, `.010-.020 x "n":1,"revision":1,"complete":true`,
		`.010-.020 y "n":1,"revision":1,"complete":true`, `.030-.040 x "n":1,"revision":1,"complete":true`)
}

// join replaces what a region contributes by nothing, up to a later point with watermark w.
func (m *machine) join(r crdt.RegionID, w int64) {
	m.t.Helper()
	res, err := m.Propose(context.Background(), &shard.StagingBegin{Generation: m.id, Origin: r})
	if err != nil {
		m.t.Fatal(err)
	}
	s := source(r)
	at, _ := m.State().Generation(m.id).SourceState(s)
	m.must(&shard.Install{Install: crdt.Install{Generation: m.id, Origin: r, Copy: res.Copy, Horizon: crdt.MinTime,
		To: crdt.Frontier{s: at.Point.After(at.Point.Offset, crdt.Hash{9}, w, crdt.Filtered)}},
		Confirmed: []shard.SourceMark{{Source: s, Mark: at.Point.Mark()}}})
}

// However long the keys of changed rows are, each change is sent once.
func TestChangesOfLongKeysAreSentOnce(t *testing.T) {
	t.Parallel()
	m, s := newMachine(t), &sink{}
	defer start(m, s)()
	m.advance("a", "x", 5, 15)
	m.advance("b", "y", 6, 25)
	await(t, "window 10 is sent", func() bool { return m.settled(10) })
	a, long, rows := crdt.Advance{Generation: m.id, Origin: "a"}, strings.Repeat("k", 16_000), maxDone/16_000+100
	for i := range rows {
		a.Deltas = append(a.Deltas, m.delta("a", fmt.Sprintf("%06d", i)+long, 5))
	}
	m.take(a, 15)
	await(t, "the changes are sent", func() bool { return m.settled(10) })
	if sent := len(s.taken()) - 2; sent != rows {
		t.Errorf("%d rows were sent for %d changes", sent, rows)
	}
}
