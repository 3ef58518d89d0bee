package relay

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/batch"
)

// sorter gives each value that can't be subtracted from a cell a slot of its own (keyspace.Sorted).
type sorter struct {
	cell               *crdt.Cell
	frequencies        bool // as in the plan.Stage
	rest               []crdt.Value
	encoded, rank, key []byte
}

// add gives a batch the sorted slots of a contribution, and its own slot with the other values, as far as they are wanted.
func (s *sorter) add(b *batch.Batch, c batch.Contribution, wants func(crdt.Slot) bool) {
	s.rest = append(s.rest[:0], c.Values...)
	for i, v := range c.Values {
		if v.IsNull() || !s.cell.Op(c.Column+i).Spec().Sorts {
			continue
		}
		s.rest[i] = crdt.Null()
		if d := s.slotOf(&c, c.Column+i, v); wants(d.Slot) {
			b.Keep(d.Slot, d.Cell)
		}
	}
	c.Values = s.rest
	if wants(c.Slot) {
		b.Add(&c)
	}
}

// slotOf returns the slot of one value. It is valid until the next call.
func (s *sorter) slotOf(c *batch.Contribution, column int, v crdt.Value) crdt.Delta {
	s.cell.Reset()
	s.cell.Touch(c.At.Time)
	s.cell.Add(column, v, c.At)
	s.encoded = s.cell.AppendTo(s.encoded[:0])
	s.rank = s.cell.AppendRank(s.rank[:0], column)
	if s.frequencies && s.cell.Op(column) == crdt.OpTopK {
		s.rank = append(s.rank[:0], keyspace.CountedRank)
	}

	key, from, _ := keyspace.CutPart(c.Slot.Key)
	s.key = keyspace.Sorted{Key: key, Column: column, Rank: s.rank, From: from}.AppendTo(s.key[:0], s.encoded)
	return crdt.Delta{Slot: crdt.Slot{Time: c.Slot.Time, Key: s.key}, Cell: s.encoded}
}
