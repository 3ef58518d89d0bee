// Package elementary computes powers, logarithms and trigonometric functions with the same bits on every processor, which package math
// does not promise. It sums their series to about 90 bits, so a result is the float nearest to the true value in all but the rarest cases.
// Arguments are finite. Where a function has no value, it returns NaN or an infinity. Running jobs depend on every bit.
package elementary

import (
	"math"
	"slices"
)

// The leading parts of constants.
const (
	halfPi1 = 0x1.921fb54442d18p0
	halfPi2 = 0x1.1a62633145c07p-54
	ln2High = 0x1.62e42fefa39efp-1
)

var (
	one    = of(1)
	halfPi = pair{halfPi1, halfPi2}
	ln2    = pair{ln2High, math.Ln2 - ln2High}
	ln10   = log(10)

	evenFactorials = inverses(13, func(i int) pair { return factorial(2 * i) })
	oddFactorials  = inverses(13, func(i int) pair { return factorial(2*i + 1) })
	oddNumbers     = inverses(20, func(i int) pair { return of(float64(2*i + 1)) })
)

func factorial(n int) pair {
	if n == 0 {
		return one
	}
	return factorial(n - 1).mul(of(float64(n)))
}

func inverses(n int, term func(int) pair) (list []pair) {
	for i := range n {
		list = append(list, one.div(term(i)))
	}
	return list
}

func polynomial(coefficients []pair, x pair) (y pair) {
	for _, c := range slices.Backward(coefficients) {
		y = y.mul(x).add(c)
	}
	return y
}

// exp returns e to the x as a number near 1, and the power of two that it is to be multiplied by.
func exp(x pair) (pair, int) {
	const beyond = 2000 // no float holds the result
	if math.Abs(x.hi) > beyond {
		x = of(math.Copysign(beyond, x.hi))
	}
	n := math.Round(x.hi / math.Ln2)
	r := x.sub(ln2.mul(of(n)))
	square := r.mul(r)
	return polynomial(evenFactorials, square).add(polynomial(oddFactorials, square).mul(r)), int(n)
}

func roundedExp(x pair) float64 {
	y, n := exp(x)
	return y.shift(n).hi
}

// Exp returns e to the x.
func Exp(x float64) float64 { return roundedExp(of(x)) }

func log(x float64) pair {
	if x <= 0 {
		return of(math.NaN())
	}
	m, n := math.Frexp(x)
	if m < math.Sqrt2/2 {
		m += m
		n--
	}
	s := of(m - 1).div(sum(m, 1))
	return polynomial(oddNumbers, s.mul(s)).mul(s.add(s)).add(ln2.mul(of(float64(n))))
}

// Ln returns the natural logarithm.
func Ln(x float64) float64 { return log(x).hi }

// Log10 returns the decimal logarithm.
func Log10(x float64) float64 { return log(x).div(ln10).hi }

// Log returns the logarithm to a base.
func Log(base, x float64) float64 { return log(x).div(log(base)).hi }

// Pow returns x to the y.
func Pow(x, y float64) float64 {
	whole := y == math.Trunc(y)
	switch {
	case whole && y >= 0 && y <= 64: // products are quicker, and exact where the result lies halfway between two floats
		m, n := math.Frexp(x)
		power := one
		for range int(y) {
			power = power.mul(of(m))
		}
		return power.shift(n * int(y)).hi
	case x == 0 && y > 0:
		return 0
	case x == 0, x < 0 && !whole:
		return math.NaN()
	case x < 0 && math.Mod(y, 2) != 0:
		return -Pow(-x, y)
	}
	const huge = 1e300 // its product with a logarithm is finite
	return roundedExp(log(math.Abs(x)).mul(of(max(-huge, min(y, huge)))))
}

// Cbrt returns the cube root.
func Cbrt(x float64) float64 {
	if x == 0 {
		return 0
	}
	return math.Copysign(roundedExp(log(math.Abs(x)).div(of(3))), x)
}

// hyperbolic returns the hyperbolic sine and cosine of |x|, and the power of two that both are to be multiplied by.
func hyperbolic(x float64) (sinh, cosh pair, n int) {
	x = math.Abs(x)
	if x < 0.5 {
		square := product(x, x)
		return polynomial(oddFactorials, square).mul(of(x)), polynomial(evenFactorials, square), 0
	}
	up, n := exp(of(x))
	down := one.div(up).shift(-2 * n)
	return up.sub(down), up.add(down), n - 1
}

// Sinh returns the hyperbolic sine.
func Sinh(x float64) float64 {
	sinh, _, n := hyperbolic(x)
	return math.Copysign(sinh.shift(n).hi, x)
}

// Cosh returns the hyperbolic cosine.
func Cosh(x float64) float64 {
	_, cosh, n := hyperbolic(x)
	return cosh.shift(n).hi
}

// Tanh returns the hyperbolic tangent.
func Tanh(x float64) float64 {
	sinh, cosh, _ := hyperbolic(x)
	return math.Copysign(sinh.div(cosh).hi, x)
}

// maxAngle bounds the angles that three floats of π reduce well.
const maxAngle = 1e15

// sine returns the sine of x and some more right angles.
func sine(x float64, rightAngles int64) pair {
	if math.Abs(x) > maxAngle {
		return of(math.NaN())
	}
	n := math.Round(x / halfPi1)
	r := of(x).sub(product(n, halfPi1)).sub(product(n, halfPi2)).sub(product(n, math.Pi/2-halfPi1-halfPi2))
	quadrant := int64(n) + rightAngles
	var y pair
	if square := r.mul(r).neg(); quadrant&1 == 0 {
		y = polynomial(oddFactorials, square).mul(r)
	} else {
		y = polynomial(evenFactorials, square)
	}
	if quadrant&2 != 0 {
		return y.neg()
	}
	return y
}

// Sin returns the sine.
func Sin(x float64) float64 { return sine(x, 0).hi }

// Cos returns the cosine.
func Cos(x float64) float64 { return sine(x, 1).hi }

// Tan returns the tangent.
func Tan(x float64) float64 { return sine(x, 0).div(sine(x, 1)).hi }

// angle returns the angle of the point (x, y).
func angle(y, x pair) pair {
	switch {
	case y.hi < 0:
		return angle(y.neg(), x).neg()
	case x.hi < 0:
		return halfPi.shift(1).sub(angle(y, x.neg()))
	case y.hi > x.hi:
		return halfPi.sub(angle(x, y))
	case y.hi == 0 && x.hi == 0:
		return pair{}
	}
	t := y.div(x)
	halvings := 0
	for ; t.hi > 0.2; halvings++ {
		t = t.div(one.add(one.add(t.mul(t)).sqrt()))
	}
	return polynomial(oddNumbers, t.mul(t).neg()).mul(t).shift(halvings)
}

// leg returns the other leg of a right triangle whose hypotenuse is 1.
func leg(x float64) pair { return one.sub(product(x, x)).sqrt() }

// Atan2 returns the angle of the point (x, y).
func Atan2(y, x float64) float64 { return angle(of(y), of(x)).hi }

// Asin returns the inverse sine.
func Asin(x float64) float64 { return angle(of(x), leg(x)).hi }

// Acos returns the inverse cosine.
func Acos(x float64) float64 { return angle(leg(x), of(x)).hi }
