package peer_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/members"
	"github.com/watershed-db/watershed/region/shard/tables"
	"github.com/watershed-db/watershed/region/wan/peer"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

// TestARemovedRegionHearsOfIt: the owner was cut off while the other region removed it. The first refusal is enough for its shard to stand
// down. Where it has removed the other one as well, the word of the higher epoch counts, and only the other side stands down.
func TestARemovedRegionHearsOfIt(t *testing.T) {
	long.Test(t, "it waits for regions to converge")
	for _, test := range []struct {
		name  string
		own   uint64 // the counter of the epoch under which the owner has removed the other region; 0: it has not
		falls string
	}{
		{"one side", 0, "a"},
		{"both, the other later", 1, "a"},
		{"both, the owner later", 3, "b"},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := peertest.New(t, peertest.Options{Timing: peer.Timing{Apart: 50 * time.Millisecond}}, "a", "b")
			w.Between("a", "b", (*peertest.Proxy).Cut)
			remove := func(at, other string, counter uint64, member election.MemberID) {
				epoch := uint64(election.EpochOf(counter, member))
				r := w.Region(at)
				r.Must(&shard.CatalogCopy{Entries: []catalog.Entry{
					{Epoch: epoch, Position: 1, Op: catalog.RegionRemoved, Name: other, Generation: catalog.GenerationOf(epoch, 1)},
				}})
				r.Must(members.NewTell(r.Replica.State().Catalog()))
			}
			remove("b", "a", 2, 2)
			if test.own > 0 {
				remove("a", "b", test.own, 1)
			}
			w.Between("a", "b", (*peertest.Proxy).Heal)
			w.Await("word of the removal", func() bool { return w.Region(test.falls).Replica.State().Removed() })
			for _, r := range w.Regions {
				st := r.Replica.State()
				if falls := r.Name == crdt.RegionID(test.falls); st.Removed() != falls || st.Owns() != (r.Name == "a" && !falls) {
					t.Errorf("%s: removed %t, owns %t", r.Name, st.Removed(), st.Owns())
				}
			}
		})
	}
}

// A region is cut off, goes on writing to tables, and is removed. When it is reached again what it took counts in
// all others, once, also what a client has tried again elsewhere in between.
func TestWritesOfARemovedRegionCountOnceWhenItIsReachedAgain(t *testing.T) {
	long.Test(t, "it waits for regions to converge")
	w := peertest.New(t, peertest.Options{Timing: peer.Timing{Apart: 50 * time.Millisecond}}, "a", "b", "c")
	beginTables(t, w)
	ra, rc := w.Region("a"), w.Region("c")
	one, two := newSession(1), newSession(2)
	rc.Must(write(rc, table.TypeUpDown, "k", one.op(table.Increment, "")))
	w.Await("the first write to arrive", func() bool { return total(t, ra, "k") == "1" && total(t, w.Region("b"), "k") == "1" })
	for _, other := range []string{"a", "b"} {
		w.Between("c", other, (*peertest.Proxy).Cut)
	}
	for range 300 {
		rc.Must(write(rc, table.TypeUpDown, "k", one.op(table.Increment, "")))
	}
	again := two.op(table.Increment, "")
	rc.Must(write(rc, table.TypeUpDown, "k", again), write(rc, table.TypeSet, "s", two.op(table.Insert, "e")))
	ra.Must(write(ra, table.TypeUpDown, "k", again))
	epoch := uint64(election.EpochOf(2, 2))
	for _, name := range []string{"a", "b"} { // the owned log, which these regions lack, brings a catalog's entries to each
		r := w.Region(name)
		r.Must(&shard.CatalogCopy{Entries: []catalog.Entry{
			{Epoch: epoch, Position: 1, Op: catalog.RegionRemoved, Name: "c", Generation: catalog.GenerationOf(epoch, 1)},
		}})
		r.Must(members.NewTell(r.Replica.State().Catalog()))
	}
	for _, other := range []string{"a", "b"} {
		w.Between("c", other, (*peertest.Proxy).Heal)
	}
	for _, name := range []string{"a", "b"} {
		w.Await("region "+name+" to have it", func() bool { return total(t, w.Region(name), "k") == "302" })
	}
	w.Await("both to hold the same", func() bool { return digest(t, ra) == digest(t, w.Region("b")) })
	w.Await("the removed region to hear of it", func() bool { return rc.Replica.State().Removed() })
	if n := total(t, ra, "k"); n != "302" {
		t.Errorf("it counts %s", n)
	}
}

// late hands over the warnings of a peer.Shard that writes came too late.
type late chan string

func (l late) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "came too late") {
		l <- string(line)
	}
	return len(line), nil
}

// What an earlier leader has taken did not come too late when its session has ended since.
func TestANewLeaderDoesNotCallARemovedRegionsTakenWritesTooLate(t *testing.T) {
	long.Test(t, "it waits for regions to converge")
	t.Parallel()
	w := peertest.New(t, peertest.Options{}, "a", "b")
	beginTables(t, w)
	ra, rb, one := w.Region("a"), w.Region("b"), newSession(1)
	w.Between("a", "b", (*peertest.Proxy).Cut) // for good: only the leaders below reach b
	for range 3 {
		rb.Must(write(rb, table.TypeUpDown, "k", one.op(table.Increment, "")))
	}
	epoch := uint64(election.EpochOf(2, 1))
	ra.Must(&shard.CatalogCopy{Entries: []catalog.Entry{
		{Epoch: epoch, Position: 1, Op: catalog.RegionRemoved, Name: "b", Generation: catalog.GenerationOf(epoch, 1)},
	}})
	ra.Must(members.NewTell(ra.Replica.State().Catalog()))
	lead := func(warnings late) (end func()) {
		id, links := ra.ID, peer.NewLinks()
		id.Members = slices.Clone(id.Members)
		id.Members[1].Addresses = []string{rb.Address}
		s := peer.New(peer.Options{Identity: id, Replica: ra.Replica, Links: links, Logger: hclog.New(&hclog.LoggerOptions{Output: warnings})})
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { s.Run(ctx) })
		return func() {
			cancel()
			running.Wait()
			if err := links.Close(); err != nil {
				t.Error(err)
			}
		}
	}
	end := lead(make(late, 10))
	w.Await("the first leader to be through", func() bool { return ra.Replica.State().Note("removed/2").Revision > 0 })
	end()
	if n := total(t, ra, "k"); n != "3" {
		t.Errorf("it counts %s", n)
	}
	ra.Must(&tables.Close{Actor: ra.Shard.Actor(), Born: one.id.Born + 1})
	rb.Must(write(rb, table.TypeUpDown, "k", one.op(table.Increment, "")))
	warnings := make(late, 10)
	defer lead(warnings)()
	select {
	case line := <-warnings:
		if !strings.Contains(line, "writes=1\n") {
			t.Errorf("one write came too late, and it says %s", line)
		}
	case <-time.After(peertest.Patience):
		t.Error("nobody says that a write came too late")
	}
}

// Whether a region holds all that another one has is found out while a third one writes without a pause.
func TestARegionIsFoundCaughtUpWhileAThirdKeepsWriting(t *testing.T) {
	w := peertest.New(t, peertest.Options{}, "a", "b", "c")
	beginTables(t, w)
	ra, rb, one := w.Region("a"), w.Region("b"), newSession(1)
	for range 3 {
		began := time.Now()
		w.Await("b to be found level with c", func() bool {
			ra.Must(write(ra, table.TypeUpDown, "k", one.op(table.Increment, "")))
			return slices.ContainsFunc(rb.Shard.Peers(), func(v peer.View) bool { return v.Region == "c" && v.Level.After(began) })
		})
	}
}
