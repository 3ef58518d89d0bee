package crdt

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/lists"
)

func schemaOf(op Op, p aggregate.Param) *Schema {
	return &Schema{Ops: []Op{op}, Params: []aggregate.Param{p}}
}

func TestARankingIsTheStartOfAllRecordsSorted(t *testing.T) {
	type row struct {
		by, x Value
		at    Order
	}
	rapid.Check(t, func(t *rapid.T) {
		op := rapid.SampledFrom([]Op{OpArgMin, OpArgMax, OpBottomN, OpTopN, OpCollect}).Draw(t, "op")
		p := genParam(op).Draw(t, "parameter")
		var rows []row
		for offset, by := range rapid.SliceOfN(rapid.SampledFrom([]Value{Int(1), Float(1), Int(-2), Float(0.5), Text("a")}), 1, 30).Draw(t, "by") {
			rows = append(rows, row{by, Int(int64(-offset)), Order{rapid.Int64Range(0, 2).Draw(t, "time"), &testSources[0], int64(offset)}})
		}
		c := NewCell(schemaOf(op, p))
		for _, r := range rapid.Permutation(rows).Draw(t, "arrival") {
			if op == OpCollect {
				c.Add(0, ListOf(r.x), r.at)
			} else {
				c.Add(0, ListOf(r.by, r.x), r.at)
			}
		}
		sign := map[Op]int{OpArgMin: 1, OpBottomN: 1, OpArgMax: -1, OpTopN: -1}[op]
		slices.SortFunc(rows, func(a, b row) int { return cmp.Or(sign*Compare(a.by, b.by), a.at.Compare(b.at)) })
		n := min(p.Length(), len(rows))
		for p.Ties() && n < len(rows) && Compare(rows[n].by, rows[n-1].by) == 0 {
			n++
		}
		want := ListOf(lists.Map(rows[:n], func(r row) Value { return r.x })...)
		if op.Spec().Gives != aggregate.List {
			want = rows[0].x
		}
		if got := c.Result(0); got != want {
			t.Fatalf("the result is %s, want %s", got.AppendJSON(nil), want.AppendJSON(nil))
		}
	})
}

func TestARankingEndsWithTheItemThatReachesItsSizeInAnyGrouping(t *testing.T) {
	s := schemaOf(OpCollect, aggregate.Keep(100, false))
	var records []record
	for i, size := range []int{600 << 10, 1, 600 << 10, 2, 3} {
		records = append(records, record{Order{Source: &testSources[0], Offset: int64(i)}, []Value{ListOf(Text(strings.Repeat("x", size)))}})
	}
	whole := fold(s, records)
	if got := lists.Map(slices.Collect(whole.Result(0).Items()), func(v Value) int { return len(v.text) }); !slices.Equal(got, []int{600 << 10, 1, 600 << 10}) {
		t.Errorf("the items have the sizes %v", got)
	}
	for chosen := range 1 << len(records) {
		var parts [2][]record
		for i, r := range records {
			parts[chosen>>i&1] = append(parts[chosen>>i&1], r)
		}
		merged, err := MergeCells(nil, fold(s, parts[0]).AppendTo(nil), fold(s, parts[1]).AppendTo(nil))
		if err != nil {
			t.Fatal(err)
		}
		if got := mustDecode(t, merged); got.Result(0) != whole.Result(0) {
			t.Fatalf("the grouping %b gives another list", chosen)
		}
	}
}
