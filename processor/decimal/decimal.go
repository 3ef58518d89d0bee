// Package decimal computes with values of crdt.KindDecimal. Whatever rounds, rounds half away from zero. Where a function returns
// false, its result would have more than crdt.MaxDecimalDigits. The package is pure.
package decimal

import (
	"bytes"
	"math"
	"math/big"
	"math/bits"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
)

// Add returns a + b, at the greater scale.
func Add(a, b crdt.Value) (crdt.Value, bool) {
	scale := max(a.Scale(), b.Scale())
	x, ok := unitsAt(a, scale)
	y, fits := unitsAt(b, scale)
	if sum := x + y; ok && fits && (sum^x)&(sum^y) >= 0 {
		return crdt.DecimalOf(sum, scale), true
	}
	sum := bigAt(a, scale)
	return crdt.BigDecimalOf(sum.Add(sum, bigAt(b, scale)), scale)
}

// Subtract returns a - b, at the greater scale.
func Subtract(a, b crdt.Value) (crdt.Value, bool) {
	if b, ok := Negate(b); ok {
		return Add(a, b)
	}
	return crdt.Value{}, false
}

// Negate returns -v.
func Negate(v crdt.Value) (crdt.Value, bool) {
	if units, ok := v.Units(); ok && units != math.MinInt64 {
		return crdt.DecimalOf(-units, v.Scale()), true
	}
	units := v.BigUnits()
	return crdt.BigDecimalOf(units.Neg(units), v.Scale())
}

// Sign returns -1, 0 or 1.
func Sign(v crdt.Value) int { return crdt.Compare(v, crdt.DecimalOf(0, v.Scale())) }

// Multiply returns a * b, at the sum of their scales.
func Multiply(a, b crdt.Value) (crdt.Value, bool) {
	scale := a.Scale() + b.Scale()
	if scale > crdt.MaxDecimalDigits {
		return crdt.Value{}, false
	}
	x, ok := a.Units()
	if y, fits := b.Units(); ok && fits {
		if product, ok := times(x, y); ok {
			return crdt.DecimalOf(product, scale), true
		}
	}
	product := a.BigUnits()
	return crdt.BigDecimalOf(product.Mul(product, b.BigUnits()), scale)
}

// Divide returns a / b, rounded to a scale. b must not be zero.
func Divide(a, b crdt.Value, scale int) (crdt.Value, bool) {
	if scale > crdt.MaxDecimalDigits {
		return crdt.Value{}, false
	}
	common := max(a.Scale()-scale, b.Scale())
	x, ok := unitsAt(a, common+scale)
	if y, fits := unitsAt(b, common); ok && fits && y != -1 {
		return crdt.DecimalOf(rounded(x, y), scale), true
	}
	return crdt.BigDecimalOf(bigRounded(bigAt(a, common+scale), bigAt(b, common)), scale)
}

// quotientDigits is about what a float holds.
const quotientDigits = 16

// Quotient is Divide where no scale is known. It keeps aggregate.QuotientPlaces more places than a needs, and at least 16 digits. So it
// depends on the numbers alone, and not on how they are written.
func Quotient(a, b crdt.Value) (crdt.Value, bool) {
	scale := max(Trim(a).Scale()+aggregate.QuotientPlaces, quotientDigits-wholeDigits(a)+wholeDigits(b))
	q, ok := Divide(a, b, min(scale, crdt.MaxDecimalDigits))
	if !ok {
		return q, false
	}
	return Trim(q), true
}

// SQLQuotient is Divide to the scale that PostgreSQL chooses: enough for 16 digits, and no less than that of a or b.
func SQLQuotient(a, b crdt.Value) (crdt.Value, bool) {
	weightA, firstA := leadingGroup(a)
	weightB, firstB := leadingGroup(b)
	weight := weightA - weightB
	if firstA <= firstB {
		weight--
	}
	scale := max(quotientDigits-4*weight, a.Scale(), b.Scale())
	return Divide(a, b, min(scale, crdt.MaxDecimalDigits))
}

// leadingGroup returns the first digit of a number in base 10,000, and the power that it counts. Both are 0 for zero.
func leadingGroup(v crdt.Value) (weight, digit int) {
	var room [32]byte
	digits := bytes.TrimLeft(v.AppendJSON(room[:0]), "-0.")
	digits = slices.DeleteFunc(digits, func(c byte) bool { return c == '.' })
	if len(digits) == 0 {
		return 0, 0
	}
	exponent := len(digits) - v.Scale() - 1
	for _, c := range append(digits, "000"...)[:exponent&3+1] {
		digit = 10*digit + int(c-'0')
	}
	return exponent >> 2, digit
}

// wholeDigits returns the number of digits before the point, or minus that of the zeros behind it.
func wholeDigits(v crdt.Value) int {
	var room [24]byte
	digits := bytes.TrimLeft(v.AppendJSON(room[:0]), "-0.")
	return len(digits) - bytes.Count(digits, []byte(".")) - v.Scale()
}

// Whole returns how often b goes into a, cut towards zero, and whether that fits 64 bits. b must not be zero.
func Whole(a, b crdt.Value) (int64, bool) {
	scale := max(a.Scale(), b.Scale())
	x, ok := unitsAt(a, scale)
	if y, fits := unitsAt(b, scale); ok && fits && y != -1 {
		return x / y, true
	}
	q := bigAt(a, scale)
	q.Quo(q, bigAt(b, scale))
	return q.Int64(), q.IsInt64()
}

// Remainder returns what Whole leaves of a, at the greater scale. It has the sign of a. b must not be zero.
func Remainder(a, b crdt.Value) (crdt.Value, bool) {
	scale := max(a.Scale(), b.Scale())
	x, ok := unitsAt(a, scale)
	if y, fits := unitsAt(b, scale); ok && fits {
		return crdt.DecimalOf(x%y, scale), true
	}
	r := bigAt(a, scale)
	return crdt.BigDecimalOf(r.Rem(r, bigAt(b, scale)), scale)
}

// Round returns a number as a decimal of a scale, padded or rounded. It takes all that crdt.Value.AsDecimal takes. A negative scale
// rounds to tens, hundreds and so on, and gives no places.
func Round(v crdt.Value, scale int) (crdt.Value, bool) {
	if v.Kind() == crdt.KindFloat && scale >= 0 && scale <= 15 {
		// Most floats were written with no more places than are asked for.
		units := math.Round(v.Float() * float64(tens[scale]))
		if math.Abs(units) < 1e15 && crdt.Decimal(int64(units), scale) == v.Float() || math.Abs(v.Float()) < 1e-20 {
			return crdt.DecimalOf(int64(units), scale), true
		}
	}
	v, ok := v.AsDecimal()
	switch {
	case !ok || scale > crdt.MaxDecimalDigits:
		return crdt.Value{}, false
	case scale == v.Scale():
		return v, true
	case scale >= 0:
		return Divide(v, crdt.DecimalOf(1, 0), scale)
	}
	scale = max(scale, -2*crdt.MaxDecimalDigits)
	units := bigRounded(v.BigUnits(), power(v.Scale()-scale))
	return crdt.BigDecimalOf(units.Mul(units, power(-scale)), 0)
}

// Cut is Round towards zero.
func Cut(v crdt.Value, scale int) (crdt.Value, bool) {
	v, ok := v.AsDecimal()
	if !ok {
		return v, false
	}
	if scale < v.Scale() {
		units := v.BigUnits()
		rest := new(big.Int).Rem(units, power(v.Scale()-scale))
		v, _ = crdt.BigDecimalOf(units.Sub(units, rest), v.Scale()) // it has no more digits than before
	}
	return Round(v, scale)
}

// Fits reports whether the units of v have at most so many digits.
func Fits(v crdt.Value, digits int) bool {
	if units, ok := v.Units(); ok {
		return digits >= len(tens) || magnitude(units) < uint64(tens[digits])
	}
	return wholeDigits(v)+v.Scale() <= digits
}

// Trim returns v with its fewest places.
func Trim(v crdt.Value) crdt.Value {
	units, ok := v.Units()
	scale := v.Scale()
	if ok {
		for ; scale > 0 && units%10 == 0; scale-- {
			units /= 10
		}
		return crdt.DecimalOf(units, scale)
	}
	for digits := v.AppendJSON(nil); scale > 0 && digits[len(digits)-1] == '0'; scale-- {
		digits = digits[:len(digits)-1]
	}
	if trimmed, ok := Round(v, scale); ok {
		return trimmed
	}
	return v
}

// tens are the powers of ten that fit 64 bits.
var tens = [...]int64{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18}

func power(n int) *big.Int { return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil) }

// unitsAt returns v in units of a scale that is not below its own, and whether they fit 64 bits.
func unitsAt(v crdt.Value, scale int) (int64, bool) {
	units, ok := v.Units()
	switch more := scale - v.Scale(); {
	case !ok || more >= len(tens):
		return 0, false
	case more > 0:
		return times(units, tens[more])
	}
	return units, true
}

// bigAt is unitsAt for units of any size.
func bigAt(v crdt.Value, scale int) *big.Int {
	units := v.BigUnits()
	return units.Mul(units, power(scale-v.Scale()))
}

// times returns x * y, and whether that fits 63 bits.
func times(x, y int64) (int64, bool) {
	hi, lo := bits.Mul64(magnitude(x), magnitude(y))
	return x * y, hi == 0 && lo < 1<<63
}

func magnitude(i int64) uint64 {
	if i < 0 {
		return -uint64(i)
	}
	return uint64(i)
}

// rounded returns x / y, rounded.
func rounded(x, y int64) int64 {
	q, rest := x/y, magnitude(x%y)
	switch {
	case rest < magnitude(y)-rest:
		return q
	case (x < 0) != (y < 0):
		return q - 1
	}
	return q + 1
}

// bigRounded is rounded for units of any size. It overwrites x.
func bigRounded(x, y *big.Int) *big.Int {
	away := big.NewInt(int64(x.Sign() * y.Sign()))
	_, rest := x.QuoRem(x, y, new(big.Int))
	if rest.Lsh(rest, 1).CmpAbs(y) >= 0 {
		x.Add(x, away)
	}
	return x
}
