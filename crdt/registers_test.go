package crdt

import (
	"bytes"
	"math"
	"strconv"
	"testing"

	"github.com/watershed-db/watershed/internal/long"
)

// The ids are fixed, so the errors are too. Each run has others.
func TestAnEstimateHasItsStandardError(t *testing.T) {
	const runs = 16
	counts := []int{1, 2, 10, 100, 1000, 4000, 5000, 20_000, 40_000, 100_000}
	squares := make([]float64, len(counts))
	for run := range runs {
		c, added := NewCell(schemaOf(OpApproxDistinct, 0)), 0
		for k, n := range counts {
			for ; added < n; added++ {
				id := Int(int64(run<<32 + added))
				if run%2 == 0 {
					id = Text("u-" + strconv.Itoa(run<<32+added))
				}
				c.Add(0, id, Order{})
			}
			off := float64(c.Result(0).Int())/float64(n) - 1
			if squares[k] += off * off; math.Abs(off) > 0.025 {
				t.Errorf("run %d: %d ids give %d", run, n, c.Result(0).Int())
			}
		}
	}
	for k, n := range counts {
		if standard := math.Sqrt(squares[k] / runs); standard > 0.01 {
			t.Errorf("%d ids have an error of %.2f%%", n, 100*standard)
		}
	}
}

func TestAHundredMillionIdsTakeKilobytes(t *testing.T) {
	long.Test(t, "it adds 100 million values")
	const n = 100_000_000
	c := NewCell(schemaOf(OpApproxDistinct, 0))
	for i := range int64(n) {
		c.Add(0, Int(i), Order{})
	}
	got, stored := c.Result(0).Int(), len(c.AppendTo(nil))
	if t.Logf("the estimate is %d, in %d bytes on disk and %d in memory", got, stored, c.Size()); math.Abs(float64(got)/n-1) > 0.025 ||
		stored > 12<<10+10 || c.Size() > 17<<10 {
		t.Fail()
	}
}

func TestRegistersHaveOneEncodingInEveryForm(t *testing.T) {
	s := schemaOf(OpApproxDistinct, 0)
	for _, used := range []int{1, 3, 4, 3 * maxSparse / 4, 3*maxSparse/4 + 1, denseFrom - 1, denseFrom, registerCount} {
		rising, falling := NewCell(s), NewCell(s)
		for i := range used {
			for _, rank := range []uint8{1, maxRank} {
				rising.cols[0].accumulator().(*registers).raise(registerOf(i, rank))
				falling.cols[0].accumulator().(*registers).raise(registerOf(used-1-i, maxRank+1-rank))
			}
		}
		mustEqual(t, rising, falling)
		b := rising.AppendTo(nil)
		checkAnyBytes(t, b)
		if _, err := DecodeCell(b); err != nil || len(b) > min(3*used, 12<<10)+7 || rising.Result(0).Int() < int64(used) {
			t.Errorf("%d registers take %d bytes, and give %d: %v", used, len(b), rising.Result(0).Int(), err)
		}
		for _, last := range []byte{0, 0x3f} { // a register less, and too great a rank
			if _, err := DecodeCell(append(bytes.Clone(b[:len(b)-1]), last)); err == nil && last != b[len(b)-1] {
				t.Errorf("%d registers are taken with the last byte %#x", used, last)
			}
		}
	}
}
