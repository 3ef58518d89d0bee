package crdt

import (
	"bytes"
	"encoding/json"
	"errors"
	"math"
	"math/big"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// The order of keys is the order of values, part by part, and equal keys are equal canonical values.
func TestKeysSortAsTheirValuesDo(t *testing.T) {
	near := rapid.Custom(func(t *rapid.T) []Value { // pairs of numbers that are hard to tell apart
		i := genInt().Draw(t, "i")
		f := float64(i)
		f = rapid.SampledFrom([]float64{f, math.Nextafter(f, -1e300), math.Nextafter(f, 1e300)}).Draw(t, "f")
		return []Value{Int(i), Float(f)}
	})
	any2 := rapid.SliceOfN(genValue(), 2, 2)
	rapid.Check(t, func(t *rapid.T) {
		p, q := rapid.OneOf(near, any2).Draw(t, "first"), any2.Draw(t, "second")
		a := q[0].AppendKey(p[0].AppendKey(nil))
		b := q[1].AppendKey(p[1].AppendKey(nil))
		want := Compare(p[0], p[1])
		if want == 0 {
			want = Compare(q[0], q[1])
		}
		if got := bytes.Compare(a, b); got != want {
			t.Fatalf("keys %x and %x compare as %d, values as %d", a, b, got, want)
		}
		if Compare(p[0], p[1]) != -Compare(p[1], p[0]) {
			t.Fatal("Compare is not antisymmetric")
		}
		v, rest, err := CutKey(a)
		if err != nil || v != p[0].Canonical() {
			t.Fatalf("cut %v, %v; want %v", v, err, p[0].Canonical())
		}
		if keySize(a) != len(a)-len(rest) {
			t.Fatalf("keySize %d, cut %d", keySize(a), len(a)-len(rest))
		}
		if v, rest, err = CutKey(rest); err != nil || len(rest) > 0 || v != q[0].Canonical() {
			t.Fatalf("cut %v, %v; want %v", v, err, q[0].Canonical())
		}
	})
}

// Numbers compare as fractions do.
func TestNumbersCompareAsFractionsDo(t *testing.T) {
	number := rapid.OneOf(rapid.Map(genInt(), Int), rapid.Map(genFloat(), Float),
		rapid.SampledFrom([]Value{Big("9223372036854775808"), Big("-9223372036854775809"), Big("100000000000000000000")}))
	fraction := func(v Value) *big.Rat {
		if v.Kind() != KindBig {
			return rat(v)
		}
		r, _ := new(big.Rat).SetString(v.Text())
		return r
	}
	rapid.Check(t, func(t *rapid.T) {
		a, b := number.Draw(t, "a"), number.Draw(t, "b")
		if got, want := Compare(a, b), fraction(a).Cmp(fraction(b)); got != want {
			t.Fatalf("Compare %d, fractions %d", got, want)
		}
	})
}

func TestMalformedKeysAreRefused(t *testing.T) {
	number := func(f float64, rest ...byte) []byte {
		return append(Float(f + 0.5).AppendKey(nil)[:0:0], append(floatKey(f), rest...)...)
	}
	for name, b := range map[string][]byte{
		"empty":                {},
		"tag":                  {0x06},
		"short number":         {tagNumber, 1, 2},
		"NaN":                  number(math.NaN(), 0, 0),
		"infinity":             number(math.Inf(1), 0, 0),
		"minus zero":           number(math.Copysign(0, -1), 0, 0),
		"rest of a fraction":   number(0.5, 0, 1),
		"rest that was none":   number(1, 0, 1),
		"rest beyond 64 bits":  number(math.Nextafter(1<<63, 0), 4, 0),
		"open text":            {tagText, 'a'},
		"text ends in escape":  {tagText, 'a', 0},
		"unknown escape":       {tagText, 'a', 0, 2},
		"text of half escapes": {tagText, 0, 0xff, 0},
	} {
		if v, _, err := CutKey(b); !errors.Is(err, ErrKey) {
			t.Errorf("%s: cut %v, %v", name, v, err)
		}
		if n := keySize(b); n != 0 {
			t.Errorf("%s: keySize %d", name, n)
		}
	}
}

func floatKey(f float64) []byte {
	u := orderedBits(f)
	b := []byte{tagNumber}
	for s := 56; s >= 0; s -= 8 {
		b = append(b, byte(u>>s))
	}
	return b
}

func FuzzCutKey(f *testing.F) {
	for _, v := range []Value{Null(), Bool(true), Int(math.MaxInt64), Int(-1), Float(0.5), Text("a\x00b")} {
		f.Add(v.AppendKey(nil))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		v, rest, err := CutKey(b)
		if n := keySize(b); (err == nil) != (n > 0) || err == nil && n != len(b)-len(rest) {
			t.Fatalf("keySize %d, CutKey left %d of %d: %v", n, len(rest), len(b), err)
		}
		if err == nil && !bytes.Equal(v.AppendKey(nil), b[:len(b)-len(rest)]) {
			t.Fatalf("%x is not the key of %v", b, v)
		}
	})
}

// Values print as encoding/json prints them without HTML escapes, but for the two separators it always escapes.
// A byte that is not UTF-8 becomes an escape, where encoding/json writes the replacement character itself.
func TestValuesPrintAsEncodingJSONPrintsThem(t *testing.T) {
	const placeholder = "(the replacement character)"
	oracle := func(t *rapid.T, x any) string {
		var b bytes.Buffer
		e := json.NewEncoder(&b)
		e.SetEscapeHTML(false)
		if s, ok := x.(string); ok {
			x = strings.ReplaceAll(s, "\ufffd", placeholder)
		}
		if err := e.Encode(x); err != nil {
			t.Fatal(err)
		}
		s := strings.NewReplacer(`\u2028`, "\u2028", `\u2029`, "\u2029", "\ufffd", `\ufffd`, placeholder, "\ufffd").Replace(b.String())
		return strings.TrimSuffix(s, "\n")
	}
	rapid.Check(t, func(t *rapid.T) {
		f, i := genFloat().Draw(t, "float"), genInt().Draw(t, "int")
		s := rapid.OneOf(rapid.String(), rapid.Map(rapid.SliceOf(rapid.Byte()), func(b []byte) string {
			return string(b)
		}), rapid.StringOf(rapid.RuneFrom([]rune("\x00\x1f\b\f\n\r\t\"\\\x7f<>&\u2028\u2029\ufffdé𝄞a")))).Draw(t, "text")
		if strings.Contains(s, `\u202`) {
			t.Skip("the oracle's replacement would take it")
		}
		for _, x := range []struct {
			v Value
			o any
		}{{Float(f), f + 0}, {Int(i), i}, {Text(s), s}, {Bool(i < 0), i < 0}, {Null(), nil}} {
			if got, want := string(x.v.AppendJSON(nil)), oracle(t, x.o); got != want {
				t.Fatalf("got %s, want %s", got, want)
			}
		}
	})
	for want, v := range map[string]Value{
		"9223372036854775808": Big("9223372036854775808"), "1e+21": Float(1e21), "100000000000000000000": Float(1e20),
		"1e-7": Float(1e-7), "0.000001": Float(1e-6), "0": Float(math.Copysign(0, -1)), "2": Float(2), `"x"`: Raw("x"),
	} {
		if got := string(v.AppendJSON(nil)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
