package shard

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// A replaced generation is deleted by what its siblings have finished, and the search for a lost owner's rows needs its cells.
func TestNothingIsFinishedWhileALostOwnersRowsAreInDoubt(t *testing.T) {
	st := new(State)
	w := newRegionWorld(t, twoRegions(), vfs.NewMem(), topicAndTable)
	defer closeMachine(t, w.m)
	p := w.m.State().Generation(w.id).Plan
	g := &Generation{Plan: p, outboxes: outbox.Set{{Full: 60}, {Outlet: "files", Full: 120}}}
	if got := st.Finished(g); got != 60 {
		t.Errorf("finished up to %d, want 60", got)
	}
	g.outboxes[1].Doubt = 7
	if got := st.Finished(g); got != crdt.MinTime {
		t.Errorf("in doubt, it has finished up to %d", got)
	}
}
