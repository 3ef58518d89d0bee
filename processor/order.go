package processor

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/watershed-db/watershed/crdt"
)

// place stands for an slotCell of a batch while entries are put in order: little enough that most comparisons look at nothing else.
type place struct {
	time  int64
	start uint64 // of the key, behind what all keys begin with
	index int32
}

// inOrder returns the numbers of entries in the order of crdt.CompareSlots.
func inOrder(entries []slotCell) []place {
	if len(entries) == 0 {
		return nil
	}
	common := entries[0].slot.Key
	for i := range entries {
		key := entries[i].slot.Key
		if !bytes.HasPrefix(key, common) {
			n := 0
			for n < len(key) && n < len(common) && key[n] == common[n] {
				n++
			}
			common = common[:n]
		}
	}
	out := make([]place, len(entries))
	for i := range entries {
		s := &entries[i].slot
		var start [8]byte
		copy(start[:], s.Key[len(common):])
		out[i] = place{s.Time, binary.BigEndian.Uint64(start[:]), int32(i)}
	}
	slices.SortFunc(out, func(a, b place) int {
		if a.time != b.time {
			return cmp.Compare(a.time, b.time)
		}
		if a.start != b.start {
			return cmp.Compare(a.start, b.start)
		}
		return crdt.CompareSlots(entries[a.index].slot, entries[b.index].slot)
	})
	return out
}
