package shard

import (
	"reflect"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
)

func TestOnlyValuesThatRowsMayShareAreReadToBeSubtracted(t *testing.T) {
	schema := &crdt.Schema{Ops: []crdt.Op{crdt.OpLast, crdt.OpMax}}
	key := crdt.Int(1).AppendKey(nil)
	sorted := func(column int, value string) crdt.Delta {
		s := keyspace.Sorted{Key: key, Column: column, Rank: []byte(value)}
		return crdt.Delta{Slot: crdt.Slot{Key: s.AppendTo(nil, []byte(value))}, Cell: []byte(value)}
	}
	own := crdt.Delta{Slot: crdt.Slot{Key: keyspace.AppendPart(crdt.Int(1).AppendKey(nil), 0)}, Cell: []byte("one row")}

	got := slotEdit{
		subtract: []crdt.Delta{own, sorted(0, "old"), sorted(1, "old")},
		deltas:   []crdt.Delta{own, sorted(0, "new"), sorted(1, "new")},
	}
	got.exchangeSingles(func(slot crdt.Slot) bool { return namesItsRow(schema, slot) })

	want := slotEdit{
		replaced: []crdt.Delta{{Slot: sorted(0, "old").Slot}},
		subtract: []crdt.Delta{sorted(1, "old")},
		deltas:   []crdt.Delta{sorted(0, "new"), sorted(1, "new")},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
