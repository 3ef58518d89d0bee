package peer_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/table"
	tabledef "github.com/watershed-db/watershed/keyspace/table"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard/tables"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

var (
	largeSet  = tables.Live{ID: testTable(table.TypeSet), Def: tabledef.Def{Name: "large", Type: tabledef.Set, MaxBytes: 1 << 16, Parts: 256}}
	tellLarge = &tables.Tell{At: largeSet.ID, Live: []tables.Live{largeSet}}
)

// beginParts raises a region's format, and has it write to largeSet.
func beginParts(w *peertest.World, r *peertest.Region) {
	r.Must(tellLarge)
	w.Await("an actor", func() bool { return r.Shard.Actor() != 0 })
	r.Must(&tables.Begin{Actor: r.Shard.Actor()})
}

func writePart(r *peertest.Region, o table.Op) {
	c := write(r, table.TypeSet, "k", o)
	c.Key = largeSet.Def.RowKey(c.Key, o.Data)
	r.Must(c)
}

// elements lists the set of key k in small pages.
func elements(t *testing.T, r *peertest.Region) (all []string) {
	t.Helper()
	for from, pages := uint16(0), 0; pages == 0 || from > 0; pages++ {
		s, err := r.Replica.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		var page []string
		page, from, err = s.Tables().Elements(largeSet.ID, table.TypeSet, crdt.Text("k").AppendKey(nil), from, 4000)
		if err := errors.Join(err, s.Close()); err != nil || !slices.IsSorted(page) {
			t.Fatal(page, err)
		}
		all = append(all, page...)
	}
	slices.Sort(all)
	return all
}

func TestOperationsOnPartsDoNotWaitForTheirTable(t *testing.T) {
	w := peertest.New(t, peertest.Options{}, "a", "b")
	ra, rb := w.Region("a"), w.Region("b")
	o := newSession(1).op(table.Insert, "e")
	key := largeSet.Def.RowKey(crdt.Text("k").AppendKey(nil), o.Data)
	ra.Must(&tables.Forward{Actor: 1, Tip: table.Tip{Position: 1}},
		&tables.Forward{Actor: 1, Tip: table.Tip{Position: 2}, Op: &tables.Op{Table: largeSet.ID, Type: table.TypeSet, Key: key, Op: o}},
		&tables.Forward{Actor: 7, Tip: table.Tip{Position: 1}})
	w.Await("the entry behind the operation", func() bool { return rb.Replica.State().Tables().Tips[7].Position == 1 })
	awaitTables(t, w)
	rb.Must(tellLarge)
	if got, joined := elements(t, rb), rb.Shard.Peers()[0].Joined; !slices.Equal(got, []string{"e"}) || joined > 0 {
		t.Errorf("the set is %q, and a state was taken %d times", got, joined)
	}
}

func TestASetWithPartsComesAsStateAndReadsAlikeBeforeAndAfterItIsMerged(t *testing.T) {
	w := peertest.New(t, peertest.Options{Group: func(c *group.Config) { c.TrailingEntries = 1 }}, "a", "b")
	ra, rb := w.Region("a"), w.Region("b")
	beginParts(w, ra)
	beginParts(w, rb)
	one, two := newSession(1), newSession(2)
	gone := one.op(table.Insert, "gone")
	writePart(ra, gone)
	awaitTables(t, w)
	w.Between("a", "b", (*peertest.Proxy).Cut)
	var want []string
	for i := range 100 {
		want = append(want, fmt.Sprint("a", i), fmt.Sprint("b", i))
		writePart(ra, one.op(table.Insert, want[2*i]))
		writePart(rb, two.op(table.Insert, want[2*i+1]))
	}
	slices.Sort(want)
	remove := one.op(table.Remove, "gone")
	remove.Observed = []table.ID{gone.ID}
	writePart(ra, remove)
	if err := ra.Host.Group(0).Snapshot(); err != nil {
		t.Fatal(err)
	}
	w.Between("a", "b", (*peertest.Proxy).Heal)
	w.Await("a state to be adopted", func() bool { x := rb.Replica.State().Tables().Staged; return x != nil && x.Adopted })
	if got := elements(t, rb); !slices.Equal(got, want) {
		t.Errorf("before the merge: %q", got)
	}
	awaitTables(t, w)
	for _, r := range w.Regions {
		if got := elements(t, r); !slices.Equal(got, want) {
			t.Errorf("region %s has %q", r.Name, got)
		}
	}
}
