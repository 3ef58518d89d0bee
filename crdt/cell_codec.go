package crdt

import (
	"fmt"

	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/aggregate"
)

// cellVersion is the first byte of an encoded cell.
const cellVersion = 1

// Bits of an encoded column.
const (
	colEmpty     = 0x80 // beside the op: nothing was added, no payload follows
	partInts     = 1    // sums: the integers' part is not zero
	partFloats   = 2    // sums: a float was added
	partDecimals = 4    // sums: a decimal was added
)

// AppendTo appends the cell's encoding. Cells of equal content have equal encodings.
//
// The layout is: the version; the number of columns with a flag for spans as the lowest bit; Records; with spans and
// records First and Last - First; for each column its head, and its payload if anything was added.
func (c *Cell) AppendTo(b []byte) []byte {
	b = c.appendHead(b, len(c.cols))
	for i := range c.cols {
		a := &c.cols[i]
		empty := a.isEmpty()
		if b = a.appendHead(b, empty); !empty {
			b = a.appendPayload(b)
		}
	}
	return b
}

// appendHead appends the column's op, with colEmpty if no payload follows, and its parameter if the op has one.
func (a *column) appendHead(b []byte, empty bool) []byte {
	b = append(b, byte(a.op)|wire.Flag(empty, colEmpty))
	if a.op.valid() && ops[a.op].Parameter != aggregate.NoParameter {
		b = appendUvarint(b, uint64(a.param))
	}
	return b
}

// columnHead takes what column.appendHead wrote.
func (r *reader) columnHead() (op Op, p aggregate.Param, empty bool) {
	o := r.Byte()
	switch op = Op(o &^ colEmpty); {
	case !op.valid():
		r.Fail("a column of op %d", op)
	case ops[op].Parameter != aggregate.NoParameter:
		if p = aggregate.Param(r.Uint32()); !ops[op].Parameter.Allows(p) {
			r.Fail("%s with the parameter %d", op, p)
		}
	}
	return op, p, o&colEmpty != 0
}

func (c *Cell) appendHead(b []byte, columns int) []byte {
	head := uint64(columns) << 1
	if c.spans {
		head |= 1
	}
	b = appendUvarint(appendUvarint(append(b, cellVersion), head), c.Records)
	if c.spans && c.Records > 0 {
		b = appendVarint(b, c.First)
		b = appendUvarint(b, uint64(c.Last)-uint64(c.First))
	}
	return b
}

func (a *column) isEmpty() bool {
	if a.n != 0 || a.kind != KindNull {
		return false
	}
	switch a.ext.(type) {
	case nil, *moments, *emptySet:
		return true
	}
	return false
}

func (a *column) appendPayload(b []byte) []byte {
	switch a.op {
	case OpRecords, OpCount:
		return appendUvarint(b, a.n)
	case OpSum, OpAvg, OpStddev:
		if a.op != OpSum {
			b = appendUvarint(b, a.n)
		}
		return a.appendSums(b)
	case OpMin, OpMax:
		return appendValue(b, a.extreme())
	default:
		return a.ext.(accumulator).appendTo(b)
	}
}

func (a *column) appendSums(b []byte) []byte {
	m, ok := a.ext.(*moments)
	if !ok {
		m = &noMoments
	}
	var parts byte
	if !a.sum.isZero() || !m.intSquares.isZero() {
		parts |= partInts
	}
	if m.floats {
		parts |= partFloats
	}
	if m.decimals != nil {
		parts |= partDecimals
	}
	b = append(b, parts)
	if parts&partInts != 0 {
		b = appendWide(b, a.sum.zigzag())
		if a.op == OpStddev {
			b = appendWide(b, m.intSquares)
		}
	}
	if parts&partFloats != 0 {
		b = m.sum.appendTo(b)
		if a.op == OpStddev {
			b = m.squares.appendTo(b)
		}
	}
	if parts&partDecimals != 0 {
		b = m.decimals.sum.appendTo(b)
		if a.op == OpStddev {
			b = m.decimals.squares.appendUnits(b)
		}
	}
	return b
}

// noMoments stands in for a column without moments. It is never written to.
var noMoments moments

// appendValue appends a non-null value that keeps its kind.
func appendValue(b []byte, v Value) []byte {
	b = append(b, byte(v.kind))
	switch v.kind {
	case KindBool:
		return append(b, byte(v.bits))
	case KindInt:
		return appendVarint(b, v.Int())
	case KindFloat:
		return appendBits(b, v.bits)
	case KindDecimal:
		return termOf(v).appendTo(b)
	}
	return wire.AppendBytes(b, v.text)
}

// DecodeCell decodes one whole encoded cell. It fails with ErrEncoding for anything that AppendTo does not write. The
// cell does not alias b.
func DecodeCell(b []byte) (*Cell, error) {
	r := open(b)
	n, spans := r.cellHead()
	if r.Failed() {
		return nil, fmt.Errorf("cell: %w", r.Err)
	}
	c := newCell(n, spans)
	c.mergeBody(&r, true)
	if err := r.Done(); err != nil {
		return nil, fmt.Errorf("cell: %w", err)
	}
	return c, nil
}

// MergeEncoded adds an encoded cell of the same Schema. It fails with ErrEncoding, and the cell is then corrupt, so
// validate outside input first (Advance.Validate). It does not alias b.
func (c *Cell) MergeEncoded(b []byte) error {
	r := open(b)
	n, spans := r.cellHead()
	if !r.Failed() && (n != len(c.cols) || spans != c.spans) {
		r.Fail("another schema")
	}
	if !r.Failed() {
		c.mergeBody(&r, false)
	}
	if err := r.Done(); err != nil {
		return fmt.Errorf("cell: %w", err)
	}
	return nil
}

// CellHead returns how many records an encoded cell holds, and its first and last event time if it keeps them, without reading its
// columns. It fails with ErrEncoding.
func CellHead(b []byte) (records uint64, first, last int64, err error) {
	r := open(b)
	var c Cell
	_, c.spans = r.cellHead()
	if c.mergeHead(&r); r.Failed() {
		return 0, 0, 0, fmt.Errorf("cell: %w", r.Err)
	}
	return c.Records, c.First, c.Last, nil
}

// cellHead takes version, columns and spans.
func (r *reader) cellHead() (columns int, spans bool) {
	r.version(cellVersion)
	head := r.Uvarint()
	if head>>1 > MaxColumns {
		r.Fail("%d columns", head>>1)
	}
	return int(head >> 1), head&1 != 0
}

// mergeHead adds records and span.
func (c *Cell) mergeHead(r *reader) {
	records := r.Uvarint()
	var first, last int64
	if c.spans && records > 0 {
		first = r.Varint()
		width := r.Uvarint()
		if last = int64(uint64(first) + width); last < first {
			r.Fail("span out of range")
		}
	}
	c.touch(records, first, last)
}

// mergeBody adds what follows the head. A fresh cell takes the ops it finds.
func (c *Cell) mergeBody(r *reader, fresh bool) {
	c.mergeHead(r)
	for i := range c.cols {
		a := &c.cols[i]
		op, param, empty := r.columnHead()
		if fresh {
			a.op, a.param = op, param
		}
		if op != a.op || param != a.param {
			r.Fail("column %d has op %d with the parameter %d", i, op, param)
		}
		if r.Failed() {
			return
		}
		if !empty {
			a.mergeFrom(r)
		}
	}
}

func (a *column) mergeFrom(r *reader) {
	switch a.op {
	case OpRecords, OpCount:
		a.n = addCounts(a.n, r.count())
	case OpSum:
		a.n = 1
		a.mergeSums(r)
	case OpAvg, OpStddev:
		a.n = addCounts(a.n, r.count())
		a.mergeSums(r)
	case OpMin, OpMax:
		if v := r.value(); !r.Failed() {
			a.addExtreme(v)
		}
	default:
		before := a.ext
		*r = a.accumulator().mergeEncoded(*r)
		if r.Failed() {
			a.ext = before // a new one may be empty
		}
	}
}

// count takes a number above zero.
func (r *reader) count() uint64 {
	n := r.Uvarint()
	if n == 0 {
		r.Fail("a column of no values")
	}
	return n
}

func (a *column) mergeSums(r *reader) {
	parts := r.Byte()
	if parts&^(partInts|partFloats|partDecimals) != 0 {
		r.Fail("unknown parts of a sum")
	}
	if parts&partInts != 0 {
		sum, zero := unzigzag(r.wide(128)), false
		if zero = sum.isZero(); a.op == OpStddev {
			squares := r.wide(192)
			zero = zero && squares.isZero()
			a.moments().intSquares.merge(squares)
		}
		if zero {
			r.Fail("part of a sum that is zero")
		}
		a.sum.merge(sum)
	}
	if parts&partFloats != 0 {
		m := a.moments()
		m.floats = true
		m.sum.mergeFrom(r)
		if a.op == OpStddev {
			m.squares.mergeFrom(r)
		}
	}
	if parts&partDecimals != 0 {
		a.mergeDecimals(r)
	}
}

// value takes what appendValue wrote; a text shares the buffer's bytes.
func (r *reader) value() Value {
	switch k := Kind(r.Byte()); k {
	case KindBool:
		c := r.Byte()
		if c > 1 {
			r.Fail("bad boolean")
		}
		return Bool(c == 1)
	case KindInt:
		return Int(r.Varint())
	case KindFloat:
		return r.float()
	case KindText:
		return Text(textOf(r.bytes()))
	case KindList:
		return r.list()
	case KindDecimal:
		d := r.decimal()
		if d.carried != nil && d.carried.BitLen() > maxUnitsBits {
			r.Fail("a decimal of too many digits")
			return Value{}
		}
		return d.value()
	default:
		r.Fail("value of kind %d", k)
		return Value{}
	}
}
