package shard

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/internal/state/outbox"
)

// A replaced generation is deleted by what its siblings have finished, and the search for a lost owner's rows needs its cells.
func TestNothingIsFinishedWhileALostOwnersRowsAreInDoubt(t *testing.T) {
	g := &Generation{outboxes: outbox.Set{{Full: 60}, {Outlet: "files", Full: 120}}}
	if got := g.Finished(); got != 60 {
		t.Errorf("finished up to %d, want 60", got)
	}
	g.outboxes[1].Doubt = 7
	if got := g.Finished(); got != crdt.MinTime {
		t.Errorf("in doubt, it has finished up to %d", got)
	}
}
