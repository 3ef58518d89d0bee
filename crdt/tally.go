package crdt

import (
	"math/bits"

	"github.com/watershed-db/watershed/internal/mutant"
)

// Tallies describes the compact form of a schema's cells. A tally is a few words without pointers, all zero when empty, and
// encodes like a Cell with the same content. Most cells of counts, sums and extremes always fit. The rest (texts, sums of
// very large and very small floats) need a Cell.
type Tallies struct {
	ops    []Op
	spans  bool
	starts []int // by column: its first word
	width  int
}

const (
	// tallyUnit is what the lowest bit of a tally's sum of floats is worth, as a power of two: 128 bits then hold sums up to 2^46 of floats
	// such as 0.00000001.
	tallyUnit = -80
	// tallyFloats is set beside the number of a sum's values once there was a float.
	tallyFloats = 1
)

// NewTallies returns the compact form of a schema's cells, or nil if one of its aggregates has none.
func NewTallies(s *Schema) *Tallies {
	t := &Tallies{ops: s.Ops, spans: s.Spans, starts: make([]int, len(s.Ops)), width: 1} // records
	if s.Spans {
		t.width += 2 // first and last
	}
	for i, op := range s.Ops {
		t.starts[i] = t.width
		switch op {
		case OpRecords, OpCount:
			t.width++ // the number
		case OpSum, OpAvg:
			t.width += 4 // twice the number, and tallyFloats; the integers' sum; the floats'
		case OpMin, OpMax:
			t.width += 2 // kind and bits
		default:
			return nil
		}
	}
	return t
}

// Width returns the number of a tally's words.
func (t *Tallies) Width() int { return t.width }

// Touch counts a record with that event time.
func (t *Tallies) Touch(w []uint64, time int64) {
	if t.spans {
		if w[0] == 0 {
			w[1], w[2] = uint64(time), uint64(time)
		} else {
			w[1], w[2] = uint64(min(int64(w[1]), time)), uint64(max(int64(w[2]), time))
		}
	}
	w[0]++
}

// AddRecord does Touch, and Add for the values of the columns from col on. It returns how many of them the tally could hold.
func (t *Tallies) AddRecord(w []uint64, time int64, col int, values []Value) int {
	t.Touch(w, time)
	for i := range values {
		switch op, at, v := t.ops[col+i], t.starts[col+i], &values[i]; {
		case op == OpRecords:
			w[at]++
		case op == OpSum && v.kind != KindNull:
			if !addTallySum((*[4]uint64)(w[at:]), op, *v) {
				return i
			}
		case !t.Add(w, col+i, *v):
			return i
		}
	}
	return len(values)
}

// Add does what Cell.Add does, or returns false and does nothing where the tally can't hold it.
func (t *Tallies) Add(w []uint64, col int, v Value) bool {
	op, a := t.ops[col], w[t.starts[col]:]
	switch {
	case op == OpRecords:
		a[0]++
	case v.kind == KindNull:
	case op == OpCount:
		a[0]++
	case op == OpSum || op == OpAvg:
		return addTallySum((*[4]uint64)(a), op, v)
	case v.kind == KindText:
		return false
	default:
		if held := (Value{kind: Kind(a[0]), bits: a[1]}); held.kind == KindNull || replaces(op, held, v) {
			a[0], a[1] = uint64(v.kind), v.bits
		}
	}
	return true
}

// addTallySum adds a number to a sum.
func addTallySum(a *[4]uint64, op Op, v Value) bool {
	if v.kind == KindInt {
		i, before := v.Int(), int64(a[1])
		sum := before + i
		if (sum^before)&(sum^i) < 0 {
			return false
		}
		a[1] = uint64(sum)
	} else {
		x, ok := fixedPoint(v.Float())
		x.merge(int128{a[2], a[3]})
		if !ok || x.hi+1<<62 >= 1<<63 && !mutant.On("tally-runs-over") { // beyond 126 bits
			return false
		}
		a[0], a[2], a[3] = a[0]|tallyFloats, x.lo, x.hi
	}
	if op == OpSum {
		a[0] |= 1 << 1
	} else {
		a[0] += 1 << 1
	}
	return true
}

// fixedPoint returns f in units of 2^tallyUnit, and whether that is exact and below 2^125.
func fixedPoint(f float64) (x int128, ok bool) {
	m, e, neg := split(f)
	shift := e - tallyUnit
	switch {
	case m == 0:
		return x, true
	case shift < 0:
		if bits.TrailingZeros64(m) < -shift {
			return x, false
		}
		x.lo = m >> -shift
	case shift < 64:
		x = int128{m << shift, m >> 1 >> (63 - shift)}
	case shift <= 125-53:
		x.hi = m << (shift - 64)
	default:
		return x, false
	}
	if neg {
		x = x.negative()
	}
	return x, true
}

// AppendTo appends the encoding of the equivalent Cell.
func (t *Tallies) AppendTo(b []byte, w []uint64) []byte {
	c := Cell{Records: w[0], spans: t.spans}
	if t.spans {
		c.First, c.Last = int64(w[1]), int64(w[2])
	}
	b = c.appendHead(b, len(t.ops))
	for i, op := range t.ops {
		a := w[t.starts[i]:]
		if a[0] == 0 {
			b = append(b, byte(op)|colEmpty)
			continue
		}
		b = append(b, byte(op))
		switch op {
		case OpRecords, OpCount:
			b = appendUvarint(b, a[0])
		case OpMin, OpMax:
			b = appendValue(b, Value{kind: Kind(a[0]), bits: a[1]})
		default:
			b = appendTallySum(b, op, (*[4]uint64)(a))
		}
	}
	return b
}

func appendTallySum(b []byte, op Op, a *[4]uint64) []byte {
	if op != OpSum {
		b = appendUvarint(b, a[0]>>1)
	}
	var parts byte
	if a[1] != 0 {
		parts |= partInts
	}
	if a[0]&tallyFloats != 0 {
		parts |= partFloats
	}
	b = append(b, parts)
	if parts&partInts != 0 {
		b = appendVarint(b, int64(a[1]))
	}
	if parts&partFloats != 0 {
		x, neg := int128{a[2], a[3]}, int64(a[3]) < 0
		if neg {
			x = x.negative()
		}
		b = appendOdd(b, x, tallyUnit, neg)
	}
	return b
}
