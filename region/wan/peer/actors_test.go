package peer_test

import (
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/region/shard/tables"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

// A region whose disks may be old gives no numbers before every region that answers has told what it holds of them, however long that takes;
// one that says nothing is not waited for.
func TestARegionNumbersNoWritesBeforeReachablePeersHaveReported(t *testing.T) {
	t.Parallel()
	const silence = 300 * time.Millisecond
	w := peertest.New(t, peertest.Options{Vouched: true}, "a", "b")
	beginTables(t, w)
	ra, rb := w.Region("a"), w.Region("b")
	since := time.Now()
	said := func(what string) bool {
		err := ra.Shard.CheckRecovered(silence)
		return err != nil && strings.Contains(err.Error(), what)
	}
	// On a busy machine the other region may be silent in between, and is then rightly not waited for.
	w.Await("the other region to be waited for longer than silence is told by", func() bool {
		return ra.Shard.Peers()[0].Heard.Sub(since) > 2*silence && said("waiting for region b to confirm")
	})
	forgotten := newSession(1).op(table.Increment, "")
	c := write(ra, table.TypeUpDown, "k", forgotten)
	w.Await("region a's beginning to arrive", func() bool { return rb.Replica.State().Tables().Tips[c.Actor].Position == 1 })
	rb.Must(&tables.Forward{Actor: c.Actor, Tip: table.Tip{Position: 2}, Op: &tables.Op{Table: c.Table, Type: c.Type, Key: c.Key, Op: c.Op}})
	rb.Shard.Vouch(time.Now(), 2*time.Hour)
	w.Await("what was forgotten to be back", func() bool { return ra.Shard.CheckRecovered(silence) == nil })
	if n := total(t, ra, "k"); n != "1" {
		t.Errorf("numbers are given when the region counts %s", n)
	}
}

// A region that nobody hears is not waited for longer than silence is told by.
func TestACutOffRegionNumbersWritesAfterTheSilenceTimeout(t *testing.T) {
	w := peertest.New(t, peertest.Options{Vouched: true}, "a", "b")
	w.Between("a", "b", (*peertest.Proxy).Cut)
	ra := w.Region("a")
	w.Await("numbers to be given", func() bool { return ra.Shard.CheckRecovered(300*time.Millisecond) == nil })
}
