package peer_test

import (
	"context"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/region/peer/peertest"
)

// Two regions have worked one source at the same time, in pieces that fit nowhere: the log says that one's point lies on the
// other's way, and its state is taken.
func TestRegionsThatWorkedOneSourceAgreeAgain(t *testing.T) {
	long.Test(t, "it waits for regions to converge")
	asked := make(chan crdt.Mark, 64)
	prove := func(_ context.Context, _ crdt.GenerationID, s crdt.Source, from, to crdt.Mark) (bool, error) {
		select {
		case asked <- from:
		default:
		}
		return from == peertest.Point(s, "x", from.Offset).Mark() && to == peertest.Point(s, "x", to.Offset).Mark(), nil
	}
	w := peertest.New(t, peertest.Options{Prove: prove}, "a", "b")
	j := peertest.NewJob(t, 1, peertest.File())
	a, b, source := w.Region("a"), w.Region("b"), peertest.Source("a", 0)
	w.Between("a", "b", (*peertest.Proxy).Cut)
	for _, r := range []*peertest.Region{a, b} {
		r.Must(j.Add, j.Sources("a", 1), j.Sources("b", 1), j.Step(source, "x", 0, 2, "k"))
	}
	a.Must(j.Step(source, "x", 2, 7, "k"), j.Step(source, "x", 7, 30, "k"))
	b.Must(j.Step(source, "x", 2, 9, "k"))
	if ahead := b.Shard.Ahead(j.ID, true); len(ahead) > 0 {
		t.Errorf("of a region that is cut off: %v", ahead)
	}
	if ahead := b.Shard.Ahead(j.ID, false); len(ahead) != 2 {
		t.Errorf("before a region was heard %v may be ahead, want all", ahead)
	}
	w.Between("a", "b", (*peertest.Proxy).Heal)
	w.Await("both to hold the same", func() bool { return a.Dump(j) == b.Dump(j) })
	if from := <-asked; from.Offset != 7 {
		t.Errorf("the log was read from %d on", from.Offset)
	}
	b.Must(j.Step(source, "x", 30, 31, "k"))
	w.Await("what another region took of its source", func() bool { return a.Dump(j) == b.Dump(j) })
}
