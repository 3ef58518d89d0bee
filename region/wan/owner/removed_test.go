package owner

import (
	"errors"
	"testing"
	"time"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/members"
)

// TestARemovedRegionServesNothing: the owner has a lease for a minute and hears that its region was removed. Reads and writes are refused
// from then on, with the reason, and one that waits to be confirmed is not acknowledged.
func TestARemovedRegionServesNothing(t *testing.T) {
	w := startThree(t, slow(), time.Hour)
	w.serves("a")
	if x := <-w.write1("a", putOf("k", 0), false); x.err != nil {
		t.Fatal(x.err)
	}
	w.hold("b")
	w.hold("c")
	waiting := w.write1("a", putOf("k", 1), true)
	a := w.shards["a"]
	awaitThat(t, "the write", func() bool { return w.replica["a"].State().Ownership().Record.Last == 3 })
	out := &members.Tell{At: catalog.GenerationOf(uint64(election.EpochOf(2, 2)), 1),
		Regions: []catalog.RegionStage{{Region: "a", Stage: catalog.Removed}}}
	if _, err := w.replica["a"].Submit(t.Context(), out, shard.Encode(out))(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := a.Read(); !errors.Is(err, ErrRemoved) {
		t.Errorf("a read: %v", err)
	}
	for _, quorum := range []bool{false, true} {
		if x := <-w.write1("a", putOf("k", 2), quorum); !errors.Is(x.err, ErrRemoved) { // nor may it seem that it was perhaps taken
			t.Errorf("a write after it: %v", x.err)
		}
	}
	if x := <-waiting; x.err == nil {
		t.Error("a write that nobody else holds was acknowledged")
	}
	awaitThat(t, "the end of its part", func() bool { return !a.Leads() })
	if x := <-w.write1("a", putOf("k", 3), true); !errors.Is(x.err, ErrRemoved) {
		t.Errorf("a write: %v", x.err)
	}
	if v := a.View(); !v.Removed || v.Serves || v.Owner != "" {
		t.Errorf("%+v", v)
	}
}
