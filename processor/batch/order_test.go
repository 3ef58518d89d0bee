package batch

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
)

// This test compares with the plain way: sorting by crdt.CompareSlots. Keys are made of few parts, so that many have long beginnings in common.
func TestSlotsAreSortedAsCompareSlotsSortsThem(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	parts := []string{"", "\x00", "\x00\x00\x00\x00\x00\x00\x00\x00\x00", "a", "b", "\xff", "a part of many bytes"}
	times := []int64{0, -1, 1 << 40, crdt.MaxTime, crdt.MinTime}
	for round := range 200 {
		b := New(&crdt.Schema{Ops: []crdt.Op{crdt.OpRecords}})
		var want []crdt.Slot
		common, length, classes := parts[r.IntN(len(parts))], r.IntN(7), []int{1, 2, 200}[r.IntN(3)]
		for range r.IntN(10 * (round + 1)) {
			s := crdt.Slot{Time: times[r.IntN(1+round%len(times))], Class: uint16(r.IntN(classes)), Key: []byte(common)}
			for range length {
				s.Key = append(s.Key, parts[r.IntN(len(parts))]...)
			}
			want = append(want, s)
			b.put(s, crdt.Order{}, 0, nil)
		}
		isOf := func(d crdt.Delta, s crdt.Slot) bool { return crdt.CompareSlots(d.Slot, s) == 0 }
		sorted := Sorted(lists.Map(want, func(s crdt.Slot) crdt.Delta { return crdt.Delta{Slot: s} }))
		slices.SortFunc(want, crdt.CompareSlots)
		if !slices.EqualFunc(sorted, want, isOf) {
			t.Fatalf("round %d: %d deltas are not in order", round, len(want))
		}
		want = slices.CompactFunc(want, func(x, y crdt.Slot) bool { return crdt.CompareSlots(x, y) == 0 })
		if !slices.EqualFunc(b.Drain(), want, isOf) {
			t.Fatalf("round %d: %d slots are not in order", round, len(want))
		}
	}
}
