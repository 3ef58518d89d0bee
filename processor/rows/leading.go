package rows

import (
	"bytes"
	"fmt"
	"math"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
)

// Top-N: ROW_NUMBER() or RANK() with an upper bound.
//
// A Top-N is an aggregate (rows.go), topn or bottomn, whose result is a list. The next stage explodes that into a row for each place.
//
// Inputs: those of any aggregate. The key is the PARTITION BY.
//
// State: usually a cell that keeps only the first N items. Such a cell can't take an item back, since it has forgotten the next one. So a global
// stage whose input rows may be withdrawn keeps each item in a slot of its own, in the order of the ranking (keyspace.Sorted).
// min, max, first, last and the distinct counts use such slots too. This file reads them.
//
// Invariant: merging all sorted slots of a key would give its row. The first N of them, with any of equal rank, give the same row.
//
// Example: topn(name, points, 2), for one key.
//
//	input        output
//	+(a, 30)     +[a]
//	+(b, 20)     -[a]  +[a, b]
//	+(c, 10)     none
//	-(a, 30)     -[a, b]  +[b, c]
//
// Path of a change: sorter.add (processor/relay/sorter.go) makes the item's slot. Maker.Rows then reads the key in both states. leading.add merges
// slots until it has enough, and skipColumn jumps over the others. single.close makes the row (rows.go).

// leading makes the rows of a stage with sorted slots. Of each aggregate it reads those that lead, or their counter, and skips the others.
type leading struct {
	*single
	from Stream

	column        int    // of the last slot; -1 if that is not sorted
	needs         int    // so many more of the column's slots, and then those of the last one's rank
	rank          []byte // of the last one
	later, sought []byte

	heights crdt.RegisterHistogram // of the column, if it is an approx_distinct
	counted bool                   // the column is a topk that is read from its frequencies
}

func newLeading(one *single, from Stream) *leading {
	one.counts = make([]int64, len(one.Aggregates))
	return &leading{single: one, from: from}
}

func (b *leading) add(slot crdt.Slot, cell []byte) error {
	s, sorted := keyspace.CutSorted(slot.Key)
	if !sorted {
		b.column = -1
		slot.Key, _, _ = keyspace.CutPart(slot.Key)
		return b.single.add(slot, cell)
	}
	if !b.open || !bytes.Equal(s.Key, b.key) { // the row is not wanted
		return nil
	}
	if s.Column >= len(b.Aggregates) {
		return fmt.Errorf("compute result rows: %w: corrupt job state: an entry refers to aggregate number %d, which the job does not have. Check the job with `watershed audit JOB --recount`", crdt.ErrKey, s.Column)
	}
	if s.Column != b.column {
		b.column = s.Column
		b.needs = b.Aggregates[s.Column].Param.Length()
		b.heights, b.counted = crdt.RegisterHistogram{}, false
	}
	switch {
	case b.Aggregates[s.Column].Op == crdt.OpApproxDistinct:
		return b.addToSketch(s, cell)
	case s.From == keyspace.Counter && !s.IsFrequency() && b.Aggregates[s.Column].Op == crdt.OpTopK:
		return b.beginFrequencies(cell)
	case b.counted && !s.IsFrequency():
		b.skipColumn()
		return nil
	case s.From == keyspace.Counter && !s.IsFrequency():
		values, _, _, err := crdt.CellHead(cell)
		b.counts[s.Column] = int64(values)
		b.skipColumn()
		return err
	case b.needs <= 0 && !bytes.Equal(s.Rank, b.rank), b.cell.Overflowed(s.Column):
		b.skipColumn()
		return nil
	}
	b.needs--
	b.rank = append(b.rank[:0], s.Rank...)
	if b.needs <= 0 {
		b.omitLaterRanks(s)
	}
	records := b.cell.Records // the row's other slots have counted these
	err := b.fold(b.cell, cell)
	b.cell.Records = records
	return err
}

// beginFrequencies takes the counter with the size of a topk's values. Too many of them are read until the cell overflows.
func (b *leading) beginFrequencies(counter []byte) error {
	size, _, _, err := crdt.CellHead(counter)
	b.counted = true
	if !crdt.CountsFit(size) {
		b.needs = math.MaxInt
	}
	return err
}

// addToSketch takes a slot of an approx_distinct. Its counters come first, and are complete at its first value.
func (b *leading) addToSketch(s keyspace.Sorted, cell []byte) error {
	if s.From != keyspace.Counter {
		b.counts[s.Column] = b.heights.Estimate()
		b.skipColumn()
		return nil
	}
	registers, _, _, err := crdt.CellHead(cell)
	if err == nil && !b.heights.Add(s.CountedHeight(), registers) {
		return fmt.Errorf("compute result rows: %w: corrupt job state: aggregate number %d has an invalid sketch. Check the job with `watershed audit JOB --recount`", crdt.ErrEncoding, s.Column)
	}
	return err
}

// omitLaterRanks spares the stream the search for the column's next slot. Where rows come and go, it may lie behind many deleted ones.
func (b *leading) omitLaterRanks(last keyspace.Sorted) {
	b.later = last.AppendAfterRank(b.later[:0])
	b.sought = keyspace.AppendColumn(b.sought[:0], b.key, b.column+1)
	omit(b.from, b.end, b.later, b.sought)
}

func (b *leading) skipColumn() {
	b.needs = 0
	b.rank = b.rank[:0]
	b.sought = keyspace.AppendColumn(b.sought[:0], b.key, b.column+1)
	skipTo(b.from, crdt.Slot{Time: b.end, Key: b.sought})
}
