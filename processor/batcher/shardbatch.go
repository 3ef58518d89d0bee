package batcher

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/batch"
)

// shardBatch gathers one shard's next Advance. It has a Batch for each stage that reads topics, in their order.
type shardBatch []*batch.Batch

func (s shardBatch) len() (slots int) {
	for _, b := range s {
		slots += b.Len()
	}
	return slots
}

func (s shardBatch) size() (bytes int) {
	for _, b := range s {
		bytes += b.Size()
	}
	return bytes
}

func (s shardBatch) reset() {
	for _, b := range s {
		b.Reset()
	}
}

func (s shardBatch) anyKey(matches func(key []byte) bool) bool {
	return slices.ContainsFunc(s, func(b *batch.Batch) bool { return b.AnyKey(matches) })
}

// drain returns all slots in order, and empties the batches.
func (s shardBatch) drain() []crdt.Delta {
	deltas := s[0].Drain()
	for _, b := range s[1:] {
		deltas = append(deltas, b.Drain()...)
	}
	if len(s) > 1 { // within one time, the order of the stages is that of their prefixes
		slices.SortStableFunc(deltas, func(a, b crdt.Delta) int { return cmp.Compare(a.Slot.Time, b.Slot.Time) })
	}
	return deltas
}
