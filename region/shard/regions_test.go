package shard

import (
	"fmt"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/members"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
)

// regionWorld is a shard whose job has a source in each of its regions.
type regionWorld struct {
	t  *testing.T
	m  *Machine
	id crdt.GenerationID
}

func newRegionWorld(t *testing.T, cfg Config, fs vfs.FS, options ...string) *regionWorld {
	j, err := job.Load("example", jobFile("{tumbling: 10ms}", append(options, "retention: 10ms")...), nil)
	if err != nil {
		t.Fatal(err)
	}
	w := &regionWorld{t, openMachine(t, cfg, fs), catalog.GenerationOf(1<<16, 1)}
	w.do(Applied, &AddGeneration{ID: w.id, Name: "count", File: j.File, Meaning: j.Meaning(), Pinned: job.PinsOf(j)})
	for _, region := range []string{"a", "b"} {
		s := sourceOf(region, 0)
		w.do(Applied, &AddSources{w.id, s.Region, []crdt.SourcePoint{{Source: s, Point: crdt.FirstPoint(s, 0)}}})
	}
	return w
}

func (w *regionWorld) do(want Code, c Command) Result {
	w.t.Helper()
	res, _, err := w.m.apply(w.m.State().Index+1, Encode(c))
	if err != nil {
		w.t.Fatalf("%T: %v", c, err)
	}
	if res.Code != want {
		w.t.Errorf("%T is %v (%s), want %v", c, res.Code, res.Reason, want)
	}
	return res
}

// move takes a region's source from one record to another.
func (w *regionWorld) move(want Code, region string, from, to, watermark int64) {
	w.t.Helper()
	s := sourceOf(region, 0)
	st, _ := w.m.State().Generation(w.id).SourceState(s)
	if st.Point.Offset != from {
		w.t.Fatalf("%s stands at %d", region, st.Point.Offset)
	}
	w.do(want, &Advance{crdt.Advance{Generation: w.id, Origin: s.Region,
		Ranges: []crdt.Range{{Source: s, From: st.Point.Mark(), To: pointOf(s, "", to, watermark)}}}})
}

func (w *regionWorld) floor() int64 {
	w.t.Helper()
	snap, err := w.m.Snapshot()
	if err != nil {
		w.t.Fatal(err)
	}
	defer snap.Close()
	h, err := snap.Floor(snap.Generation(w.id))
	if err != nil {
		w.t.Fatal(err)
	}
	return h
}

// TestARemovedRegionHoldsNothing: a region that can't be reached holds watermark and horizon until it is removed, also after a
// restart; what others still bring of it is taken; and it comes back under no circumstances.
func TestARemovedRegionHoldsNothing(t *testing.T) {
	fs := vfs.NewMem()
	w := newRegionWorld(t, twoRegions(), fs)
	w.move(Applied, "a", 0, 5, 1000)
	w.move(Applied, "b", 0, 5, 100)
	w.do(Applied, &Reach{Unreachable: []crdt.RegionID{"b"}})
	if g := w.m.State().Generation(w.id); g.Watermark != 100 || w.floor() != 90 {
		t.Errorf("watermark %d, floor %d: b holds neither", g.Watermark, w.floor())
	}
	for _, stage := range []catalog.Stage{catalog.Leaving, catalog.Removed} {
		w.do(Applied, &catalog.ChangeRegion{Epoch: 1 << 16, Region: "b", Stage: stage})
		w.do(Duplicate, &catalog.ChangeRegion{Epoch: 1 << 16, Region: "b", Stage: stage})
		w.do(Applied, members.NewTell(w.m.State().Catalog()))
	}
	w.do(Duplicate, members.NewTell(w.m.State().Catalog()))
	w.do(Refused, &catalog.ChangeRegion{Epoch: 1 << 16, Region: "b", Stage: catalog.Member})
	w.do(Refused, &catalog.ChangeRegion{Epoch: 1 << 16, Region: "a", Stage: catalog.Leaving}) // it owns the catalog
	closeMachine(t, w.m)
	cfg := twoRegions()
	w.m = openMachine(t, cfg, fs)
	defer closeMachine(t, w.m)
	st := w.m.State()
	if g := st.Generation(w.id); g.Watermark != 1000 || w.floor() != 990 {
		t.Errorf("watermark %d, floor %d: b holds one of them", g.Watermark, w.floor())
	}
	if list := st.Members(&cfg); !slices.Equal(list, []crdt.RegionID{"a"}) || st.Regions().Before(st.Catalog().RegionAt()) {
		t.Errorf("members %v", list)
	}
	w.move(Applied, "b", 5, 6, 200)
}

// TestALeavingRegionTakesNothing: what it reads of its own log is refused, what others bring is not.
func TestALeavingRegionTakesNothing(t *testing.T) {
	cfg := twoRegions()
	cfg.Self, cfg.Owner = "b", false
	w := newRegionWorld(t, cfg, vfs.NewMem())
	defer func() { closeMachine(t, w.m) }()
	w.move(Applied, "b", 0, 5, 100)
	w.do(Applied, &members.Tell{At: catalog.GenerationOf(1<<16, 2), Regions: []catalog.RegionStage{{Region: "b", Stage: catalog.Leaving}}})
	w.move(Refused, "b", 5, 6, 100)
	w.move(Applied, "a", 0, 5, 100)
	w.do(Applied, &members.Tell{At: catalog.GenerationOf(1<<16, 3), Regions: []catalog.RegionStage{{Region: "b", Stage: catalog.Member}}})
	w.move(Applied, "b", 5, 6, 100)
}

// TestARemovedRegionOwnsNothing: the owner of the shard hears that it was removed under a later epoch. Neither it nor its next leader
// emits, enters anything into the catalog or takes a record, and what nobody else may have of its log is in the ledger. What an
// earlier epoch says changes nothing; a later one takes the word back.
func TestARemovedRegionOwnsNothing(t *testing.T) {
	fs, cfg := vfs.NewMem(), twoRegions()
	w := newRegionWorld(t, cfg, fs, "emit: {from: every-region, sinks: [{kafka: {topic: out, form: rows}}]}")
	put := func(n int) []byte { return (&args{t: t}).ownedEntry(fmt.Sprintf("put/k%d/v/%d", n, n)) }
	e := election.EpochOf(1, 1)
	w.do(Applied, &ownedlog.Change{Command: election.Command{Kind: election.Append, Write: election.Write{Epoch: e,
		Prev: election.EntryID{Epoch: e, Position: 1}, Last: 4, Confirmed: 2}}, Entries: [][]byte{put(1), put(2), put(3)}})
	emits := func() bool { st := w.m.State(); return st.EmitsAny(st.Generation(w.id)) }
	if !w.m.State().Owns() || !emits() {
		t.Fatal("it owns nothing from the start")
	}
	by := uint64(election.EpochOf(2, 2))
	out := &members.Tell{At: catalog.GenerationOf(by, 9), Regions: []catalog.RegionStage{{Region: "a", Stage: catalog.Removed}}}
	w.do(Applied, out)
	for range 2 {
		w.do(Duplicate, &members.Tell{At: catalog.GenerationOf(uint64(e), 99), Regions: []catalog.RegionStage{{Region: "b", Stage: catalog.Removed}}})
		if st := w.m.State(); st.Owns() || emits() || !st.Removed() {
			t.Errorf("owns %t, emits %t, removed %t", st.Owns(), emits(), st.Removed())
		}
		w.do(Elsewhere, &catalog.JobApply{Epoch: uint64(e), Name: "more"})
		w.do(Elsewhere, &catalog.ChangeRegion{Epoch: uint64(e), Region: "b", Stage: catalog.Removed})
		w.do(Malformed, &ownedlog.Rejoin{Revision: w.m.State().Ownership().Revision, As: 5, Incarnation: 1, Alone: true})
		w.move(Refused, "a", 0, 5, 100)
		snap, err := w.m.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		ledger, err := snap.Owned()
		if err != nil {
			t.Fatal(err)
		}
		list, _, err := ledger.Conflicts(0, 10)
		if err != nil || len(list) != 2 || list[0].EntryID.Position != 4 || uint64(list[0].By) != by || string(list[1].Op.Value) != "v" || !list[1].Doubt {
			t.Errorf("the ledger holds %+v, %v", list, err)
		}
		snap.Close()
		closeMachine(t, w.m)
		w.m = openMachine(t, cfg, fs)
	}
	w.do(Applied, &members.Tell{At: catalog.GenerationOf(by, 10), Regions: []catalog.RegionStage{{Region: "a", Stage: catalog.Leaving}}})
	if !emits() || w.m.State().Removed() {
		t.Error("it is removed for ever by a word that was taken back")
	}
	closeMachine(t, w.m)
}

// TestARemovedRegionWritesNothing: a write that was in progress when the owner heard that it was removed is not taken, as nobody would ever
// confirm it, nor the ledger know of it. What another owner still sends is: it may wait for the answer to continue without this region.
func TestARemovedRegionWritesNothing(t *testing.T) {
	w := newRegionWorld(t, twoRegions(), vfs.NewMem())
	defer func() { closeMachine(t, w.m) }()
	put := func(want Code, e election.Epoch) {
		t.Helper()
		now := w.m.State().Ownership()
		write := election.Write{Epoch: e, Prev: now.Record.LastID(), Last: now.Record.Last + 1, Confirmed: now.Record.Last + 1}
		if e != write.Prev.Epoch {
			write.Control = []election.Control{{EntryID: election.EntryID{Epoch: e, Position: write.Last}, Config: now.Record.Config()}}
		}
		c := &ownedlog.Change{Revision: now.Revision, Command: election.Command{Kind: election.Append, Write: write}}
		if write.Control == nil {
			c.Entries = [][]byte{(&args{t: t}).ownedEntry("put/k/v/1")}
		}
		w.do(want, c)
	}
	put(Applied, election.EpochOf(1, 1))
	w.do(Applied, &members.Tell{At: catalog.GenerationOf(uint64(election.EpochOf(2, 2)), 9), Regions: []catalog.RegionStage{{Region: "a", Stage: catalog.Removed}}})
	put(Refused, election.EpochOf(1, 1))
	put(Applied, election.EpochOf(2, 2))
}

// TestAnAddedRegionCounts: from when the shard is told of it.
func TestAnAddedRegionCounts(t *testing.T) {
	w := newRegionWorld(t, twoRegions(), vfs.NewMem())
	defer func() { closeMachine(t, w.m) }()
	s := sourceOf("c", 0)
	add := &AddSources{w.id, "c", []crdt.SourcePoint{{Source: s, Point: crdt.FirstPoint(s, 0)}}}
	w.do(Malformed, add)
	w.do(Applied, &catalog.ChangeRegion{Epoch: 1 << 16, Region: "c", Stage: catalog.Member})
	w.do(Applied, members.NewTell(w.m.State().Catalog()))
	w.move(Applied, "a", 0, 5, 1000)
	w.move(Applied, "b", 0, 5, 1000)
	if g := w.m.State().Generation(w.id); g.Watermark != crdt.MinTime {
		t.Errorf("watermark %d without a word of c", g.Watermark)
	}
	w.do(Applied, add)
	w.move(Applied, "c", 0, 5, 500)
	if g := w.m.State().Generation(w.id); g.Watermark != 500 {
		t.Errorf("watermark %d, c's is 500", g.Watermark)
	}
}

// TestALeavingWitnessHoldsNothing: it has no sources, and no window waits for it.
func TestALeavingWitnessHoldsNothing(t *testing.T) {
	cfg := twoRegions()
	cfg.Witnesses = []crdt.RegionID{"tie"}
	w := newRegionWorld(t, cfg, vfs.NewMem())
	defer func() { closeMachine(t, w.m) }()
	for _, stage := range []catalog.Stage{catalog.Leaving, catalog.Member} {
		w.do(Applied, &catalog.ChangeRegion{Epoch: 1 << 16, Region: "tie", Stage: stage})
		w.do(Applied, members.NewTell(w.m.State().Catalog()))
	}
	w.move(Applied, "a", 0, 5, 1000)
	w.move(Applied, "b", 0, 5, 1000)
	if g := w.m.State().Generation(w.id); g.Watermark != 1000 {
		t.Errorf("watermark %d, with a witness that is leaving", g.Watermark)
	}
}

// The region has copied an entry of its successor, and has yet to hear that it no longer owns the catalog.
func TestADeposedOwnerAddsNoEntryAfterItsSuccessors(t *testing.T) {
	own, later := uint64(election.EpochOf(1, 1)), uint64(election.EpochOf(2, 2))
	w := &regionWorld{t: t, m: openMachine(t, twoRegions(), vfs.NewMem())}
	t.Cleanup(func() { _ = w.m.Close() })
	theirs := catalog.Entry{Epoch: later, Position: 1, Op: catalog.JobAdded, Name: "theirs", Generation: catalog.GenerationOf(later, 1)}
	w.do(Applied, &CatalogCopy{[]catalog.Entry{theirs}})
	w.do(Elsewhere, &catalog.ChangeRegion{Epoch: own, Region: "b", Stage: catalog.Leaving})
}
