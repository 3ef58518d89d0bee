package owner

import (
	"errors"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/members"
)

// Only a region that is the last one of its deployment owns with an epoch above one that it finds in a sink: one that was left out of the
// owned log may live, and own by it, until it is removed.
func TestOnlyTheLastRegionRaisesItsEpoch(t *testing.T) {
	w := startThree(t, slow(), time.Hour)
	w.serves("a")
	a, found := w.shards["a"], election.EpochOf(7, 2)
	refused := func(when string) {
		t.Helper()
		if err := a.Raise(t.Context(), found); !errors.Is(err, election.ErrNotAlone) {
			t.Fatalf("%s: %v, and owns by %v", when, err, a.View().Epoch)
		}
	}
	refused("with two others")
	for _, other := range []crdt.RegionID{"b", "c"} {
		awaitThat(t, "leaving "+string(other)+" out", func() bool { return a.Leave(t.Context(), other) == nil })
	}
	refused("with two that were left out")
	told := &members.Tell{At: catalog.GenerationOf(1<<16, 1), Regions: []catalog.RegionStage{{Region: "b", Stage: catalog.Removed}, {Region: "c", Stage: catalog.Removed}}}
	if _, err := w.replica["a"].Submit(t.Context(), told, shard.Encode(told))(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := a.Raise(t.Context(), found); err != nil {
		t.Fatal(err)
	}
	if v := a.View(); v.Epoch != election.EpochOf(8, 1) || !v.Serves {
		t.Errorf("it owns by %v, and serves: %v", v.Epoch, v.Serves)
	}
}

// A region that is the only voter begins another epoch when a node leads for the first time since it was started: the disks may be an old copy,
// and others may hold what the region wrote since. Later the node continues under the same epoch.
func TestALoneOwnerBeginsANewEpochAfterARestart(t *testing.T) {
	w := startThree(t, slow(), time.Hour)
	w.serves("a")
	a := w.shards["a"]
	for _, other := range []crdt.RegionID{"b", "c"} {
		awaitThat(t, "leaving "+string(other)+" out", func() bool { return a.Leave(t.Context(), other) == nil })
	}
	before := a.View().Epoch
	for _, started := range []bool{false, true} {
		led := a.current()
		if started {
			a.sure.Store(false)
		}
		w.clocks["a"].setTrusted(false)
		awaitThat(t, "the end of a leadership", func() bool { return a.current() != led })
		w.clocks["a"].setTrusted(true)
		w.serves("a")
		if e := a.View().Epoch; e > before != started {
			t.Errorf("just started: %v; it owned by %v, and owns by %v", started, before, e)
		}
	}
}
