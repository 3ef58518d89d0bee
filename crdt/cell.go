package crdt

import (
	"cmp"
	"math"

	"github.com/watershed-db/watershed/internal/aggregate"
)

// Cell is what one origin has contributed to one slot: a number of records and an accumulator for each column. Only methods
// that read it (Result, AppendTo, Clone, Size, being merged from) may run concurrently.
//
// Its content depends only on the multiset of what was added, not on the order or grouping of Touch, Add and Merge. Equal
// contents have equal encodings.
type Cell struct {
	// Records is the number of records: the cell's part of a row's revision.
	Records uint64
	// First and Last are the least and greatest event time of the records, where the Schema has Spans; 0 before the first.
	First, Last int64

	spans bool
	cols  []column
}

// column is the state of one column. Counts, sums and extremes are inline, since most jobs have nothing else: they need no call through
// an interface and seldom memory of their own. Every other aggregate is an accumulator.
type column struct {
	op    Op
	kind  Kind // min, max: of the value held, whose bits stand in sum.lo; null before the first
	param aggregate.Param
	n     uint64    // number of values taken; for sum 1 for any
	sum   int128    // of the integers
	ext   extension // nil, or the *moments of a sum, the *heldText of min or max, an accumulator, or an *emptySet
}

// moments holds what sums need beyond integers.
type moments struct {
	floats     bool // a float was added
	sum        exact
	squares    exact   // stddev: of the floats
	intSquares uint192 // stddev: of the integers

	decimals *decimalMoments // nil unless a decimal was added
}

func (m *moments) clone() extension {
	c := &moments{floats: m.floats, intSquares: m.intSquares}
	c.sum.copyFrom(&m.sum)
	c.squares.copyFrom(&m.squares)
	if m.decimals != nil {
		c.decimals = new(*m.decimals)
	}
	return c
}

func (m *moments) size() int {
	n := 192 + 8*cap(m.sum.limbs) + 8*cap(m.squares.limbs)
	if m.decimals != nil {
		n += 128
	}
	return n
}

// heldText is the text of the value of min or max, where that is a text, a decimal or a list.
type heldText struct{ text string }

func (h *heldText) clone() extension { return new(*h) }

func (h *heldText) size() int { return heldSize(h.text) }

// NewCell returns an empty cell. It does not retain s.
func NewCell(s *Schema) *Cell {
	c := newCell(len(s.Ops), s.Spans)
	for i, o := range s.Ops {
		c.cols[i].op = o
	}
	for i, p := range s.Params {
		c.cols[i].param = p
	}
	return c
}

// newCell allocates once for few columns.
func newCell(n int, spans bool) *Cell {
	var c *Cell
	switch {
	case n <= 1:
		x := new(struct {
			Cell
			a [1]column
		})
		c, x.cols = &x.Cell, x.a[:n]
	case n == 2:
		x := new(struct {
			Cell
			a [2]column
		})
		c, x.cols = &x.Cell, x.a[:]
	case n == 3:
		x := new(struct {
			Cell
			a [3]column
		})
		c, x.cols = &x.Cell, x.a[:]
	case n == 4:
		x := new(struct {
			Cell
			a [4]column
		})
		c, x.cols = &x.Cell, x.a[:]
	default:
		c = &Cell{cols: make([]column, n)}
	}
	c.spans = spans
	return c
}

// Columns returns the number of columns.
func (c *Cell) Columns() int { return len(c.cols) }

// Op returns the aggregate of a column.
func (c *Cell) Op(col int) Op { return c.cols[col].op }

// Touch counts a record with that event time.
func (c *Cell) Touch(time int64) { c.touch(1, time, time) }

func (c *Cell) touch(n uint64, first, last int64) {
	if c.spans && n > 0 {
		if c.Records == 0 {
			c.First, c.Last = first, last
		} else {
			c.First, c.Last = min(c.First, first), max(c.Last, last)
		}
	}
	c.Records = addCounts(c.Records, n)
}

// addCounts adds without overflow: counts saturate.
func addCounts(a, b uint64) uint64 {
	if s := a + b; s >= a {
		return s
	}
	return math.MaxUint64
}

// Add folds a value, as Check returned it for the column's Op, into column col. Every Op but OpRecords skips null. Only
// aggregates that go by the order of records, such as OpFirst and OpLast, use at. Add copies what it keeps of v's bytes and keeps at's Source.
func (c *Cell) Add(col int, v Value, at Order) {
	a := &c.cols[col]
	if a.op == OpRecords {
		a.n++
		return
	}
	if v.kind == KindNull {
		return
	}
	switch a.op {
	case OpCount:
		a.n++
	case OpSum, OpAvg, OpStddev:
		a.addNumber(v)
	case OpMin, OpMax:
		a.addExtreme(v)
	default:
		a.accumulator().add(v, at)
	}
}

func (a *column) addNumber(v Value) {
	if a.op == OpSum {
		a.n = 1
	} else {
		a.n++
	}
	if v.kind == KindInt {
		a.sum.add(v.Int())
		if a.op == OpStddev {
			a.moments().intSquares.addSquare(v.Int())
		}
		return
	}
	if v.kind == KindDecimal {
		a.addDecimal(v)
		return
	}
	m := a.moments()
	m.floats = true
	m.sum.add(v.Float())
	if a.op == OpStddev {
		m.squares.addSquare(v.Float())
	}
}

func (a *column) moments() *moments {
	m, ok := a.ext.(*moments)
	if !ok {
		m = new(moments)
		a.ext = m
	}
	return m
}

// extreme returns the value that min or max holds.
func (a *column) extreme() Value {
	switch {
	case a.kind < KindText:
		return Value{kind: a.kind, bits: a.sum.lo}
	case a.kind == KindText:
		return Text(a.ext.(*heldText).text)
	}
	return Value{kind: a.kind, bits: a.sum.lo, text: a.ext.(*heldText).text}
}

// addExtreme keeps the lesser or greater value.
func (a *column) addExtreme(v Value) {
	if a.kind != KindNull && !replaces(a.op, a.extreme(), v) {
		return
	}
	a.kind, a.sum.lo = v.kind, v.bits
	if v.kind < KindText {
		return
	}
	h, ok := a.ext.(*heldText)
	if !ok {
		h = new(heldText)
		a.ext = h
	}
	h.text = v.Clone().text
}

// replaces reports whether min or max keeps v instead of what it holds. Of equal numbers they keep an integer
// before a float, and that before the decimal of the fewest places.
func replaces(op Op, held, v Value) bool {
	var d int
	if v.kind == KindInt && held.kind == KindInt {
		d = cmp.Compare(v.Int(), held.Int())
	} else {
		d = Compare(v, held)
	}
	if op == OpMax {
		d = -d
	}
	return d < 0 || d == 0 && compareForms(v, held) < 0
}

// Merge adds the content of o and leaves o unchanged. The cells share no mutable memory afterwards. Both must have the same
// Schema.
func (c *Cell) Merge(o *Cell) {
	if len(c.cols) != len(o.cols) || c.spans != o.spans {
		panic("crdt: cells of different schemas merged")
	}
	c.touch(o.Records, o.First, o.Last)
	for i := range c.cols {
		c.cols[i].merge(&o.cols[i])
	}
}

func (a *column) merge(o *column) {
	if a.op != o.op || a.param != o.param {
		panic("crdt: cells of different schemas merged")
	}
	switch a.op {
	case OpRecords, OpCount:
		a.n = addCounts(a.n, o.n)
	case OpSum, OpAvg, OpStddev:
		if a.op == OpSum {
			a.n |= o.n
		} else {
			a.n = addCounts(a.n, o.n)
		}
		a.sum.merge(o.sum)
		if m, ok := o.ext.(*moments); ok {
			a.moments().merge(m)
		}
	case OpMin, OpMax:
		if o.kind != KindNull {
			a.addExtreme(o.extreme())
		}
	default:
		if other, ok := o.ext.(accumulator); ok {
			a.accumulator().merge(other)
		}
	}
}

func (m *moments) merge(o *moments) {
	m.floats = m.floats || o.floats
	m.sum.merge(&o.sum)
	m.squares.merge(&o.squares)
	m.intSquares.merge(o.intSquares)
	if o.decimals != nil {
		m.addDecimals(*o.decimals)
	}
}

// Reset empties the cell and keeps memory where it can.
func (c *Cell) Reset() {
	c.Records, c.First, c.Last = 0, 0, 0
	for i := range c.cols {
		c.cols[i].reset()
	}
}

func (a *column) reset() {
	held := a.ext
	*a = column{op: a.op, param: a.param}
	switch x := held.(type) {
	case *moments:
		x.floats, x.intSquares, x.decimals = false, uint192{}, nil
		x.sum.limbs, x.squares.limbs = x.sum.limbs[:0], x.squares.limbs[:0]
		a.ext = x
	case *set:
		a.ext = x.emptied()
	case *emptySet:
		a.ext = x
	}
}

// Clone returns a copy that shares no mutable memory.
func (c *Cell) Clone() *Cell {
	d := newCell(len(c.cols), c.spans)
	d.Records, d.First, d.Last = c.Records, c.First, c.Last
	copy(d.cols, c.cols)
	for i := range d.cols {
		if x := d.cols[i].ext; x != nil {
			d.cols[i].ext = x.clone()
		}
	}
	return d
}

// Size returns about how many bytes of memory the cell takes.
func (c *Cell) Size() int {
	n := 80 + 64*len(c.cols)
	for i := range c.cols {
		if x := c.cols[i].ext; x != nil {
			n += x.size()
		}
	}
	return n
}

// heldSize returns about how many bytes it takes to keep a value with that text.
func heldSize(text string) int { return 80 + len(text) }
