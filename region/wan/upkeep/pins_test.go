package upkeep_test

import (
	"context"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/members"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
	"github.com/watershed-db/watershed/region/wan/upkeep"
)

// Neither the Raft log nor Kafka reaches back to a cut, and the ring of marks has turned over several times.
func TestARegionComesBackAfterCutsOfAnyLength(t *testing.T) {
	long.Test(t, "it plays many random histories")
	const ring = 16 // an era has one mark
	w := peertest.New(t, peertest.Options{Marks: ring, Group: func(c *group.Config) { c.TrailingEntries = 1 },
		Lead: func(ctx context.Context, r *peertest.Region) {
			upkeep.Run(ctx, upkeep.Options{Replica: r.Replica, Peers: r.Shard, Every: 5 * time.Millisecond})
		}}, "a", "b")
	j, source, a := peertest.NewJob(t, 1, peertest.File()), peertest.Source("a", 0), w.Region("a")
	for _, r := range w.Regions {
		r.Must(j.Add, j.Sources(string(r.Name), 1))
	}
	kept := func() shard.Ring { return a.Replica.State().Generation(j.ID).Eras("a") }
	pin := func() (shard.Pin, bool) { return kept().Pin("b") }
	at := int64(0)
	advance := func(n int) {
		for range n {
			a.Must(j.Step(source, "x", at, at+1, "k"))
			at++
		}
	}
	for range 2 {
		advance(ring / 2)
		w.Await("the pin to follow the region", func() bool { p, _ := pin(); return p.At+ring/8 >= kept().Kept })
		advance(2) // the region may take these without saying so
		w.Between("a", "b", (*peertest.Proxy).Cut)
		advance(3 * ring / 2)
		w.Await("a pin", func() bool { _, ok := pin(); return ok })
		advance(2 * ring)
		if err := a.Host.Group(0).Snapshot(); err != nil {
			t.Fatal(err)
		}
		w.Between("a", "b", (*peertest.Proxy).Heal)
		w.AwaitAlike(j)
	}
	if v := w.Region("b").Shard.Peers()[0]; v.Joined == 0 || v.Refusals > 0 {
		t.Errorf("%d bytes of states were taken, and %d states refused", v.Joined, v.Refusals)
	}
	a.Must(&members.Tell{At: catalog.GenerationOf(1<<16|1, 9), Regions: []catalog.RegionStage{{Region: "b", Stage: catalog.Removed}}})
	w.Await("the pin of a removed region to go", func() bool { _, ok := pin(); return !ok })
}
