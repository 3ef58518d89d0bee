package elementary

import "math"

// pair is a number of about 106 bits: the nearest float, and what that lacks.
//
// Go may fuse a product with a sum, which some processors round only once. So every product here is converted, which forbids that, or is
// an explicit FMA, which is exact everywhere.
type pair struct{ hi, lo float64 }

func of(x float64) pair { return pair{hi: x} }

// sum returns a + b exactly.
func sum(a, b float64) pair {
	s := a + b
	fromB := s - a
	return pair{s, (a - (s - fromB)) + (b - fromB)}
}

// product returns a * b exactly.
func product(a, b float64) pair {
	p := float64(a * b)
	return pair{p, math.FMA(a, b, -p)}
}

func (a pair) neg() pair { return pair{-a.hi, -a.lo} }

func (a pair) add(b pair) pair {
	high := sum(a.hi, b.hi)
	low := sum(a.lo, b.lo)
	high = sum(high.hi, high.lo+low.hi)
	return sum(high.hi, high.lo+low.lo)
}

func (a pair) sub(b pair) pair { return a.add(b.neg()) }

func (a pair) mul(b pair) pair {
	p := product(a.hi, b.hi)
	return sum(p.hi, math.FMA(a.hi, b.lo, math.FMA(a.lo, b.hi, p.lo)))
}

func (a pair) div(b pair) pair {
	q := float64(a.hi / b.hi)
	return sum(q, float64(a.sub(b.mul(of(q))).hi/b.hi))
}

func (a pair) sqrt() pair {
	root := math.Sqrt(a.hi)
	if root == 0 {
		return a
	}
	return sum(root, float64(a.sub(product(root, root)).hi/(root+root)))
}

// shift returns a times 2 to the n.
func (a pair) shift(n int) pair { return pair{math.Ldexp(a.hi, n), math.Ldexp(a.lo, n)} }
