package outbox

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/shardtest"
)

// generation has an outbox beside what was written of it, and what a shard knows of the generation.
type generation struct {
	*shardtest.Shard
	box    State
	index  uint64
	emits  bool
	behind bool
	clock  int64
}

func newGeneration(t *testing.T) *generation {
	return &generation{Shard: shardtest.New(t), box: New(), emits: true, clock: 30}
}

// Marks implements Shard. The outboxes of these tests have dirty rows.
func (g *generation) Marks(_, _ []byte) *keyspace.Names { panic("a mark") }

func (g *generation) Wipe(from, to []byte) { g.Clear(from, to) }

func (g *generation) Reached(crdt.Frontier) bool { return !g.behind }

func (g *generation) Latest() int64 { return g.clock }

var (
	id       = crdt.GenerationID{1}
	tens     = keyspace.Window{Kind: keyspace.Tumbling, Size: 10}
	tumbling = plan.New(plan.Plan{Stages: []*plan.Stage{{Window: tens, Body: &plan.Windows{Window: tens}}}})
	epoch    = election.EpochOf(2, 1)
)

// do carries a command out, which must be refused as is said, "" for not at all. What was written must make the same marks again.
func (g *generation) do(want string, command func(s *Step)) {
	g.T.Helper()
	g.index++
	g.Ended = ""
	command(&Step{Shard: g, State: &g.box, Generation: id, Stage: tumbling.Last(), Sources: g, Index: g.index, Horizon: 0, Watermark: g.clock, PartialWatermark: g.clock,
		Emits: g.emits, Epoch: epoch})
	if !strings.HasPrefix(g.Ended, want) || want == "" && g.Ended != "" {
		g.T.Errorf("command %d: %q, want %q", g.index, g.Ended, want)
	}
	stored := New()
	in := &catalog.Reader{Reader: wire.Reader{B: g.box.Append(nil)}}
	stored.Read(in)
	for key, value := range g.Values {
		stored.load(&catalog.Reader{Reader: wire.Reader{B: []byte(key[len(stored.key(id)):])}}, &catalog.Reader{Reader: wire.Reader{B: []byte(value)}})
	}
	if stored.Note(); in.Done() != nil || dirtyRowsOf(&stored) != dirtyRowsOf(&g.box) {
		g.T.Errorf("command %d: stored are %+v, want %+v: %v", g.index, stored, g.box, in.Err)
	}
}

func dirtyRowsOf(o *State) string {
	return fmt.Sprint(o.dirty.index, o.dirty.ends, o.DirtyBytes(), o.Pending, o.Oldest)
}

// change is a record of key k at a time.
func change(time int64) func(s *Step) {
	return func(s *Step) { s.touchWindows(crdt.Slot{Time: time, Key: []byte("k")}) }
}

func planTo(n uint64, to int64) func(s *Step) {
	return func(s *Step) { s.OpenBatch(&Batch{Generation: id, N: n, To: to}) }
}

func done(n, index uint64, marks ...DirtyRow) func(s *Step) {
	return func(s *Step) { s.Done(&Done{Generation: id, N: n, Index: index, Dirty: marks}) }
}

// TestARowThatChangesWhileItIsSentIsSentAgain: its mark is of a later index than the view that the batch was made from.
func (*generation) SourcePoints() []crdt.SourcePoint { return nil }

func TestARowThatChangesWhileItIsSentIsSentAgain(t *testing.T) {
	g := newGeneration(t)
	g.do("", change(10))
	if g.box.Pending != 0 {
		t.Errorf("%d marks before anything was planned", g.box.Pending)
	}
	g.do("it must end in", planTo(1, 40))
	g.do("", planTo(1, 20))
	g.do("duplicate", planTo(1, 20))
	g.do("plan 1 is open", planTo(2, 30))
	view := g.index
	g.do("", change(10))
	end := g.box.Oldest
	g.do("its rows must be of an index", done(1, 1))
	g.do("", done(1, view, DirtyRow{End: end, Key: []byte("k")}))
	if g.box.Full != 20 || g.box.Pending != 1 || g.box.Sent() != end-1 {
		t.Errorf("%+v, sent up to %d", g.box, g.box.Sent())
	}
	g.do("", planTo(2, 20))
	view = g.index
	g.do("", func(*Step) {})
	g.do("", done(2, view, DirtyRow{End: end, Key: []byte("k")}))
	if g.box.Pending != 0 || g.box.Sent() != 20 {
		t.Errorf("%+v, sent up to %d", g.box, g.box.Sent())
	}
	g.do("nothing is left to send", planTo(3, 20))
}

// Then it continues from there; without a handover it sends everything.
func TestANewOwnerSendsNothingBeforeItKnowsWhatWasSent(t *testing.T) {
	for _, told := range []bool{true, false} {
		g := newGeneration(t)
		g.do("", func(s *Step) { s.Succeed("b", false) })
		g.do("what region b has sent is not known yet", planTo(1, 20))
		if g.box.Sent() != crdt.MinTime {
			t.Error("the horizon does not wait for the successor")
		}
		step, want := InheritNothing, int64(crdt.MinTime)
		if told {
			g.behind = true
			inherit := func(s *Step) {
				s.Inherit(&Inherit{Generation: id, Epoch: epoch, Step: InheritCursors, Full: 20, Partial: 20})
			}
			g.do("the shard is behind", inherit)
			g.behind = false
			g.do("", inherit)
			g.do("", change(10))
			step, want = InheritEnd, 20
		}
		c := &Inherit{Generation: id, Epoch: epoch, Step: step, Since: g.box.Since}
		g.do("", func(s *Step) { s.Inherit(c) })
		if g.box.Full != want || g.box.From != "" || told != (g.box.Pending == 1) {
			t.Errorf("told: %t, %+v", told, g.box)
		}
	}
}
