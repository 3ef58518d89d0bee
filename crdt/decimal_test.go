package crdt

import (
	"bytes"
	"math"
	"math/big"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func decimalOf(t rapid.TB, s string) Value {
	v, ok := ParseDecimal(s)
	if !ok {
		t.Fatalf("%s is no decimal", s)
	}
	return v
}

func printed(v Value) string { return string(v.AppendJSON(nil)) }

// genDecimal draws amounts, decimals of any size and scale, and those next to an integer or a float.
func genDecimal() *rapid.Generator[Value] {
	scales := rapid.OneOf(rapid.IntRange(0, 4), rapid.IntRange(0, MaxDecimalDigits))
	return rapid.Custom(func(t *rapid.T) Value {
		switch rapid.IntRange(0, 3).Draw(t, "shape") {
		case 0:
			return DecimalOf(rapid.Int64Range(-300, 300).Draw(t, "units"), rapid.IntRange(0, 3).Draw(t, "scale"))
		case 1:
			return DecimalOf(genInt().Draw(t, "units"), scales.Draw(t, "scale"))
		case 2:
			units, _ := new(big.Int).SetString(rapid.StringMatching(`-?[0-9]{1,80}`).Draw(t, "units"), 10)
			v, _ := BigDecimalOf(units, scales.Draw(t, "scale"))
			return v
		}
		near, _ := genEdge().Draw(t, "near").AsDecimal()
		more := rapid.IntRange(0, 20).Draw(t, "more")
		units := termOf(near).at(near.Scale() + more)
		return decimalOfUnits(units.Add(units, big.NewInt(rapid.Int64Range(-2, 2).Draw(t, "off"))), near.Scale()+more)
	})
}

// genEdge draws integers and floats where the encoding of keys changes.
func genEdge() *rapid.Generator[Value] {
	return rapid.SampledFrom([]Value{Int(0), Int(1), Int(-1), Float(0.1), Float(-0.1), Float(0.30000000000000004), Float(1e-30), Float(1e22), Float(1e23),
		Int(1<<53 - 1), Int(1 << 53), Int(1<<53 + 1), Int(-1 << 53), Int(-1<<53 - 1), Int(1<<62 + 5), Float(1 << 62),
		Int(math.MaxInt64), Int(math.MinInt64), Float(1 << 63), Float(-1<<63 - 2048)})
}

func genNumber() *rapid.Generator[Value] {
	return rapid.OneOf(genDecimal(), genDecimal(), genEdge(), rapid.Map(genInt(), Int), rapid.Map(genFloat(), Float))
}

// digitsOf returns the number that a value stands for beside a decimal.
func digitsOf(v Value) *big.Rat {
	if v.kind == KindFloat {
		v = v.Canonical()
	}
	r, _ := new(big.Rat).SetString(printed(v))
	return r
}

func TestDecimalsAndTheirKeysCompareAsFractionsDo(t *testing.T) {
	check := func(t rapid.TB, a, b Value) {
		want := digitsOf(a).Cmp(digitsOf(b))
		if got := Compare(a, b); got != want {
			t.Fatalf("%s and %s compare as %d", printed(a), printed(b), got)
		}
		if got := bytes.Compare(a.AppendKey(nil), b.AppendKey(nil)); got != want {
			t.Fatalf("the keys of %s and %s compare as %d", printed(a), printed(b), got)
		}
		if (a.Canonical() == b.Canonical()) != (want == 0) {
			t.Fatalf("%s and %s are canonical as %s and %s", printed(a), printed(b), printed(a.Canonical()), printed(b.Canonical()))
		}
		// What follows the lesser key does not change the order.
		if want < 0 && bytes.Compare(Text("z").AppendKey(a.AppendKey(nil)), Null().AppendKey(b.AppendKey(nil))) >= 0 {
			t.Fatalf("a second part puts %s after %s", printed(a), printed(b))
		}
	}
	check(t, Float(0.1), decimalOf(t, "0.10"))
	check(t, Float(0.1), decimalOf(t, "0.10000000000000000001"))
	check(t, decimalOf(t, "12345678901234567890123"), decimalOf(t, "12345678901234567890124"))
	rapid.Check(t, func(t *rapid.T) {
		numbers := rapid.SliceOfN(genNumber(), 20, 20).Draw(t, "numbers")
		for _, a := range numbers {
			for _, b := range numbers {
				check(t, a, b)
			}
		}
	})
}

func TestADecimalComesBackFromItsKeyAndItsEncoding(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		for _, v := range rapid.SliceOfN(genDecimal(), 20, 20).Draw(t, "decimals") {
			key := v.AppendKey(nil)
			got, rest, err := CutKey(Bool(true).AppendKey(key))
			if err != nil || got != v.Canonical() || len(rest) != 1 || keySize(key) != len(key) {
				t.Fatalf("the key of %s gives %s, leaves %x: %v", printed(v), printed(got), rest, err)
			}
			if values, err := DecodeValues(nil, AppendValues(nil, v)); err != nil || values[0] != v {
				t.Fatalf("the encoding of %s gives %v: %v", printed(v), values, err)
			}
			if want, _ := strconv.ParseFloat(printed(v), 64); v.NearestFloat() != want {
				t.Fatalf("%s is nearest to %v", printed(v), v.NearestFloat())
			}
		}
	})
}

// Whatever is accepted is the only encoding of its content.
func FuzzDecimalEncodings(f *testing.F) {
	for _, s := range []string{"0.30", "-9007199254740993.5", "0.10000000000000000001", "-" + strings.Repeat("7", MaxDecimalDigits)} {
		v := decimalOf(f, s)
		c := NewCell(&Schema{Ops: []Op{OpSum, OpStddev, OpMax}})
		for col := range c.Columns() {
			c.Add(col, v, Order{})
		}
		f.Add(v.AppendKey(nil))
		f.Add(AppendValues(nil, v))
		f.Add(c.AppendTo(nil))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if v, rest, err := CutKey(b); err == nil && !bytes.Equal(append(v.AppendKey(nil), rest...), b) {
			t.Fatalf("%x is taken for the key of %s", b, printed(v))
		}
		if values, err := DecodeValues(nil, b); err == nil && !bytes.Equal(AppendValues(nil, values...), b) {
			t.Fatalf("%x is taken for %v", b, values)
		}
		if c, err := DecodeCell(b); err == nil {
			if !bytes.Equal(c.AppendTo(nil), b) {
				t.Fatalf("%x is taken for the cell %x", b, c.AppendTo(nil))
			}
			for col := range c.Columns() {
				printed(c.Result(col))
			}
		}
	})
}

func TestMalformedDecimalsAreRefused(t *testing.T) {
	for name, b := range map[string][]byte{
		"no units":        {byte(KindDecimal), 2},
		"no end":          {byte(KindDecimal), 2, 0x80},
		"a padded end":    {byte(KindDecimal), 2, 0x81, 0},
		"too many places": {byte(KindDecimal), MaxDecimalDigits + 1, 2},
		"too large":       append(append([]byte{byte(KindDecimal), 0}, bytes.Repeat([]byte{0x80}, 90)...), 1),
	} {
		if _, err := DecodeValues(nil, b); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
	key := decimalOf(t, "0.10000000000000000001").AppendKey(nil)
	for name, b := range map[string][]byte{
		"no end":                key[:len(key)-1],
		"no digits":             append(Float(0.1).AppendKey(nil), tagFigures),
		"behind a wrong one":    append(Float(0.2).AppendKey(nil), key[11:]...),
		"a padded end":          append(bytes.Clone(key[:len(key)-1]), 1, 0),
		"the digits of a float": append(Float(0.1).AppendKey(nil), tagFigures, MaxDecimalDigits, 11, 0),
	} {
		if _, _, err := CutKey(b); err == nil || keySize(b) != 0 {
			t.Errorf("%s: accepted", name)
		}
	}
}

var decimalSchema = &Schema{Ops: []Op{OpSum, OpAvg, OpStddev, OpMin, OpMax, OpDistinct, OpFirst, OpLast}}

func cellOfNumbers(numbers ...Value) *Cell {
	c := NewCell(decimalSchema)
	for _, v := range numbers {
		for col, op := range decimalSchema.Ops {
			v, _ := Check(op, v)
			c.Add(col, v, Order{Source: &testSources[0]})
		}
	}
	return c
}

func TestAggregatesOfDecimalsAreExactInAnyGrouping(t *testing.T) {
	for name, number := range map[string]*rapid.Generator[Value]{
		"decimals":     genDecimal(),
		"and integers": rapid.OneOf(genDecimal(), rapid.Map(genInt(), Int)),
		"and floats":   genNumber(),
	} {
		t.Run(name, func(t *testing.T) {
			rapid.Check(t, func(t *rapid.T) {
				numbers := append(rapid.SliceOfN(number, 1, 12).Draw(t, "numbers"), genDecimal().Draw(t, "decimal"))
				whole, merged := cellOfNumbers(numbers...), cellOfNumbers()
				for rest := rapid.Permutation(numbers).Draw(t, "order"); len(rest) > 0; {
					n := rapid.IntRange(1, len(rest)).Draw(t, "batch")
					merged, rest = mergeSomehow(t, merged, cellOfNumbers(rest[:n]...)), rest[n:]
				}
				if got, want := merged.AppendTo(nil), whole.AppendTo(nil); !bytes.Equal(got, want) {
					t.Fatalf("in batches %x, at once %x", got, want)
				}
				for col, want := range exactResults(numbers) {
					if got := merged.Result(col); printed(got) != want {
						t.Fatalf("%s is %s, not %s", merged.Op(col), printed(got), want)
					}
				}
			})
		})
	}
}

// exactResults returns what the sum, the mean and the deviation of at least two numbers print.
func exactResults(numbers []Value) []string {
	sum, squares, scale, floats := new(big.Rat), new(big.Rat), 0, false
	for _, v := range numbers {
		x := digitsOf(v)
		if scale = max(scale, v.Scale()); v.kind == KindFloat {
			floats = true
			x.SetFloat64(v.Float())
		}
		sum.Add(sum, x)
		squares.Add(squares, x.Mul(x, x))
	}
	n := int64(len(numbers))
	mean := new(big.Rat).Quo(sum, big.NewRat(n, 1))
	squares.Sub(squares, new(big.Rat).Mul(sum, mean))
	variance, _ := squares.Quo(squares, big.NewRat(n-1, 1)).Float64()
	show := func(x *big.Rat, places int) string {
		if f, _ := x.Float64(); floats {
			return printed(finite(f))
		}
		s := x.FloatString(places) // which rounds half away from zero
		if strings.Trim(s, "-0.") == "" {
			return strings.TrimPrefix(s, "-")
		}
		return s
	}
	return []string{show(sum, scale), show(mean, min(scale+6, MaxDecimalDigits)), printed(finite(math.Sqrt(variance)))}
}

func TestAggregatesOfDecimalsAtTheirEdges(t *testing.T) {
	most := DecimalOf(math.MaxInt64, 2)
	halves := make([]Value, 128) // the mean is -0.0078125
	for i := range halves {
		halves[i] = DecimalOf(-int64(i/127), 0)
	}
	for _, x := range []struct {
		col     int
		numbers []Value
		want    string
	}{
		{0, []Value{decimalOf(t, "0.10"), decimalOf(t, "0.20")}, "0.30"},
		{0, []Value{most, most}, "184467440737095516.14"},
		{0, []Value{decimalOf(t, strings.Repeat("9", MaxDecimalDigits)), Int(1)}, "1" + strings.Repeat("0", MaxDecimalDigits)},
		{1, halves, "-0.007813"},
		{3, []Value{decimalOf(t, "1.50"), decimalOf(t, "1.5"), decimalOf(t, "1.500")}, "1.5"},
		{4, []Value{decimalOf(t, "2.0"), Int(2)}, "2"},
		{5, []Value{decimalOf(t, "0.10"), Float(0.1), decimalOf(t, "2.00"), Int(2)}, "2"},
	} {
		if got := printed(cellOfNumbers(x.numbers...).Result(x.col)); got != x.want {
			t.Errorf("%s is %s, not %s", decimalSchema.Ops[x.col], got, x.want)
		}
	}
}

func TestATallyOfDecimalsEncodesAsTheirCell(t *testing.T) {
	s := &Schema{Ops: []Op{OpSum, OpAvg, OpMin, OpMax}}
	amounts := rapid.Custom(func(t *rapid.T) Value {
		return DecimalOf(rapid.Int64Range(-1e9, 1e9).Draw(t, "units"), rapid.IntRange(0, 4).Draw(t, "scale"))
	})
	for name, number := range map[string]*rapid.Generator[Value]{"amounts": amounts, "any": rapid.OneOf(amounts, genNumber())} {
		t.Run(name, func(t *testing.T) {
			rapid.Check(t, func(t *rapid.T) {
				tallies, cell := NewTallies(s), NewCell(s)
				w := make([]uint64, tallies.Width())
				for _, v := range rapid.SliceOf(number).Draw(t, "numbers") {
					for col := range s.Ops {
						if tallies.Add(w, col, v) {
							cell.Add(col, v, Order{})
						} else if name == "amounts" {
							t.Fatalf("%s is refused", printed(v))
						}
					}
					if got, want := tallies.AppendTo(nil, w), cell.AppendTo(nil); !bytes.Equal(got, want) {
						t.Fatalf("tally %x, cell %x", got, want)
					}
				}
			})
		})
	}
}

func TestAnAmountCostsNoAllocation(t *testing.T) {
	c, key, amount := cellOfNumbers(DecimalOf(1, 2)), make([]byte, 0, 16), DecimalOf(1999, 2)
	if n := testing.AllocsPerRun(10, func() {
		key = amount.Clone().AppendKey(key[:0])
		for col := range c.Columns() {
			c.Add(col, amount, Order{Source: &testSources[0]})
		}
		Float(19.99).AsDecimal()
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func BenchmarkTallySum(b *testing.B) {
	for name, v := range map[string]Value{"integer": Int(1999), "float": Float(19.99), "decimal": DecimalOf(1999, 2)} {
		b.Run(name, func(b *testing.B) {
			tallies, values := NewTallies(&Schema{Ops: []Op{OpSum}}), []Value{v}
			w := make([]uint64, tallies.Width())
			for b.Loop() {
				tallies.AddRecord(w, 0, 0, values)
			}
		})
	}
}
