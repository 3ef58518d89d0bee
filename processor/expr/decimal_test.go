package expr

import (
	"cmp"
	"fmt"
	"math/big"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
)

// These are decimals whose scale no expression knows, as Avro's are.
func init() {
	for name, digits := range map[string]string{"amount": "19.99", "tenth": "0.10", "debt": "-2.50", "wei": "1234567890123456789012.5",
		"nines": strings.Repeat("9", crdt.MaxDecimalDigits)} {
		bindings[name], _ = crdt.ParseDecimal(digits)
	}
	bindings["german"] = crdt.RawIn("1.234,5", crdt.NewNotation(',', '.'))
}

func TestWhatOperatorsAndFunctionsMakeOfDecimals(t *testing.T) {
	for _, x := range []struct{ src, want string }{
		// decimal
		{`decimal(i, 2)`, `7.00`}, {`decimal(f, 0)`, `3`}, {`decimal(g, 0)`, `-1`}, {`decimal(2.675, 2)`, `2.68`}, {`decimal("0.908", 3)`, `0.908`},
		{`decimal(raw25, 2)`, `2.50`}, {`decimal(german, 2)`, `1234.50`}, {`decimal(amount, 1)`, `20.0`}, {`decimal(nothing, 2)`, `null`},
		{`decimal("92233720368547758.07", 2)`, `92233720368547758.07`}, {`decimal("92233720368547758.08", 2)`, `!with 2 places is beyond 64 bits`},
		{`decimal(most, 1)`, `!beyond 64 bits`}, {`decimal(wei, 0)`, `!beyond 64 bits`}, {`decimal(big, 0)`, `!beyond 64 bits`}, {`decimal(huge, 0)`, `!beyond 64 bits`},
		{`decimal(t, 2)`, `!no number`}, {`decimal(yes, 2)`, `!no number`}, {`decimal(f, i)`, `?must be written out`}, {`decimal(f, 39)`, `?39 places`},
		{`decimal(f, -1)`, `?-1 places`}, {`decimal(f)`, `?with 1 arguments`},
		// arithmetic
		{`decimal(0.1, 2) + decimal(0.2, 1)`, `0.30`}, {`amount - tenth`, `19.89`}, {`amount * i`, `139.93`}, {`amount * raw12`, `239.88`}, {`-debt`, `2.50`},
		{`amount * debt`, `-49.9750`}, {`wei * 2`, `2469135780246913578025.0`}, {`debt % 2`, `-0.50`}, {`amount % 0.05`, `0.04`},
		{`decimal(2, 2) / 3`, `0.66666667`}, {`-1 / decimal(128, 2)`, `-0.007813`}, {`amount / 100`, `0.1999`}, {`tenth / 3`, `0.03333333333333333`},
		{`tenth / 1000000000000`, `0.0000000000001`}, {`amount / zero`, `!/ by zero`}, {`i % (tenth - tenth)`, `!% by zero`},
		{`nines + 1`, `!+ has too many digits`}, {`amount + t`, `!no number`}, {`amount + nothing`, `null`},
		// literals count by their digits, and other floats make a float
		{`amount * 1.19`, `23.7881`}, {`0.2 + tenth`, `0.30`}, {`amount * -0.5`, `-9.995`}, {`amount * (1 + 0.19)`, `23.7881`}, {`amount * (yes ? 1 : 0.25)`, `19.9900`},
		{`0.1 * int(j) * tenth`, `-0.030`}, {`tenth + f / 12.5`, `0.30000000000000004`}, {`tenth + float(0.2)`, `0.30000000000000004`}, {`tenth * 1e300`, `1e+299`},
		{`0.5 * int(most) * decimal(1, 0)`, `!* has too many digits`}, {`amount % f`, `!no number`},
		// comparisons
		{`tenth == 0.1`, `true`}, {`tenth > 0.1`, `false`}, {`tenth >= 0.1`, `true`}, {`debt == -f`, `true`}, {`amount < 20`, `true`}, {`-debt == raw25`, `true`},
		{`amount > raw12`, `true`}, {`amount < t`, `!no order`}, {`tenth in [0.1]`, `true`}, {`tenth in [9, 8, 7, 6, 5, 4, 3, 0.2, 0.1]`, `true`},
		// choices
		{`decimal(nothing, 2) ?? 0`, `0.00`}, {`no ? decimal(f, 1) : 0.25`, `0.25`}, {`yes ? decimal(f, 1) : 0.25`, `2.50`}, {`no ? decimal(f, 1) : "none"`, `"none"`},
		{`10000000.0 ?? decimal(f, 8)`, `!?? has too many digits`}, {`1000000.0 ?? decimal(f, 8)`, `1000000.00000000`},
		{`max(decimal(g, 2), 0)`, `0.00`}, {`min(amount, tenth, 1)`, `0.10`},
		// functions
		{`abs(debt)`, `2.50`}, {`abs(amount)`, `19.99`}, {`ceil(debt)`, `-2`}, {`floor(debt)`, `-3`}, {`ceil(tenth)`, `1`}, {`floor(amount)`, `19`}, {`round(debt)`, `-3`},
		{`int(debt)`, `-2`}, {`int(wei)`, `!beyond 64 bits`}, {`float(tenth)`, `0.1`}, {`string(tenth)`, `"0.10"`}, {`geohash(amount, debt, 2)`, `"eg"`},
		{`round(amount, 1)`, `20.0`}, {`round(amount, 3)`, `19.990`}, {`round(amount, -1)`, `20`}, {`round(2.675, 2)`, `2.68`}, {`round(i, 2)`, `7`}, {`round(1250, -2)`, `1300`},
		{`round(most, -1)`, `!beyond 64 bits`}, {`round(huge, 2)`, `1.7e+308`}, {`round(1e-300, 30)`, `0`}, {`round(lat, i)`, `57.64911`}, {`round(lat, f)`, `!whole number`},
		{`round(f, 0.5)`, `?round to 0.5 places`}, {`round(f, 39)`, `?39 places`}, {`round(f, nothing)`, `null`},
		{`div(i, 2)`, `3`}, {`div(-7, 2)`, `-3`}, {`div(i, -1)`, `-7`}, {`div(least, -1)`, `!beyond 64 bits`}, {`div(i, zero)`, `!div by zero`}, {`div(0.3, 0.1)`, `3`},
		{`div(amount, debt)`, `-7`}, {`div(raw12, 5)`, `2`},
	} {
		got := evaluate(x.src)
		if kind := x.want[:1]; got != x.want && !(strings.Contains("!?", kind) && strings.HasPrefix(got, kind) && strings.Contains(got, x.want[1:])) {
			t.Errorf("%s gives %s, not %s", x.src, got, x.want)
		}
	}
}

// term is an expression with its exact value, which is nil after a division by zero.
type term struct {
	src   string
	value *big.Rat
	scale int
	float bool // it is a literal with a decimal point
	// guarded is the value of a quotient with its guard places, and nil for any other term.
	guarded *big.Rat
}

func rounded(x *big.Rat, scale int) *big.Rat {
	r, _ := new(big.Rat).SetString(x.FloatString(scale))
	return r
}

// drawTerm draws an expression of decimals. Where it may be plain, it is sometimes a literal integer or float instead.
func drawTerm(t *rapid.T, depth int, plain bool) term {
	if depth == 0 {
		scale := rapid.IntRange(0, 3).Draw(t, "scale")
		digits := string(crdt.DecimalOf(rapid.Int64Range(-1e9, 1e9).Draw(t, "units"), scale).AppendJSON(nil))
		value, _ := new(big.Rat).SetString(digits)
		if plain && rapid.Bool().Draw(t, "literal") {
			_, places, _ := strings.Cut(digits, ".")
			return term{"(" + digits + ")", value, len(strings.TrimRight(places, "0")), places != "", nil}
		}
		return term{fmt.Sprintf("decimal(%q, %d)", digits, scale), value, scale, false, nil}
	}
	a, b := drawTerm(t, depth-1, false), drawTerm(t, rapid.IntRange(0, depth-1).Draw(t, "depth"), true)
	if rapid.Bool().Draw(t, "swap") {
		a, b = b, a
	}
	op := rapid.SampledFrom([]string{"+", "-", "*", "/", "??"}).Draw(t, "op")
	if op == "*" && a.guarded != nil && b.guarded != nil {
		t.Skip("the product may have too many digits for the guard places")
	}
	if op != "??" {
		a.value, b.value = cmp.Or(a.guarded, a.value), cmp.Or(b.guarded, b.value)
	}
	out := term{"(" + a.src + " " + op + " " + b.src + ")", new(big.Rat), max(a.scale, b.scale), false, nil}
	switch {
	case op == "??":
		out.value = a.value
		if a.float && len(strings.Trim(a.value.FloatString(out.scale), "-")) > len(".")+15 {
			if got := evaluate(out.src); !strings.HasPrefix(got, "!?? has too many digits") {
				t.Fatalf("%s gives %s, although a float can't hold that many digits", out.src, got)
			}
			t.Skip("the term has no value to go on with")
		}
	case a.value == nil || b.value == nil || op == "/" && b.value.Sign() == 0:
		out.value = nil
	case op == "+":
		out.value.Add(a.value, b.value)
	case op == "-":
		out.value.Sub(a.value, b.value)
	case op == "*":
		out.value.Mul(a.value, b.value)
	default:
		out.guarded = rounded(out.value.Quo(a.value, b.value), a.scale+6+guardPlaces)
		out.value = rounded(out.guarded, a.scale+6)
	}
	if scale, ok := map[string]int{"*": a.scale + b.scale, "/": a.scale + 6}[op]; ok {
		out.scale = scale
	}
	return out
}

func TestAnExpressionOfDecimalsIsExactAndHasTheScaleOfItsTree(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		x := drawTerm(t, 2, false)
		prog, _, err := compile(x.src)
		if err != nil {
			t.Fatal(err)
		}
		if tree := Tree(prog); tree.Numbers != Decimals || tree.Scale != x.scale {
			t.Fatalf("%s has the numbers %d of scale %d, not %d", x.src, tree.Numbers, tree.Scale, x.scale)
		}
		want := "!/ by zero"
		if x.value != nil {
			want = rounded(x.value, x.scale).FloatString(x.scale)
		}
		if got := evaluate(x.src); got != want {
			t.Fatalf("%s gives %s, not %s", x.src, got, want)
		}
	})
}

func TestArithmeticOfAmountsDoesNotAllocate(t *testing.T) {
	prog, fields, err := compile(`amount > 0.1 ? round(decimal(f, 2) * i * 1.19 - amount, 2) : decimal(raw25, 2) / 3`)
	if err != nil {
		t.Fatal(err)
	}
	rec := record(fields)
	if n := testing.AllocsPerRun(10, func() { _, err = prog.Eval(rec) }); n != 0 || err != nil {
		t.Errorf("%v allocations: %v", n, err)
	}
}
