package elementary

import (
	"crypto/sha256"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
)

var functions = []struct {
	name         string
	ours, theirs func(float64) float64
}{
	{"exp", Exp, math.Exp}, {"ln", Ln, math.Log}, {"log10", Log10, math.Log10}, {"cbrt", Cbrt, math.Cbrt},
	{"sin", Sin, math.Sin}, {"cos", Cos, math.Cos}, {"tan", Tan, math.Tan}, {"asin", Asin, math.Asin}, {"acos", Acos, math.Acos},
	{"sinh", Sinh, math.Sinh}, {"cosh", Cosh, math.Cosh}, {"tanh", Tanh, math.Tanh},
	{"atan2", func(x float64) float64 { return Atan2(x, 1-x) }, func(x float64) float64 { return math.Atan2(x, 1-x) }},
	{"pow", func(x float64) float64 { return Pow(x, 1.7) }, func(x float64) float64 { return math.Pow(x, 1.7) }},
	{"cube", func(x float64) float64 { return Pow(x, 3) }, func(x float64) float64 { return math.Pow(x, 3) }},
}

// jepsen/arm64.sh runs this too.
func TestFunctionsKeepTheirBits(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	all := sha256.New()
	for range 1000 {
		x := math.Ldexp(float64(int64(random.Uint64())), random.IntN(20)-73)
		for _, f := range functions {
			got := f.ours(x)
			if want := f.theirs(x); math.IsNaN(got) != math.IsNaN(want) || math.Abs(got-want) > 1e-12*math.Abs(want) {
				t.Errorf("%s(%v) is %v, want about %v", f.name, x, got, want)
			}
			fmt.Fprintln(all, got)
		}
	}
	if got := fmt.Sprintf("%.8x", all.Sum(nil)); got != "e21b9754bae23ff3" {
		t.Errorf("the results have the hash %s", got)
	}
}

func TestAResultThatAFloatHoldsIsExact(t *testing.T) {
	for i, c := range [][2]float64{
		{Log10(1000), 3}, {Log(2, 1<<29), 29}, {Ln(1), 0}, {Exp(0), 1}, {Exp(1), math.E}, {Exp(-1e300), 0}, {Exp(710), math.Inf(1)}, {Cbrt(-27), -3},
		{Pow(10, -2), 0.01}, {Pow(10, 100), 1e100}, {Pow(9, 0.5), 3}, {Pow(-2, -3), -0.125}, {Pow(0, 0), 1}, {Pow(1, 1e308), 1}, {Pow(0.1, 1e308), 0},
		{Acos(-1), math.Pi}, {Asin(1), math.Pi / 2}, {Atan2(0, 0), 0}, {Atan2(1e308, 1e-308), math.Pi / 2}, {Sin(math.Pi), 1.2246467991473532e-16}, {Tanh(1e300), 1},
	} {
		if c[0] != c[1] {
			t.Errorf("case %d: %v, want %v", i, c[0], c[1])
		}
	}
}
