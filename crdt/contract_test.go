package crdt

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/long"
)

// TestEveryAggregateKeepsTheContract checks each law for each row of ops. What an aggregate computes is for its own tests.
func TestEveryAggregateKeepsTheContract(t *testing.T) {
	long.FewerChecks(t)
	laws := []struct {
		name  string
		check func(*testing.T, Op)
	}{
		{"its row is whole", rowIsWhole},
		{"Check does what Takes says", checkFollowsTakes},
		{"order and grouping change nothing", overRecords(mergesInAnyOrder)},
		{"decoding gives the same bytes and result", overRecords(decodesAsItWas)},
		{"the result is what Gives and Picks say", overRecords(resultFollowsSpec)},
		{"subtracting undoes merging, or is refused", overRecords(subtractsExactly)},
		{"it shares no memory", overRecords(sharesNothing)},
		{"pieces add up", overRecords(piecesAddUp)},
		{"damaged bytes are refused or canonical", overRecords(survivesDamage)},
		{"other parameters are refused", refusesOtherParams},
		{"many values merge, split and are measured", holdsManyValues},
	}
	for _, op := range allOps {
		for _, law := range laws {
			t.Run(callOf(op)+"/"+law.name, func(t *testing.T) { law.check(t, op) })
		}
	}
}

// overRecords checks a law over random records. The schema has the op twice, so that an encoding must say where it ends.
func overRecords(law func(*rapid.T, *Schema, []record)) func(*testing.T, Op) {
	return func(t *testing.T, op Op) {
		ops := []Op{op, op}
		records, params := genRecordsOf(ops, genNested(2)), rapid.SliceOfN(genParam(op), 2, 2)
		rapid.Check(t, func(t *rapid.T) {
			law(t, &Schema{Ops: ops, Params: params.Draw(t, "parameters")}, records.Draw(t, "records"))
		})
	}
}

// callOf returns what tells an aggregate from the others in a job file.
func callOf(op Op) string {
	if op.Spec().Takes == aggregate.Nothing {
		return op.Spec().Name + "()"
	}
	return op.Spec().Name
}

func rowIsWhole(t *testing.T, op Op) {
	row := ops[op]
	if row.Name == "" || row.Gives == 0 || op&colEmpty != 0 {
		t.Fatalf("op %d has the row %+v", op, row)
	}
	if first := slices.IndexFunc(allOps, func(o Op) bool { return callOf(o) == callOf(op) }); allOps[first] != op {
		t.Errorf("op %d has the name and arguments of op %d", op, allOps[first])
	}
	if row.new != nil && NewTallies(&Schema{Ops: []Op{op}}) != nil {
		t.Error("it has an accumulator, and a tally takes it for another aggregate")
	}
}

func checkFollowsTakes(t *testing.T, op Op) {
	takes := op.Spec().Takes
	rapid.Check(t, func(t *rapid.T) {
		v := genNested(2).Draw(t, "value")
		got, err := Check(op, v)
		number := (v.kind == KindInt || v.kind == KindFloat) && !takes.Ranks()
		switch {
		case err != nil && (number || !errors.Is(err, ErrArgument)):
			t.Fatalf("%v is refused: %v", v, err)
		case number && takes.KeepsNumbers() && got != v:
			t.Fatalf("%v becomes %v, though the processor skips Check for numbers", v, got)
		case takes == aggregate.Canonical && got != v.Canonical():
			t.Fatalf("%v becomes %v", v, got)
		}
	})
}

func mergesInAnyOrder(t *rapid.T, s *Schema, records []record) {
	groups := make([][]record, rapid.IntRange(1, 5).Draw(t, "cells"))
	for _, r := range rapid.Permutation(records).Draw(t, "order") {
		i := rapid.IntRange(0, len(groups)-1).Draw(t, "cell")
		groups[i] = append(groups[i], r)
	}
	var cells []*Cell
	for _, g := range groups {
		cells = append(cells, fold(s, g))
	}
	for ; len(cells) > 1; cells = cells[1:] {
		i := rapid.IntRange(1, len(cells)-1).Draw(t, "into")
		cells[i] = mergeSomehow(t, cells[0], cells[i])
	}
	mustEqual(t, cells[0], fold(s, records))
}

func decodesAsItWas(t *rapid.T, s *Schema, records []record) {
	c := fold(s, records)
	b := c.AppendTo(nil)
	mustEqual(t, mustDecode(t, b), c)
	c.Reset()
	mustEqual(t, c, NewCell(s))
	if err := c.MergeEncoded(b); err != nil {
		t.Fatal(err)
	}
	mustEqual(t, c, fold(s, records))
}

func resultFollowsSpec(t *rapid.T, s *Schema, records []record) {
	spec, got := s.Ops[0].Spec(), fold(s, records).Result(0)
	taken := slices.DeleteFunc(records, func(r record) bool { return r.values[0].IsNull() && spec.Takes != aggregate.Nothing })
	slices.SortFunc(taken, func(a, b record) int { return a.at.Compare(b.at) })
	var ok bool
	switch {
	case spec.Gives == aggregate.Count:
		ok = got.kind == KindInt && (got.Int() == 0) == (len(taken) == 0)
	case len(taken) == 0:
		ok = got.IsNull()
	case spec.Picks == aggregate.FirstRecord:
		ok = got == taken[0].values[0]
	case spec.Picks == aggregate.LastRecord:
		ok = got == taken[len(taken)-1].values[0]
	case spec.Gives == aggregate.List:
		ok = got.kind == KindList && got.text != "" && got.isList(maxListDepth)
	case spec.Takes == aggregate.Ranked:
		ok = slices.ContainsFunc(taken, func(r record) bool { return slices.Collect(r.values[0].Items())[1] == got })
	case spec.Gives == aggregate.OneOfInput:
		ok = slices.ContainsFunc(taken, func(r record) bool { return r.values[0] == got })
	case spec.Gives == aggregate.Float:
		ok = got.IsNull() || got.kind == KindFloat || s.Ops[0] == OpAvg && got.kind == KindDecimal
	case spec.Gives == aggregate.Total:
		ok = got.kind != KindBool && got.kind != KindText
	}
	if !ok {
		t.Fatalf("%d values give %s", len(taken), got.AppendJSON(nil))
	}
}

func subtractsExactly(t *rapid.T, s *Schema, records []record) {
	for col, op := range s.Ops {
		if op.Spec().Takes != aggregate.Number || op == OpQuantile || len(records) == 0 {
			continue
		}
		form := records[0].values[col]
		for i, r := range records {
			if v := r.values[col]; v.kind != form.kind || v.kind == KindDecimal && v.Scale() != form.Scale() {
				records[i].values[col] = form
			}
		}
	}
	cut := rapid.IntRange(0, len(records)).Draw(t, "cut")
	c, gone := mustDecode(t, fold(s, records).AppendTo(nil)), fold(s, records[cut:]).AppendTo(nil)
	err := c.Subtract(gone)
	hasValues := slices.ContainsFunc(mustDecode(t, gone).cols, func(c column) bool { return !c.isEmpty() })
	if hasValues && !s.Ops[0].Spec().Subtracts {
		if !errors.Is(err, ErrEncoding) {
			t.Fatalf("subtracting says %v", err)
		}
		return
	}
	if err != nil {
		t.Fatal(err)
	}
	mustEqual(t, c, fold(s, records[:cut]))
	if cut < len(records) && c.Subtract(fold(s, records).AppendTo(nil)) == nil {
		t.Fatal("more was subtracted than the cell has")
	}
}

func sharesNothing(t *rapid.T, s *Schema, records []record) {
	early, late := records[:len(records)/2], records[len(records)/2:]
	c := NewCell(s)
	for _, r := range early {
		c.Touch(r.at.Time)
		for col, v := range r.values {
			buffer := []byte(v.text)
			if v.kind != KindDecimal { // its text is no buffer's
				v.text = textOf(buffer)
			}
			c.Add(col, v, r.at)
			clear(buffer)
		}
	}
	b, result := c.AppendTo(nil), c.Result(0)
	cloned, merged, decoded := c.Clone(), NewCell(s), mustDecode(t, b)
	merged.Merge(c)
	clear(b)
	c.Merge(fold(s, late))
	mustEqual(t, c, fold(s, records))
	want := fold(s, early)
	for _, other := range []*Cell{cloned, merged, decoded} {
		mustEqual(t, other, want)
	}
	if result != want.Result(0) {
		t.Fatalf("a result has changed with its cell, to %v", result)
	}
}

func piecesAddUp(t *rapid.T, s *Schema, records []record) {
	cell := fold(s, records).AppendTo(nil)
	if sum, _, err := joined(cell, rapid.IntRange(1, 200).Draw(t, "size")); err != nil || !bytes.Equal(sum, cell) {
		t.Fatalf("the pieces of %x add up to %x: %v", cell, sum, err)
	}
}

func survivesDamage(t *rapid.T, s *Schema, records []record) {
	cell := fold(s, records).AppendTo(nil)
	for range 10 {
		at := rapid.IntRange(0, len(cell)-1).Draw(t, "at")
		if _, err := DecodeCell(cell[:at]); !errors.Is(err, ErrEncoding) {
			t.Fatalf("%x cut at %d: %v", cell, at, err)
		}
		end := min(at+rapid.IntRange(0, 2).Draw(t, "replaced"), len(cell))
		damaged := slices.Concat(cell[:at], rapid.SliceOfN(rapid.Byte(), 0, 10).Draw(t, "by"), cell[end:])
		checkAnyBytes(t, damaged)
		c := NewCell(s)
		err := c.MergeEncoded(damaged)
		if err != nil && !errors.Is(err, ErrEncoding) {
			t.Fatal(err)
		}
		if checked := NewCell(s).check(damaged); (checked == nil) != (err == nil) {
			t.Fatalf("%x: checked: %v; merged: %v", damaged, checked, err)
		}
		c.AppendTo(nil) // it may be corrupt, and must not panic
	}
}

func refusesOtherParams(t *testing.T, op Op) {
	if op.Spec().Parameter == aggregate.NoParameter {
		return
	}
	var cells [][]byte
	params := []aggregate.Param{2, 4, 1<<32 - 1}
	if op.Spec().Parameter == aggregate.Order {
		params = []aggregate.Param{0, aggregate.Descending, 2}
	}
	for _, p := range params {
		c := NewCell(&Schema{Ops: []Op{op}, Params: []aggregate.Param{p}})
		c.Add(0, argumentOf(op, Int(1), Int(1), 0), Order{Source: &testSources[0]})
		cells = append(cells, c.AppendTo(nil))
	}
	_, unlike := MergeCells(nil, cells[0], cells[1])
	_, beyond := DecodeCell(cells[2])
	for _, err := range []error{unlike, mustDecode(t, cells[0]).MergeEncoded(cells[1]), beyond} {
		if !errors.Is(err, ErrEncoding) {
			t.Errorf("the error is %v", err)
		}
	}
}

// checkAnyBytes checks that all decoders refuse b with ErrEncoding, or else that b is the one encoding of a cell that works.
func checkAnyBytes(t rapid.TB, b []byte) {
	c, err := DecodeCell(b)
	twice, mergeErr := MergeCells(nil, b, b)
	sum, _, splitErr := joined(b, 20)
	if err != nil {
		if !errors.Is(err, ErrEncoding) || !errors.Is(mergeErr, ErrEncoding) || !errors.Is(splitErr, ErrEncoding) {
			t.Fatalf("%x: decoding says %v, merging %v, splitting %v", b, err, mergeErr, splitErr)
		}
		return
	}
	if got := c.AppendTo(nil); !bytes.Equal(got, b) || !bytes.Equal(sum, b) || mergeErr != nil {
		t.Fatalf("%x taken, %x written, %x from pieces: %v, %v", b, got, sum, mergeErr, splitErr)
	}
	doubled := c.Clone()
	doubled.Merge(c)
	mustEqual(t, mustDecode(t, twice), doubled)
}

// holdsManyValues reaches the forms that an accumulator takes only when it is large.
func holdsManyValues(t *testing.T, op Op) {
	const values, copies, pieceSize = 20_000, 8, 64 << 10
	s := &Schema{Ops: []Op{op}, Params: []aggregate.Param{0}}
	if longest := aggregate.Keep(aggregate.MaxLength, false); op.Spec().Parameter.Allows(longest) {
		s.Params[0] = longest
	}
	whole, halves := NewCell(s), []*Cell{NewCell(s), NewCell(s)}
	for i := range values {
		v := argumentOf(op, Text(fmt.Sprint(i, strings.Repeat("x", 100))), Int(int64(i)), 0)
		if v.IsNull() {
			v = Float(float64(i) / 3)
		}
		at := Order{Source: &testSources[0], Offset: int64(i)}
		whole.Add(0, v, at)
		halves[i%2].Add(0, v, at)
	}
	merged, err := MergeCells(nil, halves[0].AppendTo(nil), halves[1].AppendTo(nil))
	if err != nil {
		t.Fatal(err)
	}
	mustEqual(t, mustDecode(t, merged), whole)
	halves[0].Merge(halves[1])
	mustEqual(t, halves[0], whole)
	if sum, largest, err := joined(merged, pieceSize); err != nil || !bytes.Equal(sum, merged) || largest > pieceSize+100 {
		t.Errorf("a piece has %d bytes, and all add up to %d of %d; an encoding that grows needs a streamer: %v", largest, len(sum), len(merged), err)
	}
	// Size bounds the memory of batches. The slack is for what the runtime allocates meanwhile.
	const slack = 2 << 10
	before, clones := liveBytes(), make([]*Cell, copies)
	for i := range clones {
		if clones[i] = whole.Clone(); op.Spec().Takes.Ranks() { // its clones share the values, which never change
			clones[i] = mustDecode(t, merged)
		}
	}
	if each, size := (liveBytes()-before)/copies, clones[0].Size(); each > 2*size+slack || size > 2*each+slack {
		t.Errorf("Size is %d, and a cell takes %d bytes", size, each)
	}
	runtime.KeepAlive(whole)
	runtime.KeepAlive(clones)
}

func liveBytes() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

func TestAnUnknownAggregateIsNotTakenForAnother(t *testing.T) {
	if !reflect.ValueOf(opEnd.Spec()).IsZero() {
		t.Errorf("it has the Spec %+v", opEnd.Spec())
	}
	defer func() {
		if said := fmt.Sprint(recover()); !strings.Contains(said, "unknown aggregate") {
			t.Errorf("adding to it says %s", said)
		}
	}()
	NewCell(&Schema{Ops: []Op{opEnd}}).Add(0, Int(1), Order{})
}

func mustDecode(t rapid.TB, b []byte) *Cell {
	t.Helper()
	c, err := DecodeCell(b)
	if err != nil {
		t.Fatalf("%.200x: %v", b, err)
	}
	return c
}

// mustEqual compares encodings and results.
func mustEqual(t rapid.TB, got, want *Cell) {
	t.Helper()
	if x, y := got.AppendTo(nil), want.AppendTo(nil); !bytes.Equal(x, y) {
		t.Fatalf("the cell is %.200x, want %.200x", x, y)
	}
	for col := range got.cols {
		if x, y := got.Result(col).AppendJSON(nil), want.Result(col).AppendJSON(nil); !bytes.Equal(x, y) {
			t.Fatalf("equal bytes give the results %s and %s", x, y)
		}
	}
}
