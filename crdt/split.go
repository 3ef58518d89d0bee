package crdt

import (
	"fmt"

	"github.com/watershed-db/watershed/internal/mutant"
)

// SplitCell cuts an encoded cell into cells that add up to it, and calls each with them until it returns false. It cuts between
// columns and between the members of a set. A piece has about size bytes at most, unless it holds a single larger value. Only the
// first piece counts the records. A piece is valid during the call. SplitCell fails with ErrEncoding, before the first call.
func SplitCell(cell []byte, size int, each func(piece []byte) bool) error {
	s := &splitter{size: size, each: each}
	if err := s.read(cell); err != nil {
		return fmt.Errorf("cell: %w", err)
	}
	for i, payload := range s.payloads {
		switch stream := ops[s.ops[i]].stream; {
		case payload == nil:
		case stream != nil:
			stream.split(s, i, payload)
		default:
			s.makeRoom(len(payload))
			s.put(i, payload)
		}
	}
	s.flush()
	return nil
}

// splitter is a SplitCell in progress.
type splitter struct {
	size int
	each func([]byte) bool // nil once it has returned false

	ops      []Op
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
	for i := 0; i < n && !r.Failed(); i++ {
		o := r.Byte()
		a, from := column{op: Op(o &^ colEmpty)}, r.B
		var payload []byte
		switch {
		case !a.op.valid():
			r.Fail("column %d has op %d", i, a.op)
		case o&colEmpty != 0:
		case ops[a.op].stream != nil:
			payload = r.payload(ops[a.op].stream)
		default:
			a.mergeFrom(&r)
			payload = from[:len(from)-len(r.B)]
		}
		s.ops, s.payloads = append(s.ops, a.op), append(s.payloads, payload)
	}
	s.piece = make([][]byte, len(s.ops))
	return r.Done()
}

// put gives a column of the current piece its payload.
func (s *splitter) put(col int, payload []byte) {
	s.piece[col], s.held = payload, s.held+len(payload)
}

// makeRoom begins another piece if n more bytes don't fit into the current one.
func (s *splitter) makeRoom(n int) {
	if s.held > 0 && s.held+n > s.size {
		s.flush()
	}
}

// flush hands out the current piece.
func (s *splitter) flush() {
	b := s.head.appendHead(s.buf[:0], len(s.ops))
	for i, op := range s.ops {
		if s.piece[i] == nil {
			op |= colEmpty
		}
		b = append(append(b, byte(op)), s.piece[i]...)
	}
	if s.each != nil && !s.each(b) {
		s.each = nil
	}
	clear(s.piece)
	s.buf, s.held = b, 0
	if !mutant.On("every-piece-counts-records") {
		s.head.Records = 0
	}
}
