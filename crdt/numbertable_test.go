package crdt

import (
	"bytes"
	"math"
	"testing"

	"pgregory.net/rapid"
)

func TestASetOfNumbersEncodesAsTheirKeysDo(t *testing.T) {
	edges := []Value{Int(0), Float(0), Int(maxExactInt), Int(maxExactInt + 1), Int(maxExactInt + 2), Float(maxExactInt + 2), Int(-maxExactInt - 1),
		Int(math.MinInt64), Float(math.MinInt64), Int(math.MaxInt64), Float(math.MaxInt64), Float(-math.MaxFloat64), Float(0.5), Text("")}
	value := rapid.OneOf(rapid.SampledFrom(edges), rapid.Map(rapid.Int64(), Int), rapid.Map(rapid.Float64(), Float))
	rapid.Check(t, func(t *rapid.T) {
		var s set
		var keys keyTable
		for _, v := range rapid.SliceOfN(value, rapid.IntRange(1, 60).Draw(t, "least"), -1).Draw(t, "values") {
			s.add(v, Order{})
			keys.insert(v.AppendKey(nil))
		}
		if got, want := s.appendTo(nil), keys.appendTo(nil); !bytes.Equal(got, want) || s.count() != len(keys.ends) {
			t.Fatalf("%d keys as %x, want %d as %x", s.count(), got, len(keys.ends), want)
		}
	})
}

func TestAReusedCellAddsSmallSetsInItsOwnMemory(t *testing.T) {
	schema := &Schema{Ops: []Op{OpDistinct}}
	encode := func(numbers ...int64) []byte {
		c := NewCell(schema)
		for _, n := range numbers {
			c.Add(0, Int(n), Order{})
		}
		return c.AppendTo(nil)
	}
	sum := NewCell(schema)
	add := func(cells ...[]byte) {
		sum.Reset()
		for _, cell := range cells {
			if err := sum.MergeEncoded(cell); err != nil {
				t.Fatal(err)
			}
		}
	}
	a, b := encode(1, 2), encode(2, 3)
	add(a, b)
	if n := testing.AllocsPerRun(10, func() { add(a, b) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
	clone := sum.Clone()
	add(encode(7, 8), encode(8, 9))
	mustEqual(t, clone, mustDecode(t, encode(1, 2, 3)))
	add()
	mustEqual(t, sum, NewCell(schema))
	mustEqual(t, sum.Clone(), NewCell(schema))
}

func TestPlainNumbersAreCheckedAsAnyKeysAre(t *testing.T) {
	var numbers numberTable
	for _, f := range []float64{-math.MaxFloat64, -1, -math.SmallestNonzeroFloat64, 0, 1000, 1001, maxExactInt - 2, maxExactInt - 1, math.MaxFloat64} {
		numbers.insert(orderedBits(f))
	}
	whole := numbers.appendTo(nil)[1:]
	if size := plainNumbersSize(whole, numbers.len); size != len(whole) {
		t.Fatalf("%d bytes, want %d", size, len(whole))
	}
	for at := range whole {
		if plainNumbersSize(whole[:at], numbers.len) > 0 {
			t.Fatalf("%d bytes pass for all", at)
		}
		for b := range 256 {
			damaged := bytes.Clone(whole)
			damaged[at] = byte(b)
			if size := plainNumbersSize(damaged, numbers.len); size > 0 {
				r := open(damaged[:size])
				r.skipKeys(numbers.len)
				if err := r.Done(); err != nil {
					t.Fatalf("%x passes: %v", damaged, err)
				}
			}
		}
	}
}
