package crdt

import (
	"encoding/binary"
	"math"
	"math/big"
	"slices"

	"github.com/watershed-db/watershed/internal/aggregate"
)

// decimalSum is an exact sum of decimals, of any size: (units + carried) / 10^scale. Its scale is the greatest of theirs.
type decimalSum struct {
	scale   int
	units   int64
	carried *big.Int // what units could not hold, or nil; never modified, so copies may share it
}

// termOf returns the sum of one decimal.
func termOf(v Value) decimalSum {
	if v.wide() {
		return decimalSum{scale: v.Scale(), carried: v.BigUnits()}
	}
	return decimalSum{scale: v.Scale(), units: v.Int()}
}

// addUnits returns the sum of two decimals in units of the greater scale, and whether it fits.
func addUnits(a int64, scaleA int, b int64, scaleB int) (int64, bool) {
	ok := true
	if scaleA < scaleB {
		a, ok = timesTen(a, scaleB-scaleA)
	} else if scaleA > scaleB {
		b, ok = timesTen(b, scaleA-scaleB)
	}
	sum := a + b
	return sum, ok && (sum^a)&(sum^b) >= 0
}

func (s *decimalSum) add(t decimalSum) {
	scale := max(s.scale, t.scale)
	if t.carried == nil && (s.carried == nil || s.scale == scale) {
		if sum, ok := addUnits(s.units, s.scale, t.units, t.scale); ok {
			s.scale, s.units = scale, sum
			return
		}
	}
	sum := s.at(scale)
	*s = decimalSum{scale: scale, carried: sum.Add(sum, t.at(scale))}
}

// at returns the sum in units of a scale that is not below its own.
func (s decimalSum) at(scale int) *big.Int {
	units := big.NewInt(s.units)
	if s.carried != nil {
		units.Add(units, s.carried)
	}
	if scale > s.scale {
		units.Mul(units, powerOfTen(scale-s.scale))
	}
	return units
}

func (s decimalSum) square() decimalSum {
	if s.carried == nil && s.units == int64(int32(s.units)) {
		return decimalSum{scale: 2 * s.scale, units: s.units * s.units}
	}
	units := s.at(s.scale)
	return decimalSum{scale: 2 * s.scale, carried: units.Mul(units, units)}
}

func (s decimalSum) value() Value {
	if s.carried == nil {
		return DecimalOf(s.units, s.scale)
	}
	return decimalOfUnits(s.at(s.scale), s.scale)
}

// appendUnits appends the units as a signed varint of any length.
func (s decimalSum) appendUnits(b []byte) []byte {
	if s.carried == nil {
		return appendVarint(b, s.units)
	}
	zigzag := s.at(s.scale)
	if zigzag.Lsh(zigzag, 1); zigzag.Sign() < 0 {
		zigzag.Not(zigzag)
	}
	groups := max(1, (zigzag.BitLen()+6)/7)
	var held, bits uint
	for _, c := range slices.Backward(zigzag.FillBytes(make([]byte, groups))) {
		for held, bits = held|uint(c)<<bits, bits+8; bits >= 7 && groups > 0; groups-- {
			b, held, bits = append(b, byte(held)|0x80), held>>7, bits-7
		}
	}
	b[len(b)-1] &^= 0x80
	return b
}

// units takes what appendUnits wrote.
func (r *reader) units(scale int) decimalSum {
	groups := r.Take(max(1, 1+slices.IndexFunc(r.B, func(c byte) bool { return c < 0x80 })))
	if n := len(groups); n == 0 || groups[n-1] >= 0x80 || n > 1 && groups[n-1] == 0 {
		r.Fail("bad units of a decimal")
		return decimalSum{}
	}
	if units, n := binary.Varint(groups); n > 0 {
		return decimalSum{scale: scale, units: units}
	}
	var digits []byte // in base 256, the least first
	var held, bits uint
	for _, c := range groups {
		if held, bits = held|uint(c&0x7f)<<bits, bits+7; bits >= 8 {
			digits, held, bits = append(digits, byte(held)), held>>8, bits-8
		}
	}
	digits = append(digits, byte(held))
	slices.Reverse(digits)
	units := new(big.Int).SetBytes(digits)
	if units.Rsh(units, 1); groups[0]&1 != 0 {
		units.Not(units)
	}
	return decimalSum{scale: scale, carried: units}
}

// appendTo appends the scale and the units.
func (s decimalSum) appendTo(b []byte) []byte { return s.appendUnits(append(b, byte(s.scale))) }

// decimal takes what decimalSum.appendTo wrote.
func (r *reader) decimal() decimalSum {
	scale := int(r.Byte())
	if scale > MaxDecimalDigits {
		r.Fail("a decimal of %d places", scale)
		return decimalSum{}
	}
	return r.units(scale)
}

// decimalMoments is the part of a sum, a mean or a deviation that comes from decimals.
type decimalMoments struct {
	sum     decimalSum
	squares decimalSum // stddev: at twice the scale of sum
}

func (m *moments) addDecimals(o decimalMoments) {
	if m.decimals == nil {
		m.decimals = new(decimalMoments)
	}
	m.decimals.sum.add(o.sum)
	m.decimals.squares.add(o.squares)
}

func (a *column) addDecimal(v Value) {
	o := decimalMoments{sum: termOf(v)}
	if a.op == OpStddev {
		o.squares = o.sum.square()
	}
	a.moments().addDecimals(o)
}

func (a *column) mergeDecimals(r *reader) {
	o := decimalMoments{sum: r.decimal()}
	if a.op == OpStddev {
		o.squares = r.units(2 * o.sum.scale)
	}
	a.moments().addDecimals(o)
}

// decimalResult returns the result of a sum, a mean or a deviation that has taken a decimal. One float makes it a float.
func (a *column) decimalResult(m *moments) Value {
	sum := m.decimals.sum
	if !a.sum.isZero() {
		sum.add(decimalSum{carried: a.sum.big(new(big.Int))})
	}
	if a.op == OpSum && !m.floats {
		return sum.value()
	}
	n := new(big.Int).SetUint64(a.n) // 1 for a sum
	if a.op == OpAvg && !m.floats {
		scale := min(sum.scale+aggregate.QuotientPlaces, MaxDecimalDigits)
		// Half away from zero: (2 * sum ± n) / (2 * n), cut towards zero.
		mean := sum.at(scale)
		if mean.Lsh(mean, 1); mean.Sign() < 0 {
			mean.Sub(mean, n)
		} else {
			mean.Add(mean, n)
		}
		return decimalOfUnits(mean.Quo(mean, n.Lsh(n, 1)), scale)
	}
	p, q := fraction(sum, &m.sum)
	if a.op != OpStddev {
		return quotient(p, q.Mul(q, n))
	}
	if a.n < 2 {
		return Null()
	}
	squares := m.decimals.squares
	squares.add(decimalSum{carried: m.intSquares.big(new(big.Int))})
	// The variance is (n * s/t - (p/q)^2) / (n * (n-1)).
	s, t := fraction(squares, &m.squares)
	q.Mul(q, q)
	s.Mul(s, n).Mul(s, q).Sub(s, p.Mul(p, p).Mul(p, t))
	variance := quotient(s, t.Mul(t, q).Mul(t, n).Mul(t, new(big.Int).SetUint64(a.n-1)))
	if variance.IsNull() || variance.Float() < 0 {
		return Null()
	}
	return Float(math.Sqrt(variance.Float()))
}

// fraction returns decimals + floats as p / q.
func fraction(decimals decimalSum, floats *exact) (p, q *big.Int) {
	x, exp := total(int128{}, floats)
	p, q = decimals.at(decimals.scale), powerOfTen(decimals.scale)
	p.Lsh(p, uint(-exp)).Add(p, x.Mul(x, q))
	return p, q.Lsh(q, uint(-exp))
}
