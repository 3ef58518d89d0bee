package batch

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/watershed-db/watershed/crdt"
)

// place stands for a slot while slots are sorted.
type place struct {
	word uint64 // what it is sorted by at present
	head int    // names the slot
}

// sorter sorts the places of the slots that it returns.
type sorter struct {
	slot func(head int) crdt.Slot
	key  func(head int) []byte
}

// Sorted returns a copy of some deltas in the order of crdt.CompareSlots.
func Sorted(deltas []crdt.Delta) []crdt.Delta {
	order, scratch := newPlaces(len(deltas))
	for i := range order {
		order[i] = placeAt(deltas[i].Slot.Time, i)
	}
	s := sorter{func(i int) crdt.Slot { return deltas[i].Slot }, func(i int) []byte { return deltas[i].Slot.Key }}
	s.sort(order, scratch, true)
	sorted := make([]crdt.Delta, len(deltas))
	for i, p := range order {
		sorted[i] = deltas[p.head]
	}
	return sorted
}

func newPlaces(n int) (order, scratch []place) {
	both := make([]place, 2*n)
	return both[:n], both[n:]
}

func placeAt(time int64, head int) place { return place{uint64(time) ^ 1<<63, head} }

// fewPlaces is the number of places below which comparing them costs less than counting their bytes.
const fewPlaces = 48

// inOrder returns the batch's slots in the order of crdt.CompareSlots, and the size of their keys.
func (b *Batch) inOrder() (order []place, keyBytes int) {
	order, scratch := newPlaces(b.slots)
	for i, head := 0, 1; i < len(order); i, head = i+1, b.next(head) {
		order[i] = placeAt(b.time(head), head)
		keyBytes += len(b.key(head))
	}
	sorter{b.slot, b.key}.sort(order, scratch, true)
	return order, keyBytes
}

// sort puts places in order by their words, and those with equal words by their keys. It overwrites the words. first says that these are times.
func (s sorter) sort(all, scratch []place, first bool) {
	if len(all) < fewPlaces || !sortByWords(all, scratch) && !first {
		slices.SortFunc(all, func(x, y place) int {
			switch {
			case x.word < y.word:
				return -1
			case x.word > y.word:
				return 1
			}
			return crdt.CompareSlots(s.slot(x.head), s.slot(y.head))
		})
		return
	}
	for len(all) > 0 {
		n := 1
		for n < len(all) && all[n].word == all[0].word {
			n++
		}
		if n > 1 {
			s.keyWords(all[:n])
			s.sort(all[:n], scratch, false)
		}
		all = all[n:]
	}
}

// keyWords sets each word to the eight bytes of its key behind what all the keys begin with.
func (s sorter) keyWords(all []place) {
	common := s.key(all[0].head)
	for _, p := range all[1:] {
		if key := s.key(p.head); !bytes.HasPrefix(key, common) {
			n := 0
			for n < len(key) && n < len(common) && key[n] == common[n] {
				n++
			}
			common = common[:n]
		}
	}
	for i := range all {
		key := s.key(all[i].head)
		switch rest := len(key) - len(common); {
		case rest >= 8:
			all[i].word = binary.BigEndian.Uint64(key[len(common):])
		case len(key) >= 8:
			all[i].word = binary.BigEndian.Uint64(key[len(key)-8:]) << (64 - 8*uint(rest))
		default:
			var word [8]byte
			copy(word[:], key[len(common):])
			all[i].word = binary.BigEndian.Uint64(word[:])
		}
	}
}

// sortByWords is a radix sort over the bytes in which the words differ. It reports whether there are any.
func sortByWords(all, scratch []place) bool {
	var differ uint64
	for _, p := range all {
		differ |= p.word ^ all[0].word
	}
	from, to := all, scratch[:len(all)]
	for shift := uint(0); shift < 64; shift += 8 {
		if byte(differ>>shift) == 0 {
			continue
		}
		var next [256]uint32
		for _, p := range from {
			next[byte(p.word>>shift)]++
		}
		sum := uint32(0)
		for i, n := range next {
			next[i], sum = sum, sum+n
		}
		for _, p := range from {
			at := &next[byte(p.word>>shift)]
			to[*at] = p
			*at++
		}
		from, to = to, from
	}
	copy(all, from)
	return differ != 0
}
