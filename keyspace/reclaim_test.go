package keyspace

import (
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/poll"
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
	awaitBelow(t, "bytes", full/10, used)
}

// awaitBelow waits for compactions, until a measure is below a bound.
func awaitBelow(t *testing.T, unit string, bound uint64, measure func() uint64) {
	t.Helper()
	poll.Down(t, patience, fmt.Sprint("fewer than ", bound, " ", unit), func() int64 { return int64(measure()) - int64(bound) + 1 })
}

// By itself the database keeps a deletion and the files below it in level 0, as long as few of them overlap.
func TestDroppedSlotsLeaveTheDiskOfAQuietStore(t *testing.T) {
	c := testCopies[0]
	for name, drop := range map[string]func(*Writes){
		"copy":       func(w *Writes) { w.DropCopy(c) },
		"generation": func(w *Writes) { w.DropGeneration(c.Generation) },
	} {
		t.Run(name, func(t *testing.T) {
			s := must[*Store](t)(Open(ingesting(t, vfs.NewMem())))
			defer func() { check(t, s.Close()) }()
			for index := uint64(1); index <= 3; index++ {
				w := &Writes{Index: index}
				w.Add(c, wideDeltas(400))
				check(t, s.Apply(w))
				must[uint64](t)(s.awaitWritten())
			}
			used := func() uint64 { return must[uint64](t)(s.DiskBytesOf(c.Generation)) }
			if used() < minDropped {
				t.Fatalf("the slots take only %d bytes", used())
			}
			w := &Writes{Index: 4}
			drop(w)
			check(t, s.Apply(w))
			awaitBelow(t, "bytes", minDropped/10, used)
		})
	}
}
