package bounded

import (
	"bytes"
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
)

// Whatever runs a shard is given, each of their slots comes out once, in order, with all that was added to it.
func TestEachSlotInMemoryComesOutOnceInOrderWithItsSum(t *testing.T) {
	schema := &crdt.Schema{Ops: []crdt.Op{crdt.OpRecords, crdt.OpSum}}
	rapid.Check(t, func(t *rapid.T) {
		m, want := NewMemory(), make(map[string]*crdt.Cell)
		src := crdt.Source{Region: "us", Topic: "rides"}
		at := crdt.FirstPoint(src, 0)
		for range rapid.IntRange(0, 12).Draw(t, "runs") {
			to := at.After(at.Offset, crdt.Hash{1}, 5, crdt.Counted)
			a := &crdt.Advance{Ranges: []crdt.Range{{Source: src, From: at.Mark(), To: to}}}
			at = to
			for key := range 20 {
				if rapid.IntRange(0, 3).Draw(t, "missing") == 0 {
					continue
				}
				c, k := crdt.NewCell(schema), fmt.Sprintf("%02d", key)
				c.Touch(0)
				c.Add(1, crdt.Float(rapid.Float64Range(-9, 9).Draw(t, "value")), crdt.Order{})
				if want[k] == nil {
					want[k] = crdt.NewCell(schema)
				}
				want[k].Merge(c)
				a.Deltas = append(a.Deltas, crdt.Delta{Slot: crdt.Slot{Key: []byte(k)}, Cell: c.AppendTo(nil)})
			}
			if err := m.Apply(a); err != nil {
				t.Fatal(err)
			}
		}
		s, last := m.Slots(), ""
		for s.Next() {
			k := string(s.Slot().Key)
			if c := want[k]; k <= last || c == nil || !bytes.Equal(s.Cell(), c.AppendTo(nil)) {
				t.Fatalf("%q behind %q: %x", k, last, s.Cell())
			}
			last = k
			delete(want, k)
		}
		if s.Err() != nil || len(want) > 0 {
			t.Fatalf("%v; missing: %v", s.Err(), want)
		}
	})
}
