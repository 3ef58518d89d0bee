package keyspace

import (
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
)

func TestPurgedSlotsLeaveTheDiskOfAQuietStore(t *testing.T) {
	s := must[*Store](t)(Open(testOptions(t, vfs.NewMem())))
	defer func() { check(t, s.Close()) }()
	c := Copy{Origin: "a"}
	used := func() uint64 {
		return must[uint64](t)(dbOf(s.mu.engine).EstimateDiskUsage(PrefixRange(appendCopy(nil, c))))
	}
	var added, gone []crdt.Delta
	for i := range int64(4000) {
		slot := crdt.Slot{Time: crdt.MaxTime, Key: crdt.Int(i).AppendKey(nil)}
		added = append(added, crdt.Delta{Slot: slot, Cell: cellOf(i)})
		gone = append(gone, crdt.Delta{Slot: slot})
	}
	w := &Writes{Index: 1}
	w.Add(c, added)
	check(t, s.Apply(w))
	must[uint64](t)(s.awaitWritten())
	check(t, s.mu.engine.db.Flush())
	full := used()

	w = &Writes{Index: 2}
	w.Purge(c, gone[1:])
	check(t, s.Apply(w))
	poll := time.NewTicker(time.Millisecond)
	defer poll.Stop()
	for late := time.Now().Add(30 * time.Second); used() >= full/10; <-poll.C {
		if time.Now().After(late) {
			t.Fatalf("%d of %d bytes are left", used(), full)
		}
	}
}
