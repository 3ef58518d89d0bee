package crdt

import (
	"bytes"
	"math"
	"testing"

	"pgregory.net/rapid"
)

// For as long as a tally takes what is added, it has the encoding of the cell that takes the same; and what it refuses
// leaves it as it is.
func TestATallyEncodesAsTheCellOfTheSameValues(t *testing.T) {
	ops := []Op{OpRecords, OpCount, OpSum, OpMin, OpMax, OpAvg}
	values := map[string]*rapid.Generator[Value]{
		"any": genValue(),
		"usual": rapid.OneOf(rapid.Just(Null()), rapid.Map(rapid.Int64Range(-50, 50), Int), rapid.Map(rapid.IntRange(-1e6, 1e6), func(i int) Value {
			return Float(float64(i) / 100)
		})),
		"large": rapid.Map(rapid.Float64Range(1<<43, 1<<45), Float),
		"small": rapid.Map(rapid.Float64Range(0x1p-40, 0x1p-20), Float),
	}
	for name, value := range values {
		t.Run(name, func(t *testing.T) {
			rapid.Check(t, func(t *rapid.T) {
				s := &Schema{Ops: rapid.SliceOfN(rapid.SampledFrom(ops), 0, 4).Draw(t, "ops"), Spans: rapid.Bool().Draw(t, "spans")}
				tallies, cell := NewTallies(s), NewCell(s)
				w, full := make([]uint64, tallies.Width()), false
				for i := 0; i < 40 && !full; i++ {
					time := rapid.Int64Range(-5, 5).Draw(t, "time")
					tallies.Touch(w, time)
					cell.Touch(time)
					for col, op := range s.Ops {
						v, err := Check(op, value.Draw(t, "value"))
						if err != nil {
							continue
						}
						if !tallies.Add(w, col, v) {
							full = true
							break
						}
						cell.Add(col, v, Order{})
					}
					if got, want := tallies.AppendTo(nil, w), cell.AppendTo(nil); !bytes.Equal(got, want) {
						t.Fatalf("tally %x, cell %x", got, want)
					}
				}
				if full && name == "usual" {
					t.Fatal("refused")
				}
			})
		})
	}
}

// The sums that data make stay short.
func TestATallyTakesOrdinarySumsAndRefusesWhatNeedsACell(t *testing.T) {
	for _, x := range []struct {
		op   Op
		v    Value
		want bool
	}{
		{OpSum, Float(0.00000001), true}, {OpSum, Float(1e13), true}, {OpSum, Float(-73.09), true}, {OpSum, Int(math.MaxInt64), true}, {OpSum, Float(0), true},
		{OpSum, Float(1e-9), false}, {OpSum, Float(1e15), false}, {OpSum, Float(math.MaxFloat64), false}, {OpSum, Float(math.SmallestNonzeroFloat64), false},
		{OpMax, Float(math.MaxFloat64), true}, {OpMax, Text("a"), false}, {OpMax, Bool(true), true}, {OpCount, Text("a"), true},
	} {
		s := NewTallies(&Schema{Ops: []Op{x.op}})
		if got := s.Add(make([]uint64, s.Width()), 0, x.v); got != x.want {
			t.Errorf("%s of %s: %v", x.op, x.v.AppendJSON(nil), got)
		}
	}
	for _, op := range []Op{OpDistinct, OpStddev, OpFirst, OpLast} {
		if NewTallies(&Schema{Ops: []Op{OpRecords, op}}) != nil {
			t.Errorf("%s in short", op)
		}
	}
}
