package keyspace

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/cockroachdb/pebble/v2"
	"github.com/watershed-db/watershed/crdt"
)

const smallLarge = 4 << 10

// grownSet returns a store in which two slots have got members ten at a time, with a compaction now and then.
func grownSet(t *testing.T, fs vfs.FS, members int) *Store {
	o := testOptions(t, fs)
	o.largeBytes = smallLarge
	s := must[*Store](t)(Open(o))
	t.Cleanup(func() { check(t, s.Close()) })
	for from := 0; from < members; from += 10 {
		w, cell := &Writes{Index: uint64(from + 1)}, setOf(from, from+10)
		w.AddInParts(partedCopy, []crdt.Delta{{Slot: crdt.Slot{Key: []byte("a")}, Cell: cell}, {Slot: crdt.Slot{Key: []byte("b")}, Cell: cell}})
		check(t, s.Apply(w))
		if from%500 == 0 {
			must[uint64](t)(s.awaitWritten())
			check(t, dbOf(s.mu.engine).Compact(t.Context(), []byte{0}, []byte{0xff}, false))
		}
	}
	must[uint64](t)(s.awaitWritten())
	return s
}

func TestNoRowGrowsWithASet(t *testing.T) {
	const members = 10_000
	v := must[*View](t)(grownSet(t, vfs.NewMem(), members).View())
	defer func() { check(t, v.Close()) }()
	rows, err := snapshotOf(v.snap).NewIter(nil)
	check(t, err)
	for ok := rows.First(); ok; ok = rows.Next() {
		if n := len(rows.Value()); n > 3*smallLarge {
			t.Errorf("row %x has %d bytes", rows.Key(), n)
		}
	}
	check(t, rows.Close())
	if cell, _, err := v.Slot(partedCopy, crdt.Slot{Key: []byte("b")}); err != nil || !bytes.Equal(cell, setOf(0, members)) {
		t.Errorf("the slot has %d bytes of %d: %v", len(cell), len(setOf(0, members)), err)
	}
}

func TestAMergeKeepsTheSignOfParts(t *testing.T) {
	parted := append((&operand{lo: 1, hi: 1, parted: true}).appendHead(nil), setOf(0, 0)...)
	m, err := testMerger.Merge(nil, storedOperand(2, 2, setOf(0, 3)))
	check(t, err)
	check(t, m.MergeOlder(parted))
	sum, _, err := m.Finish(true)
	check(t, err)
	if !must[operand](t)(decodeOperand(sum)).parted {
		t.Errorf("the sum %x has no parts", sum)
	}
}

// byFirstByte is the Divider that gives the key "a" to part 0, and "b" to part 1.
type byFirstByte struct{ Divider }

func (byFirstByte) Finish(func(int, []byte, []byte)) {}

func (byFirstByte) Slot(_ Copy, s crdt.Slot) (int, bool, error) {
	return int(s.Key[0] - 'a'), len(s.Key) == 1, nil
}

func TestADividedStoreKeepsThePartsWithTheirSlots(t *testing.T) {
	const members = 2000
	fs, dirs := vfs.NewMem(), []string{"/a", "/b"}
	_, _, err := grownSet(t, fs, members).Checkpoint("/whole")
	check(t, err)
	check(t, ReadCheckpoint(fs, "/whole", func(v *View) error { return v.Divide(fs, dirs, byFirstByte{}) }))
	for _, dir := range dirs {
		check(t, ReadCheckpoint(fs, dir, func(v *View) error {
			it := must[*Iter](t)(v.Iter(partedCopy, crdt.MinTime, crdt.MaxTime))
			found := it.Next() && string(it.Slot().Key) == dir[1:]
			if _, parts := it.CellInParts(); !found || parts == nil || !bytes.Equal(it.Cell(), setOf(0, members)) || it.Next() {
				t.Errorf("%s does not have its set in parts, and nothing else", dir)
			}
			return it.Close()
		}))
	}
}

func TestASeekInAnOldViewStepsOverNoNewerSlotAfterItsEnd(t *testing.T) {
	s := must[*Store](t)(Open(testOptions(t, vfs.NewMem())))
	defer func() { check(t, s.Close()) }()
	old := must[*View](t)(s.View())
	defer func() { check(t, old.Close()) }()
	var deltas []crdt.Delta
	for i := range 1000 {
		deltas = append(deltas, crdt.Delta{Slot: crdt.Slot{Key: fmt.Appendf(nil, "%03d", i)}, Cell: cellOf(1)})
	}
	w := &Writes{Index: 1}
	w.Add(partedCopy, deltas)
	check(t, s.Apply(w))
	must[uint64](t)(s.awaitWritten())
	check(t, dbOf(s.mu.engine).Compact(t.Context(), []byte{0}, []byte{0xff}, false))
	it := must[*Iter](t)(old.Iter(partedCopy, 0, 0))
	it.EndAfter(deltas[9].Slot.Key)
	if it.SeekGE(deltas[0].Slot) {
		t.Errorf("the old view has %+v", it.Slot())
	}
	if stepped := it.db.iter.(*pebble.Iterator).Stats().InternalStats.PointCount; stepped > 10 {
		t.Errorf("the seek has stepped over %d slots", stepped)
	}
	check(t, it.Close())
}
