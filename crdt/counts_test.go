package crdt

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/internal/aggregate"
)

func cellOfValues(s *Schema, values ...Value) *Cell {
	c := NewCell(s)
	for _, v := range values {
		c.Add(0, v, Order{})
	}
	return c
}

func TestAQuantileIsWithinItsErrorOfTheValueAtItsRank(t *testing.T) {
	normal := genFloat().Filter(func(f float64) bool { return f == 0 || math.Abs(f) >= 0x1p-1022 })
	decimals := rapid.Map(genInt(), func(units int64) Value { return DecimalOf(units, 2) })
	numbers := rapid.SliceOfN(rapid.OneOf(rapid.Map(normal, Float), rapid.Map(genInt(), Int), decimals), 1, 120)
	rapid.Check(t, func(t *rapid.T) {
		values, percent := numbers.Draw(t, "values"), rapid.IntRange(0, 100).Draw(t, "percent")
		got := cellOfValues(schemaOf(OpQuantile, aggregate.At(float64(percent)/100)), values...).Result(0).Float()
		slices.SortFunc(values, Compare)
		want := values[max((percent*len(values)+99)/100, 1)-1].NearestFloat()
		if math.Abs(got-want) > 0.004*math.Abs(want) || math.IsInf(got, 0) {
			t.Fatalf("the quantile is %v, want %v", got, want)
		}
	})
}

func TestQuantilesOfSmallIntegersAreExact(t *testing.T) {
	var hundred []Value
	for i := range int64(100) {
		hundred = append(hundred, Int(i+1))
	}
	for percent := 1; percent <= 100; percent++ {
		if got := cellOfValues(schemaOf(OpQuantile, aggregate.At(float64(percent)/100)), hundred...).Result(0); got != Float(float64(percent)) {
			t.Errorf("%d%% of 1 to 100 are at most %v", percent, got.Float())
		}
	}
	for i := int64(-256); i <= 256; i++ {
		if got := cellOfValues(schemaOf(OpQuantile, 0), Int(i)).Result(0); got != Float(float64(i)) {
			t.Errorf("%d becomes %v", i, got.Float())
		}
	}
}

func TestTopKOverflowsAtTheSameSizeInEveryMergeAndStaysSo(t *testing.T) {
	const each = 1 << 10 // bytes of a key, of which 3 are not its text
	s := schemaOf(OpTopK, 0)
	cellOf := func(from, to int) *Cell {
		c := NewCell(s)
		for i := from; i < to; i++ {
			c.Add(0, Text(fmt.Sprintf("%0*d", each-3, i)), Order{})
		}
		return c
	}
	const fit = maxCountedBytes / each
	for _, x := range []struct {
		a, b       *Cell
		overflowed bool
	}{
		{cellOf(0, fit/2+9), cellOf(fit/2, fit), false},
		{cellOf(0, fit/2+9), cellOf(fit/2, fit+1), true},
		{cellOf(0, 1), cellOf(0, fit+1), true},
		{cellOf(0, fit+1), cellOf(0, 1), true},
	} {
		streamed, err := MergeCells(nil, x.a.AppendTo(nil), x.b.AppendTo(nil))
		decoded := x.a.Clone()
		if err == nil {
			err = decoded.MergeEncoded(x.b.AppendTo(nil))
		}
		if err != nil {
			t.Fatal(err)
		}
		x.a.Merge(x.b)
		for _, c := range []*Cell{x.a, decoded, mustDecode(t, streamed)} {
			if c.Overflowed(0) != x.overflowed || c.Result(0).IsNull() != x.overflowed || !bytes.Equal(c.AppendTo(nil), streamed) {
				t.Fatalf("overflowed: %t, want %t; the result is %.40s", c.Overflowed(0), x.overflowed, c.Result(0).AppendJSON(nil))
			}
		}
		if sum, _, err := joined(streamed, 4<<10); err != nil || !bytes.Equal(sum, streamed) || x.overflowed && x.a.Size() > 1000 {
			t.Errorf("its pieces add up to %d of %d bytes, and it takes %d: %v", len(sum), len(streamed), x.a.Size(), err)
		}
	}
}
