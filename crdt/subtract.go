package crdt

import (
	"errors"
	"fmt"
	"math/big"
)

var errNotHeld = errors.New("internal error: can't subtract a partial aggregate from a total that it was never added to")

// Subtract takes away an encoded cell of the same Schema that was merged before. The cell is then as if it never had been. The Schema
// must have no Spans, and only counts, sums, means, deviations and quantiles may have taken values.
//
// A sum, a mean and a deviation note that they have taken a value, a float, or a decimal of some scale, but not how many. So the values
// of such a column must be of one form in all records: all null, all integers, all floats, or all decimals of one scale.
//
// It fails with ErrEncoding, or where it can tell that the cell lacks what is subtracted. The cell is then corrupt.
func (c *Cell) Subtract(encoded []byte) error {
	o, err := DecodeCell(encoded)
	switch {
	case err != nil:
		return err
	case len(c.cols) != len(o.cols) || c.spans || o.spans:
		return fmt.Errorf("internal error: %w: a partial aggregate can be subtracted only from a total with the same columns, and not in a session window", ErrEncoding)
	case o.Records > c.Records:
		return errNotHeld
	}
	c.Records -= o.Records
	for i := range c.cols {
		a, b := &c.cols[i], &o.cols[i]
		switch {
		case a.op != b.op || a.param != b.param || (!a.op.Spec().Subtracts && !b.isEmpty()):
			return fmt.Errorf("internal error: subtract a partial aggregate: %w: %s can't be subtracted from %s", ErrEncoding, b.op, a.op)
		case b.isEmpty():
		case a.isEmpty() || !a.subtract(b, c.Records):
			return errNotHeld
		}
	}
	return nil
}

// subtract takes o from a, of which neither is empty, and reports whether a had it. The cell has that many records left.
func (a *column) subtract(o *column, records uint64) bool {
	switch {
	case a.op == OpQuantile:
		x := a.ext.(*counts)
		held := x.table.subtract(&o.ext.(*counts).table)
		if x.table.used == 0 {
			a.reset()
		}
		return held
	case a.op == OpSum:
		a.n = min(records, 1)
	case o.n > a.n:
		return false
	default:
		a.n -= o.n
	}
	if a.n == 0 {
		a.reset()
		return true
	}
	a.sum.merge(o.sum.negative())
	if m, ok := o.ext.(*moments); ok {
		a.moments().subtract(m)
	}
	return true
}

func (m *moments) subtract(o *moments) {
	m.sum.subtract(&o.sum)
	m.squares.subtract(&o.squares)
	m.intSquares.merge(uint192{^o.intSquares[0], ^o.intSquares[1], ^o.intSquares[2]})
	m.intSquares.merge(uint192{1})
	if o.decimals != nil {
		m.addDecimals(decimalMoments{o.decimals.sum.negative(), o.decimals.squares.negative()})
	}
}

func (x *exact) subtract(y *exact) {
	var buf [exactLimbs]uint64
	words, base, neg := y.magnitude(&buf)
	for i, word := range words {
		x.addAt((base+i)*64, word, !neg)
	}
}

func (s decimalSum) negative() decimalSum {
	if s.carried == nil && (s.units == 0 || s.units != -s.units) {
		return decimalSum{scale: s.scale, units: -s.units}
	}
	return decimalSum{scale: s.scale, carried: new(big.Int).Neg(s.at(s.scale))}
}

// subtract takes away the counts of o, and reports whether the table had them. It makes the table anew, which can't forget a key.
func (t *countTable) subtract(o *countTable) bool {
	var rest countTable
	found := 0
	for _, c := range t.slots {
		if c.times == 0 {
			continue
		}
		less := o.find(t.key(c), c.head).times
		if less > c.times {
			return false
		}
		if less > 0 {
			found++
		}
		if less < c.times {
			rest.add(t.key(c), c.times-less)
		}
	}
	*t = rest
	return found == o.used
}
