package decimal

import (
	"math"
	"math/big"

	"github.com/watershed-db/watershed/crdt"
)

// This file computes as RisingWave does, with units of 96 bits and at most 28 places. A result loses places until it fits, and halves go to
// the even digit. One that is too large without any is null. Places show in texts, so results have the same zeros at their ends too.

const (
	narrowBits   = 96
	narrowPlaces = 28
)

var (
	zero = crdt.DecimalOf(0, 0)
	ten  = big.NewInt(10)
)

// narrow returns x / y with as many places as fit, up to a scale. y must not be zero.
func narrow(x, y *big.Int, scale int, round func(x, y *big.Int) *big.Int) crdt.Value {
	for scale = min(scale, narrowPlaces); scale >= 0; scale-- {
		if units := round(new(big.Int).Mul(x, power(scale)), y); units.BitLen() <= narrowBits {
			v, _ := crdt.BigDecimalOf(units, scale)
			return v
		}
	}
	return crdt.Null()
}

// toEven is bigRounded, with halves going to the even number.
func toEven(x, y *big.Int) *big.Int {
	cut, rest := new(big.Int).QuoRem(x, y, new(big.Int))
	if rest.Lsh(rest, 1).CmpAbs(y) == 0 && cut.Bit(0) == 0 {
		return cut
	}
	return bigRounded(x, y)
}

func fitted(v crdt.Value, round func(x, y *big.Int) *big.Int) crdt.Value {
	if _, small := v.Units(); small && v.Scale() <= narrowPlaces {
		return v
	}
	return narrow(v.BigUnits(), power(v.Scale()), v.Scale(), round)
}

// Fit96 returns a decimal as it is read from its text. Only here do halves go away from zero.
func Fit96(v crdt.Value) crdt.Value { return fitted(v, bigRounded) }

// Add96 returns a + b, which must both fit. A zero adds no places.
func Add96(a, b crdt.Value) crdt.Value {
	switch {
	case Sign(a) == 0:
		return b
	case Sign(b) == 0:
		return a
	}
	sum, _ := Add(a, b)
	return fitted(sum, toEven)
}

// Multiply96 returns a * b, which must both fit. What is plainly zero has no places.
func Multiply96(a, b crdt.Value) crdt.Value {
	vanishes := a.Scale()+b.Scale() > narrowPlaces+19 && a.BigUnits().BitLen() <= 32 && b.BigUnits().BitLen() <= 32
	if Sign(a) == 0 || Sign(b) == 0 || vanishes {
		return zero
	}
	product, _ := Multiply(a, b)
	return fitted(product, toEven)
}

// Divide96 returns a / b. b must not be zero. A quotient gains nine places at a time until it is exact.
func Divide96(a, b crdt.Value) crdt.Value {
	const step = 9
	if Sign(a) == 0 {
		return zero
	}
	x := bigAt(a, a.Scale()+b.Scale())
	y := bigAt(b, a.Scale()+b.Scale())
	own := a.Scale() - b.Scale()
	scale := own
	divisor := b.BigUnits()
	for rest := a.BigUnits(); scale < narrowPlaces && rest.Rem(rest, divisor).Sign() != 0; scale += step {
		rest.Mul(rest, power(step))
	}
	q := narrow(x, y, max(scale, 0), toEven)
	if q.IsNull() || new(big.Int).Rem(a.BigUnits(), divisor).Sign() == 0 {
		return q
	}
	return withFewerZeros(q)
}

// withFewerZeros takes up to seven zeros off a quotient's end, so 3 / 2 is 1.50. Before that it takes eight while 32 bits are zero.
func withFewerZeros(q crdt.Value) crdt.Value {
	least := Trim(q).Scale()
	for q.Scale()-8 >= least && (Sign(q) == 0 || q.BigUnits().TrailingZeroBits() >= 32) {
		q, _ = Round(q, q.Scale()-8)
	}
	q, _ = Round(q, max(least, q.Scale()-7))
	return q
}

// Sqrt96 returns the root of a decimal that fits and is not negative, by Heron's method. It is null if that does not settle.
func Sqrt96(v crdt.Value) crdt.Value {
	const mostSteps = 100 // each halves a guess that is far too great
	if Sign(v) == 0 {
		return zero
	}
	two := crdt.DecimalOf(2, 0)
	guess := Divide96(v, two)
	if Sign(guess) == 0 {
		guess = v
	}
	for range mostSteps {
		next := Divide96(Add96(guess, Divide96(v, guess)), two)
		if crdt.Compare(next, guess) == 0 {
			return next
		}
		guess = next
	}
	return crdt.Null()
}

// isShort reports whether OfFloat96 surely finds v, the shortest decimal of a float, again. That keeps at most 4.51e15 units, and never
// rounds up less than 0.44 of one.
func isShort(v crdt.Value, f float64) bool {
	if !Fits(v, 14) || v.Scale() > 12 {
		return false
	}
	units, _ := v.Units()
	off := math.FMA(f, float64(tens[v.Scale()]), -float64(units))
	return math.Abs(off)*4.51e15 <= 0.44*math.Abs(float64(units))
}

// OfFloat96 returns a finite float of 32 or 64 bits as a decimal. Its digits are rounded off one by one, until the float's own bits hold them.
func OfFloat96(f float64, size int) crdt.Value {
	bits := 52
	if size == 32 {
		bits = 24
	} else if v, ok := crdt.Float(f).AsDecimal(); ok && isShort(v, f) {
		return Trim(v)
	}
	scale := 2 * narrowPlaces
	exact := new(big.Rat).SetFloat64(f)
	units := new(big.Int).Mul(exact.Num(), power(scale))
	units.Quo(units, exact.Denom())
	for ; scale > 0 && units.BitLen() > narrowBits; scale-- {
		units.Quo(units, ten)
	}
	for ; scale > narrowPlaces || (scale > 0 && units.BitLen() > bits); scale-- {
		units = bigRounded(units, ten)
	}
	if units.BitLen() > narrowBits {
		return crdt.Null()
	}
	v, _ := crdt.BigDecimalOf(units, scale)
	return Trim(v)
}
