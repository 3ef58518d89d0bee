package processor

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
)

// TestInOrder compares with the plain way: sorting by crdt.CompareSlots.
func TestInOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		common := rapid.SliceOfN(rapid.ByteRange(0, 1), 0, 10).Draw(t, "common")
		entries := make([]slotCell, rapid.IntRange(0, 60).Draw(t, "entries"))
		want := make([]crdt.Slot, len(entries))
		for i := range entries {
			key := append(slices.Clone(common), rapid.SliceOfN(rapid.ByteRange(0, 1), 0, 12).Draw(t, "key")...)
			want[i] = crdt.Slot{Time: rapid.Int64Range(-1, 1).Draw(t, "time"), Class: uint16(rapid.IntRange(0, 1).Draw(t, "class")), Key: key}
			entries[i].slot = want[i]
		}
		slices.SortFunc(want, crdt.CompareSlots)
		for i, at := range inOrder(entries) {
			if got := entries[at.index].slot; crdt.CompareSlots(got, want[i]) != 0 {
				t.Fatalf("number %d is %v, want %v", i, got, want[i])
			}
		}
	})
}
