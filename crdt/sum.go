package crdt

import (
	"bytes"
	"cmp"
)

// Sum adds up encoded cells of one schema, and keeps its memory for the next ones. It is for Watershed's own packages.
//
// Most cells have only counts, integers, or a version of a row. It merges those as bytes, and decodes the others. The cells must have
// been validated, since it does not look into a value that it only copies or drops.
type Sum struct {
	encoded []byte // the sum so far, unless it is decoded
	decoded bool
	cell    *Cell
	buffers [2][]byte // encoded may be the first, but never the second
}

// maxSumBuffer bounds the buffers that a Sum keeps for other cells, since no budget counts them.
const maxSumBuffer = 2 << 20

// Reset begins a new sum with a cell, which must not change until the next call.
func (s *Sum) Reset(first []byte) {
	if s.decoded {
		s.cell.Reset() // what it holds may be large
	}
	if max(cap(s.buffers[0]), cap(s.buffers[1])) > maxSumBuffer {
		s.buffers = [2][]byte{}
	}
	s.encoded, s.decoded = first, false
}

// Add adds a cell, and keeps none of its bytes. It fails with ErrEncoding, and the sum is then undefined.
func (s *Sum) Add(cell []byte) error {
	if !s.decoded {
		if sum, ok := mergePlain(s.buffers[1][:0], s.encoded, cell); ok {
			s.encoded, s.buffers = sum, [2][]byte{sum, s.buffers[0]}
			return nil
		}
		if err := s.decode(); err != nil {
			return err
		}
	}
	return s.cell.MergeEncoded(cell)
}

// decode uses the cell of an earlier sum if that has the same schema.
func (s *Sum) decode() (err error) {
	if s.cell == nil || s.cell.MergeEncoded(s.encoded) != nil {
		s.cell, err = DecodeCell(s.encoded)
	}
	s.decoded = err == nil
	return err
}

// Encoded returns the sum, which is valid until the next call.
func (s *Sum) Encoded() []byte {
	if s.decoded {
		s.buffers[0] = s.cell.AppendTo(s.buffers[0][:0])
		return s.buffers[0]
	}
	return s.encoded
}

// mergePlain is MergeCells for the cells that it can merge as bytes. It reports false for all others, and for malformed ones.
func mergePlain(dst, a, b []byte) (_ []byte, ok bool) {
	r, s := open(a), open(b)
	n, spans := r.cellHead()
	if m, both := s.cellHead(); m != n || both != spans {
		return nil, false
	}
	head := Cell{spans: spans}
	head.mergeHead(&r)
	head.mergeHead(&s)
	dst = head.appendHead(dst, n)
	for range n {
		column := r.Byte()
		if s.Byte() != column {
			return nil, false
		}
		if dst, ok = mergePlainColumn(append(dst, column), column, &r, &s); !ok {
			return nil, false
		}
	}
	return dst, len(r.B)+len(s.B) == 0 && !r.Failed() && !s.Failed()
}

// mergePlainColumn merges the payloads of two columns that begin with the same byte.
func mergePlainColumn(dst []byte, column byte, r, s *reader) (_ []byte, ok bool) {
	switch op := Op(column); op {
	case OpRecords, OpCount:
		return appendUvarint(dst, addCounts(r.count(), s.count())), true
	case OpSum:
		return mergeIntSums(dst, r, s)
	case OpAvg:
		return mergeIntSums(appendUvarint(dst, addCounts(r.count(), s.count())), r, s)
	case OpMin, OpMax:
		if Kind(r.Byte()) != KindInt || Kind(s.Byte()) != KindInt {
			return nil, false
		}
		x, y := r.Varint(), s.Varint()
		if (y > x) == (op == OpMax) {
			x = y
		}
		return appendVarint(append(dst, byte(KindInt)), x), true
	case OpFirst, OpLast:
		return mergeByOrder(dst, op, r, s)
	case OpRecords | colEmpty, OpCount | colEmpty, OpSum | colEmpty, OpAvg | colEmpty, OpMin | colEmpty, OpMax | colEmpty,
		OpFirst | colEmpty, OpLast | colEmpty, OpDistinct | colEmpty:
		return dst, true
	}
	return nil, false
}

// DifferIn reports whether two encoded cells of one schema are certain to have different results in one of some ascending columns. It
// looks no further than the first column that has anything but counts and integers.
func DifferIn(a, b []byte, columns []int) bool {
	r, s := open(a), open(b)
	n, spans := r.cellHead()
	s.cellHead()
	head := Cell{spans: spans}
	head.mergeHead(&r)
	head.mergeHead(&s)
	for i := 0; i < n && len(columns) > 0; i++ {
		x, y := r.integerColumn(), s.integerColumn()
		if x == nil || y == nil {
			return false
		}
		if i != columns[0] {
			continue
		}
		if !bytes.Equal(x, y) {
			return true
		}
		columns = columns[1:]
	}
	return false
}

// integerColumn returns the encoding of the next column, if that is a count, or the sum or an extreme of integers. Otherwise it returns nil.
func (r *reader) integerColumn() []byte {
	whole := r.B
	switch op := Op(r.Byte()); {
	case op == OpRecords || op == OpCount:
		r.count()
	case op == OpSum && len(r.B) > 0 && r.B[0] <= partInts:
		if r.Byte() == partInts {
			r.wide(128)
		}
	case (op == OpMin || op == OpMax) && Kind(r.Byte()) == KindInt:
		r.Varint()
	default:
		return nil
	}
	if r.Failed() {
		return nil
	}
	return whole[:len(whole)-len(r.B)]
}

// mergeIntSums merges two sums that have only integers.
func mergeIntSums(dst []byte, r, s *reader) (_ []byte, ok bool) {
	var sum int128
	for _, from := range [...]*reader{r, s} {
		switch from.Byte() {
		case 0:
		case partInts:
			sum.merge(unzigzag(from.wide(128)))
		default:
			return nil, false
		}
	}
	if sum.isZero() {
		return append(dst, 0), true
	}
	return appendWide(append(dst, partInts), sum.zigzag()), true
}

// mergeByOrder keeps the first or last of two values, if their times or offsets decide, and the winner takes no items from the other.
func mergeByOrder(dst []byte, op Op, r, s *reader) (_ []byte, ok bool) {
	winner, other := r.pick(), s.pick()
	order := cmp.Compare(winner.time, other.time)
	if order == 0 && bytes.Equal(winner.source, other.source) {
		order = cmp.Compare(winner.offset, other.offset)
	}
	if (order < 0) == (op == OpLast) {
		winner = other
	}
	if header, _ := CutPatch(winner.list); order == 0 || header != nil {
		return nil, false
	}
	return append(dst, winner.payload...), true
}

// pick is an encoded picked.
type pick struct {
	payload      []byte
	list, source []byte // list is nil for any other value
	time, offset int64
}

func (r *reader) pick() (p pick) {
	whole := r.B
	if len(whole) > 0 && Kind(whole[0]) == KindList {
		r.Byte()
		p.list = r.bytes()
	} else {
		r.value()
	}
	p.time, p.offset = r.Varint(), r.Varint()
	source := r.B
	r.sourceParts()
	p.source, p.payload = source[:len(source)-len(r.B)], whole[:len(whole)-len(r.B)]
	return p
}
