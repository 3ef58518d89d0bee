package crdt

import (
	"bytes"
	"errors"
	"testing"

	"pgregory.net/rapid"
)

var plainOps = []Op{OpRecords, OpCount, OpSum, OpAvg, OpMin, OpMax, OpFirst, OpLast}

func TestASumHasTheBytesOfTheCellOfAllItsRecords(t *testing.T) {
	var sum Sum // the schemas change under it
	rapid.Check(t, func(t *rapid.T) {
		someOp := rapid.OneOf(rapid.SampledFrom(plainOps), rapid.SampledFrom(plainOps), rapid.SampledFrom([]Op{OpDistinct, OpStddev}))
		s := &Schema{Ops: rapid.SliceOfN(someOp, 0, 3).Draw(t, "ops"), Spans: rapid.Bool().Draw(t, "spans")}
		values := rapid.SampledFrom([]*rapid.Generator[Value]{rapid.Map(genInt(), Int), genNested(1)}).Draw(t, "values")
		records := genRecordsOf(s.Ops, values).Draw(t, "records")
		for done := 0; done < len(records); {
			next := rapid.IntRange(done+1, min(done+3, len(records))).Draw(t, "end of a cell")
			if cell := fold(s, records[done:next]).AppendTo(nil); done == 0 {
				sum.Reset(cell)
			} else if err := sum.Add(cell); err != nil {
				t.Fatal(err)
			}
			done = next
			if got, want := sum.Encoded(), fold(s, records[:done]).AppendTo(nil); !bytes.Equal(got, want) {
				t.Fatalf("%d records add up to %x, want %x", done, got, want)
			}
		}
	})
}

func TestCellsDifferInAColumnOnlyIfItsResultsDo(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := &Schema{Ops: rapid.SliceOfN(rapid.SampledFrom(plainOps), 1, 3).Draw(t, "ops"), Spans: rapid.Bool().Draw(t, "spans")}
		values := rapid.SampledFrom([]*rapid.Generator[Value]{rapid.Map(rapid.Int64Range(-2, 2), Int), genNested(1)}).Draw(t, "values")
		records := genRecordsOf(s.Ops, values).Draw(t, "records")
		was, now := fold(s, records[:rapid.IntRange(0, len(records)).Draw(t, "earlier records")]), fold(s, records)
		column := rapid.IntRange(0, len(s.Ops)-1).Draw(t, "column")
		if !DifferIn(was.AppendTo(nil), now.AppendTo(nil), []int{column}) {
			return
		}
		if Compare(was.Result(column), now.Result(column)) == 0 {
			t.Fatalf("the results of %s are both %v", s.Ops[column], now.Result(column))
		}
	})
	counted := func(n byte) []byte { return []byte{cellVersion, 4, n, byte(OpSum), 0, byte(OpRecords), n} }
	if !DifferIn(counted(1), counted(2), []int{0, 1}) || DifferIn(counted(1), counted(2), []int{0}) {
		t.Error("a higher count after a sum of zero is missed, or is taken for the sum's")
	}
}

// encodedVersion returns the cell of a table's row, with a patch's header or none.
func encodedVersion(offset int64, p Patch) []byte {
	c := NewCell(&Schema{Ops: []Op{OpFirst}})
	c.Touch(0)
	list := Value{kind: KindList, text: string(AppendValues(p.AppendHeader(nil), p.Values()...))}
	c.Add(0, list, Order{Source: &testSources[0], Offset: ^offset})
	return c.AppendTo(nil)
}

func TestASumDecodesOnlyTheVersionsThatTakeItemsFromOthers(t *testing.T) {
	earlier := encodedVersion(1, Patch{Items: []Value{Int(1), Text("kept")}})
	for name, later := range map[string]Patch{
		"whole": {Items: []Value{Int(2), Text("new")}},
		"patch": {Items: []Value{Int(2), Null()}, Gaps: []Gap{{Item: 1}}},
	} {
		want, err := MergeCells(nil, earlier, encodedVersion(2, later))
		var sum Sum
		sum.Reset(earlier)
		if err = errors.Join(err, sum.Add(encodedVersion(2, later))); err != nil {
			t.Fatal(err)
		}
		if got := sum.Encoded(); !bytes.Equal(got, want) || sum.decoded != (later.Gaps != nil) {
			t.Errorf("%s: the sum is %x, want %x; decoded: %v", name, got, want, sum.decoded)
		}
	}
}

func FuzzASumAgreesWithMergeCells(f *testing.F) {
	f.Add(encodedVersion(1, Patch{Items: []Value{Int(1)}}), encodedVersion(2, Patch{Items: []Value{Int(2)}}))
	f.Add([]byte{cellVersion, 2, 1, byte(OpSum), partInts, 2}, []byte{cellVersion, 2, 1, byte(OpSum), partInts, 1})
	f.Fuzz(func(t *testing.T, a, b []byte) {
		if DifferIn(a, b, []int{0, 1}) && bytes.Equal(a, b) {
			t.Errorf("%x differs from itself", a)
		}
		var sum Sum
		sum.Reset(a)
		failed := sum.Add(b)
		if want, err := MergeCells(nil, a, b); err == nil && (failed != nil || !bytes.Equal(sum.Encoded(), want)) {
			t.Errorf("the sum is %x (%v), want %x", sum.Encoded(), failed, want)
		}
	})
}
