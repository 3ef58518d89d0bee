package crdt

import "math/bits"

// Tallies describes the compact form of a schema's cells. A tally is a few words without pointers, all zero when empty, and
// encodes like a Cell with the same content. Most cells of counts, sums and extremes always fit. The rest (texts, sums of
// very large and very small floats, decimals beyond 64 bits or beside floats) need a Cell.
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
	// One of these is set below the number of a sum's values once there was a float, or a decimal. The sum's last two words then hold
	// the sum of the floats, or the units and the scale of that of the decimals.
	tallyFloats   = 1
	tallyDecimals = 2
	tallyFlags    = 2 // bits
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
			t.width += 4 // the number and the flags; the integers' sum; that of the floats or decimals
		case OpMin, OpMax:
			t.width += 2 // kind and a decimal's scale; bits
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
	case v.kind >= KindText && (v.kind != KindDecimal || v.wide()):
		return false
	default:
		if held := tallyExtreme(a); held.kind == KindNull || replaces(op, held, v) {
			a[0], a[1] = uint64(v.kind)|uint64(len(v.text))<<8, v.bits
		}
	}
	return true
}

// tallyExtreme returns the value that min or max holds.
func tallyExtreme(a []uint64) Value {
	return Value{kind: Kind(a[0]), bits: a[1], text: points[:a[0]>>8]}
}

// addTallySum adds a number to a sum.
func addTallySum(a *[4]uint64, op Op, v Value) bool {
	switch v.kind {
	case KindInt:
		i, before := v.Int(), int64(a[1])
		sum := before + i
		if (sum^before)&(sum^i) < 0 {
			return false
		}
		a[1] = uint64(sum)
	case KindDecimal:
		if v.wide() || a[0]&tallyFloats != 0 {
			return false
		}
		sum, ok := addUnits(int64(a[2]), int(a[3]), v.Int(), v.Scale())
		if !ok {
			return false
		}
		a[0], a[2], a[3] = a[0]|tallyDecimals, uint64(sum), max(a[3], uint64(v.Scale()))
	default:
		x, ok := fixedPoint(v.Float())
		x.merge(int128{a[2], a[3]})
		if !ok || a[0]&tallyDecimals != 0 || x.hi+1<<62 >= 1<<63 { // beyond 126 bits
			return false
		}
		a[0], a[2], a[3] = a[0]|tallyFloats, x.lo, x.hi
	}
	if op == OpSum {
		a[0] |= 1 << tallyFlags
	} else {
		a[0] += 1 << tallyFlags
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
			b = appendValue(b, tallyExtreme(a))
		default:
			b = appendTallySum(b, op, (*[4]uint64)(a))
		}
	}
	return b
}

func appendTallySum(b []byte, op Op, a *[4]uint64) []byte {
	if op != OpSum {
		b = appendUvarint(b, a[0]>>tallyFlags)
	}
	var parts byte
	if a[1] != 0 {
		parts |= partInts
	}
	if a[0]&tallyFloats != 0 {
		parts |= partFloats
	}
	if a[0]&tallyDecimals != 0 {
		parts |= partDecimals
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
	if parts&partDecimals != 0 {
		b = decimalSum{scale: int(a[3]), units: int64(a[2])}.appendTo(b)
	}
	return b
}
