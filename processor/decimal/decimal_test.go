package decimal

import (
	"math"
	"math/big"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
)

func printed(v crdt.Value) string { return string(v.AppendJSON(nil)) }

func fraction(v crdt.Value) *big.Rat {
	r, _ := new(big.Rat).SetString(printed(v))
	return r
}

func genDecimal() *rapid.Generator[crdt.Value] {
	narrow := rapid.OneOf(rapid.Int64Range(-20, 20), rapid.Int64(), rapid.SampledFrom([]int64{math.MinInt64, math.MaxInt64, -1, 1 << 32, 5e17}))
	wide := rapid.Map(rapid.StringMatching(`-?[0-9]{1,80}`), func(s string) *big.Int {
		units, _ := new(big.Int).SetString(s, 10)
		return units
	})
	units := rapid.OneOf(rapid.Map(narrow, big.NewInt), rapid.Map(narrow, big.NewInt), wide)
	return rapid.Custom(func(t *rapid.T) crdt.Value {
		v, _ := crdt.BigDecimalOf(units.Draw(t, "units"), genScale().Draw(t, "scale"))
		return v
	})
}

func genScale() *rapid.Generator[int] {
	return rapid.OneOf(rapid.IntRange(0, 3), rapid.IntRange(0, crdt.MaxDecimalDigits))
}

func TestArithmeticIsThatOfFractionsOrReportsItsOverflow(t *testing.T) {
	check := func(t *rapid.T, a, b crdt.Value, scale int) {
		expect := func(op string, exact *big.Rat, scale int) func(crdt.Value, bool) {
			return func(got crdt.Value, ok bool) {
				digits := exact.FloatString(scale) // which rounds half away from zero
				want, fits := crdt.ParseDecimal(digits)
				if ok != fits || got != want {
					t.Fatalf("%s %s %s is %s (%v), not %s", printed(a), op, printed(b), printed(got), ok, digits)
				}
			}
		}
		x, y, greater := fraction(a), fraction(b), max(a.Scale(), b.Scale())
		expect("+", new(big.Rat).Add(x, y), greater)(Add(a, b))
		expect("-", new(big.Rat).Sub(x, y), greater)(Subtract(a, b))
		expect("*", new(big.Rat).Mul(x, y), a.Scale()+b.Scale())(Multiply(a, b))
		expect("round", x, scale)(Round(a, scale))
		if v := Trim(a); fraction(v).Cmp(x) != 0 || v.Scale() > 0 && strings.HasSuffix(printed(v), "0") || Sign(a) != x.Sign() {
			t.Fatalf("%s is trimmed to %s, and has the sign %d", printed(a), printed(v), Sign(a))
		}
		if y.Sign() == 0 {
			return
		}
		q := new(big.Rat).Quo(x, y)
		expect("/", q, scale)(Divide(a, b, scale))
		whole := new(big.Int).Quo(q.Num(), q.Denom())
		if got, ok := Whole(a, b); ok != whole.IsInt64() || ok && got != whole.Int64() {
			t.Fatalf("%s goes %d times (%v) into %s", printed(b), got, ok, printed(a))
		}
		expect("%", q.Sub(x, q.Mul(q.SetInt(whole), y)), greater)(Remainder(a, b))
	}
	rapid.Check(t, func(t *rapid.T) {
		numbers := rapid.SliceOfN(genDecimal(), 10, 10).Draw(t, "numbers")
		for _, a := range numbers {
			scale := genScale().Draw(t, "scale")
			for _, b := range numbers {
				check(t, a, b, scale)
			}
		}
	})
}

func TestRoundGoesByTheDigitsThatANumberPrints(t *testing.T) {
	for _, x := range []struct {
		v     crdt.Value
		scale int
		want  string
	}{
		{crdt.Float(2.675), 2, "2.68"}, {crdt.Float(-1.005), 2, "-1.01"}, {crdt.Float(19.99), 3, "19.990"}, {crdt.Float(1e-300), 2, "0.00"},
		{crdt.Float(0.30000000000000004), 17, "0.30000000000000004"}, {crdt.Float(1e22), 0, "10000000000000000000000"}, {crdt.Float(1e300), 0, "null"},
		{crdt.Int(7), 2, "7.00"}, {crdt.Int(-1250), -2, "-1300"}, {crdt.Int(1), -1000, "0"}, {crdt.Big("9223372036854775808"), 1, "9223372036854775808.0"},
		{crdt.Text("0.125"), 2, "0.13"}, {crdt.Text("1.5e3"), 0, "1500"}, {crdt.Text("abc"), 2, "null"}, {crdt.Bool(true), 2, "null"},
		{crdt.RawIn("1.234,5", crdt.NewNotation(',', '.')), 2, "1234.50"}, {crdt.RawIn("1.5", crdt.NewNotation(',', 0)), 2, "null"},
	} {
		if got, ok := Round(x.v, x.scale); printed(got) != x.want || ok == got.IsNull() {
			t.Errorf("%s at %d places is %s (%v), not %s", printed(x.v), x.scale, printed(got), ok, x.want)
		}
	}
}
