package processor

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/watershed-db/watershed/crdt"
)

// place stands for a cell of a batch while cells are put in order: little enough that most comparisons look at nothing else.
type place struct {
	time  int64
	start uint64 // of the key, behind what all keys begin with
	index int32
}

// inOrder returns the numbers of cells in the order of crdt.CompareSlots.
func inOrder(cells []slotCell) []place {
	if len(cells) == 0 {
		return nil
	}
	common := cells[0].slot.Key
	for i := range cells {
		key := cells[i].slot.Key
		if !bytes.HasPrefix(key, common) {
			n := 0
			for n < len(key) && n < len(common) && key[n] == common[n] {
				n++
			}
			common = common[:n]
		}
	}
	out := make([]place, len(cells))
	for i := range cells {
		s := &cells[i].slot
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
		return crdt.CompareSlots(cells[a.index].slot, cells[b.index].slot)
	})
	return out
}
