package crdt

import (
	"fmt"
	"slices"
)

// SplitCell cuts an encoded cell into cells that add up to it, and calls each with them until it returns false. It cuts between
// columns and between the members of a set, of counts, of a ranking and of a Patch.
// A piece has about size bytes at most, unless it holds a single larger value. Only the
// first piece counts the records. A piece is valid during the call. SplitCell fails with ErrEncoding, before the first call.
func SplitCell(cell []byte, size int, each func(piece []byte) bool) error {
	s := &splitter{size: size, each: each}
	if err := s.read(cell); err != nil {
		return fmt.Errorf("cell: %w", err)
	}
	for i, payload := range s.payloads {
		switch row := &ops[s.columns[i].op]; {
		case payload == nil:
		case row.stream != nil:
			row.stream.split(s, i, payload)
		case row.Takes.Ranks():
			splitRanking(s, i, payload)
		case s.columns[i].op == OpFirst:
			splitFirst(s, i, payload)
		default:
			s.putWhole(i, payload)
		}
	}
	s.flush()
	return nil
}

// splitter is a SplitCell in progress.
type splitter struct {
	size int
	each func([]byte) bool // nil once it has returned false

	columns  []column // their ops and parameters
	payloads [][]byte // of the whole cell, by column; nil for an empty one

	head  Cell     // of the current piece
	piece [][]byte // its payloads
	held  int      // their bytes
	buf   []byte
}

// read finds the columns of the whole cell.
func (s *splitter) read(cell []byte) error {
	r := open(cell)
	n, spans := r.cellHead()
	s.head.spans = spans
	s.head.mergeHead(&r)
	room := min(n, len(r.B))
	s.columns, s.payloads = slices.Grow(s.columns, room), slices.Grow(s.payloads, room)
	for i := 0; i < n && !r.Failed(); i++ {
		op, param, empty := r.columnHead()
		a, from := column{op: op, param: param}, r.B
		var payload []byte
		switch {
		case empty || r.Failed():
		case ops[a.op].stream != nil:
			payload = r.payload(ops[a.op].stream)
		default:
			a.mergeFrom(&r)
			payload = from[:len(from)-len(r.B)]
		}
		s.columns, s.payloads = append(s.columns, column{op: op, param: param}), append(s.payloads, payload)
	}
	s.piece = make([][]byte, len(s.columns))
	return r.Done()
}

// put gives a column of the current piece its payload.
func (s *splitter) put(col int, payload []byte) {
	s.piece[col], s.held = payload, s.held+len(payload)
}

// putWhole is put for a payload that is not cut.
func (s *splitter) putWhole(col int, payload []byte) {
	s.makeRoom(len(payload))
	s.put(col, payload)
}

// makeRoom begins another piece if n more bytes don't fit into the current one.
func (s *splitter) makeRoom(n int) {
	if s.held > 0 && s.held+n > s.size {
		s.flush()
	}
}

// appendCell appends a cell with the current piece's head.
func (s *splitter) appendCell(b []byte, payloads [][]byte) []byte {
	b = s.head.appendHead(b, len(s.columns))
	for i, payload := range payloads {
		b = append(s.columns[i].appendHead(b, payload == nil), payload...)
	}
	return b
}

// flush hands out the current piece.
func (s *splitter) flush() {
	b := s.appendCell(s.buf[:0], s.piece)
	if s.each != nil && !s.each(b) {
		s.each = nil
	}
	clear(s.piece)
	s.buf, s.held = b, 0
	s.head.Records = 0
}
