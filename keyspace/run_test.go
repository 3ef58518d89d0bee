package keyspace

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
)

// Runs hold what a map of sums holds, whatever the order of the slots in a command.
func TestRunsAddUpAsAMapDoes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		tab, c, want := newMemtable(), testCopies[0], map[string]operand{}
		for i, deltas := range rapid.SliceOfN(rapid.SliceOfN(genDelta(), 1, 12), 1, 20).Draw(t, "commands") {
			index := uint64(i + 1)
			for j := range deltas {
				d := &deltas[j]
				d.Slot.Time, d.Slot.Key = 0, d.Slot.Key[:1+len(d.Cell)%2] // one key may begin with another
				tail, sum := string(appendTail(nil, d.Slot)), operand{lo: index, hi: index, cell: d.Cell}
				if old, ok := want[tail]; ok {
					sum.lo, sum.cell = old.lo, must[[]byte](t)(crdt.MergeCells(nil, old.cell, d.Cell))
				}
				want[tail] = sum
			}
			tab.add(tab.copyTable(c), deltas, &Writes{Index: index}, 0)
		}
		tt := tab.copies[c].times[0]
		same := func(how, tail string, got operand) {
			if w := want[tail]; got.lo != w.lo || got.hi != w.hi || !bytes.Equal(got.cell, w.cell) {
				t.Fatalf("%s %x: %v, want %v", how, tail, got, w)
			}
		}
		tails := slices.Sorted(maps.Keys(want))
		for _, tail := range tails {
			got, _, err := tt.find([]byte(tail))
			check(t, err)
			same("found", tail, got)
		}
		r := must[run](t)(tt.merged())
		if len(r.summands) != len(tails) {
			t.Fatalf("%d slots, want %d", len(r.summands), len(tails))
		}
		for i, tail := range tails {
			if string(r.tail(i)) != tail {
				t.Fatalf("slot %d is %x, want %x", i, r.tail(i), tail)
			}
			same("merged", tail, r.operand(i))
		}
	})
}

// wideDeltas returns slots of one time with cells of over a kilobyte.
func wideDeltas(n int) []crdt.Delta {
	deltas, cell := make([]crdt.Delta, n), setOf(0, 500)
	for i := range deltas {
		deltas[i] = crdt.Delta{Slot: crdt.Slot{Key: fmt.Appendf(nil, "%06d", i)}, Cell: bytes.Clone(cell)}
	}
	return deltas
}

func TestTheSizeOfMergedRunsIsEstimatedWithinAQuarter(t *testing.T) {
	const commands, slots = 20, 1000
	for _, shift := range []int{0, slots / 10, slots} {
		var tt timeTable
		for command := range commands {
			deltas := make([]crdt.Delta, slots)
			for i := range deltas {
				deltas[i] = crdt.Delta{Slot: crdt.Slot{Key: fmt.Appendf(nil, "%06d", command*shift+i)}, Cell: cellOf(1)}
			}
			tt.runs = append(tt.runs, runOf(deltas, &Writes{Index: uint64(command + 1)}, 0))
		}
		estimate := tt.mergedSize()
		merged, err := tt.merged()
		if size := merged.size(); err != nil || estimate < size*3/4 || estimate > size*5/4 {
			t.Errorf("runs that are %d keys apart are estimated at %d bytes, and take %d (%v)", shift, estimate, size, err)
		}
	}
}

func TestAMemtableKeepsOnlyWideCellsThatAreLent(t *testing.T) {
	for _, c := range []struct {
		name         string
		deltas       []crdt.Delta
		lends, keeps bool
	}{
		{"wide and lent", wideDeltas(3), true, true},
		{"wide", wideDeltas(3), false, false},
		{"narrow and lent", []crdt.Delta{{Cell: cellOf(1)}}, true, false},
	} {
		r, size := runOf(c.deltas, &Writes{Index: 1, LendsCells: c.lends}, 0), 0
		for i, d := range c.deltas {
			size += len(d.Cell)
			if cell := r.cell(i); !bytes.Equal(cell, d.Cell) || (&cell[0] == &d.Cell[0]) != c.keeps {
				t.Errorf("%s: cell %d is %x at %p, and was given as %x at %p", c.name, i, cell, cell, d.Cell, d.Cell)
			}
		}
		if r.size() < int64(size) {
			t.Errorf("%s: cells of %d bytes count as %d", c.name, size, r.size())
		}
	}
}

func TestCellsThatDoNotAddUpFailAWalk(t *testing.T) {
	tab, c := newMemtable(), testCopies[0]
	for i, cell := range [][]byte{cellOf(1), {0xff}} {
		tab.add(tab.copyTable(c), []crdt.Delta{{Slot: crdt.Slot{Key: []byte("k")}, Cell: cell}}, &Writes{Index: uint64(i + 1)}, 0)
	}
	it := &Iter{cursors: []*memtableCursor{newMemtableCursor(tab.copies[c], 0, 0)}}
	if it.Next() || !errors.Is(it.Err(), ErrCorrupt) {
		t.Errorf("the walk ends with %v", it.Err())
	}
}
