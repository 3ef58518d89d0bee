package shard

import (
	"bytes"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
)

// countRegisters is recount for the values of approx_distinct, in slot order. A sketch has a counter for each height of its registers.
func countRegisters(stored *keyspace.Iter, cell *crdt.Cell, values []crdt.Delta) (counters []crdt.Delta, err error) {
	for len(values) > 0 {
		s, _ := keyspace.CutSorted(values[0].Slot.Key)
		var sketch []crdt.Delta
		sketch, values = cutPrefixed(values, keyspace.AppendColumn(nil, s.Key, s.Column))
		gains := heightGains(stored, sketch)
		for _, height := range lists.SortedKeys(gains) {
			if height == 0 || gains[height] == 0 {
				continue
			}
			counter := crdt.Delta{Slot: crdt.Slot{Time: crdt.MaxTime, Key: s.HeightCounterKey(height)}}
			before, err := storedCount(stored, counter.Slot)
			if err != nil {
				return nil, err
			}
			cell.Records = uint64(int64(before) + gains[height])
			if cell.Records > 0 {
				counter.Cell = cell.AppendTo(nil)
			}
			counters = append(counters, counter)
		}
	}
	return counters, nil
}

// cutPrefixed splits deltas after the leading ones whose keys have a prefix of the first one's.
func cutPrefixed(deltas []crdt.Delta, prefix []byte) (with, rest []crdt.Delta) {
	n := 1
	for n < len(deltas) && bytes.HasPrefix(deltas[n].Slot.Key, prefix) {
		n++
	}
	return deltas[:n], deltas[n:]
}

// heightGains returns how many more registers have each height once some values of one sketch are written.
func heightGains(stored *keyspace.Iter, values []crdt.Delta) map[uint8]int64 {
	gains := map[uint8]int64{}
	for len(values) > 0 {
		s, _ := keyspace.CutSorted(values[0].Slot.Key)
		name, _ := crdt.SortedRegister(s.Rank)
		prefix := append(keyspace.AppendColumn(nil, s.Key, s.Column), name...)
		var written []crdt.Delta
		written, values = cutPrefixed(values, prefix)
		before, after := heightsOf(stored, prefix, written)
		gains[before]--
		gains[after]++
	}
	return gains
}

// heightsOf returns the height of the register whose slots have a prefix, before and after some of them are written.
func heightsOf(stored *keyspace.Iter, prefix []byte, written []crdt.Delta) (before, after uint8) {
	for _, d := range written {
		if d.Cell != nil {
			after = max(after, heightOf(d.Slot))
		}
	}
	first := crdt.Slot{Time: crdt.MaxTime, Key: prefix}
	for ok := stored.SeekGE(first); ok && bytes.HasPrefix(stored.Slot().Key, prefix); ok = stored.Next() {
		slot := stored.Slot()
		before = max(before, heightOf(slot))
		deleted := slices.ContainsFunc(written, func(d crdt.Delta) bool { return d.Cell == nil && bytes.Equal(d.Slot.Key, slot.Key) })
		if !deleted {
			return before, max(after, heightOf(slot))
		}
	}
	return before, after
}

func heightOf(slot crdt.Slot) uint8 {
	s, _ := keyspace.CutSorted(slot.Key)
	_, height := crdt.SortedRegister(s.Rank)
	return height
}
