package peer_test

import (
	"testing"
	"time"

	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

func TestNoWindowIsCompletedByTheIdleFlagOfASilentRegion(t *testing.T) {
	w := peertest.New(t, peertest.Options{Vouched: true}, "a", "b")
	j := peertest.NewJob(t, 1, peertest.File())
	for _, r := range w.Regions {
		r.Shard.Vouch(time.Now(), time.Hour)
		r.Must(j.Add, j.Sources(string(r.Name), 1))
	}
	ra, a, b := w.Region("a"), peertest.Source("a", 0), peertest.Source("b", 0)
	ra.Must(j.Step(a, "x", 0, 50, "k"))
	w.Region("b").Must(j.Step(b, "x", 0, 50, "k"))
	w.AwaitAlike(j)
	ra.Must(&shard.Idle{Generation: j.ID, Idle: true, Sources: []shard.SourceMark{{Source: b, Mark: peertest.Point(b, "x", 50).Mark()}}})

	w.Between("a", "b", (*peertest.Proxy).Cut)
	w.Await("b to be silent", func() bool { return !ra.Shard.Contacts()[0].Current(time.Now()) })
	ra.Must(j.Step(a, "x", 50, 90, "k"))
	if got := ra.Replica.State().Generation(j.ID).Watermark; got != 5000 {
		t.Errorf("the watermark is %d, and b may have records from 5000 on", got)
	}
}
