package batch

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/zeebo/xxh3"
	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
)

var someSource = crdt.Source{Region: "us", Topic: "rides"}

// put adds what one record contributes.
func (b *Batch) put(s crdt.Slot, at crdt.Order, column int, values []crdt.Value) {
	c := b.contribution(s, at, column, values)
	b.Add(&c)
}

// contribution gives keys few hashes, so that slots with one hash meet.
func (b *Batch) contribution(s crdt.Slot, at crdt.Order, column int, values []crdt.Value) Contribution {
	key := xxh3.Hash(s.Key)
	if len(s.Key) < 3 {
		key %= 4
	}
	return Contribution{batch: b, Slot: s, At: at, Column: column, Values: values, hash: hashOf(key, s.Time, s.Class)}
}

// A batch drains the encodings of the cells that a map of them gives, in slot order, whatever was in it before.
func TestABatchDrainsTheCellsThatAMapWouldInSlotOrder(t *testing.T) {
	values := []crdt.Value{{}, crdt.Int(3), crdt.Int(-1 << 63), crdt.Float(0.1), crdt.Float(-2.25), crdt.Float(1e300), crdt.Float(1e-300), crdt.Text("a"), crdt.Bool(true)}
	few := []crdt.Op{crdt.OpRecords, crdt.OpCount, crdt.OpSum, crdt.OpMin, crdt.OpMax, crdt.OpAvg}
	all := append(slices.Clone(few), crdt.OpDistinct, crdt.OpStddev, crdt.OpFirst, crdt.OpLast)
	rapid.Check(t, func(t *rapid.T) {
		ops := rapid.SliceOfN(rapid.SampledFrom(rapid.SampledFrom([][]crdt.Op{few, all}).Draw(t, "aggregates")), 1, 4).Draw(t, "ops")
		schema := &crdt.Schema{Ops: ops, Spans: rapid.Bool().Draw(t, "spans")}
		b := New(schema)
		for range 2 {
			cells, slots := make(map[string]*crdt.Cell), make(map[string]crdt.Slot)
			var later Queue
			for offset := range rapid.Int64Range(0, 60).Draw(t, "records") {
				s := crdt.Slot{Time: rapid.Int64Range(-2, 3).Draw(t, "time"), Class: rapid.Uint16Range(0, 1).Draw(t, "class"),
					Key: fmt.Append(nil, rapid.IntRange(0, 12).Draw(t, "key"))}
				at := crdt.Order{Time: s.Time - 1, Source: &someSource, Offset: offset}
				id := fmt.Sprint(s)
				if cells[id] == nil {
					cells[id], slots[id] = crdt.NewCell(schema), s
				}
				first := rapid.IntRange(0, len(ops)-1).Draw(t, "first column")
				args := make([]crdt.Value, len(ops)-first)
				cells[id].Touch(at.Time)
				for i := range args {
					if v, err := crdt.Check(ops[first+i], rapid.SampledFrom(values).Draw(t, "value")); err == nil {
						args[i] = v
					}
					cells[id].Add(first+i, args[i], at)
				}
				if c := b.contribution(s, at, first, args); rapid.Bool().Draw(t, "later") {
					*later.Next(b) = c
					later.Push()
				} else {
					b.Add(&c)
				}
			}
			later.Fold()
			want := []crdt.Delta{}
			for _, id := range slices.SortedFunc(maps.Keys(slots), func(x, y string) int { return crdt.CompareSlots(slots[x], slots[y]) }) {
				want = append(want, crdt.Delta{Slot: slots[id], Cell: cells[id].AppendTo(nil)})
			}
			if got := b.Drain(); !reflect.DeepEqual(got, want) {
				t.Fatalf("got  %v\nwant %v", got, want)
			}
		}
	})
}

// TestABatchIsUsedAgain: what an earlier content left in a batch's memory is not in the next one.
func TestABatchIsUsedAgain(t *testing.T) {
	for _, ops := range [][]crdt.Op{{crdt.OpRecords, crdt.OpSum, crdt.OpLast, crdt.OpDistinct}, {crdt.OpRecords, crdt.OpSum, crdt.OpMax, crdt.OpAvg}} {
		fill := func(b *Batch, keys int, v crdt.Value) []crdt.Delta {
			for i := range keys {
				b.put(crdt.Slot{Time: 10, Key: fmt.Appendf(nil, "k%05d", i)}, crdt.Order{Time: 5, Source: &someSource}, 0, []crdt.Value{v, v, v, v})
			}
			return b.Drain()
		}
		schema := &crdt.Schema{Ops: ops}
		again := New(schema)
		fill(again, 2*keepSlots, crdt.Float(0.5))
		for keys := range 3 {
			keys *= keepSlots
			if got, want := fill(again, keys+1, crdt.Int(7)), fill(New(schema), keys+1, crdt.Int(7)); !reflect.DeepEqual(got, want) {
				t.Errorf("%d keys in a batch that was used differ from those in a new one", keys+1)
			}
		}
	}
}

func BenchmarkBatch(b *testing.B) {
	keys := make([][]byte, 1000)
	for i := range keys {
		keys[i] = fmt.Appendf(nil, "k%05d", i)
	}
	for _, ops := range [][]crdt.Op{{crdt.OpRecords, crdt.OpSum}, {crdt.OpRecords, crdt.OpSum, crdt.OpLast}, {crdt.OpRecords, crdt.OpDistinct}, {crdt.OpLast}} {
		b.Run(fmt.Sprint(ops), func(b *testing.B) {
			batch, values := New(&crdt.Schema{Ops: ops}), slices.Repeat([]crdt.Value{crdt.Float(2.5)}, len(ops))
			b.ReportAllocs()
			for b.Loop() {
				for i := range 4 * len(keys) {
					batch.put(crdt.Slot{Time: 10, Key: keys[i%len(keys)]}, crdt.Order{Time: 5, Source: &someSource, Offset: int64(i)}, 0, values)
				}
				batch.Drain()
			}
		})
	}
}
