package crdt

import (
	"fmt"
	"sync"
)

// scratchColumns pools columns, one for each op.
var scratchColumns = sync.Pool{New: func() any {
	s := new([opEnd]column)
	for op := range s {
		s[op].op = Op(op)
	}
	return s
}}

// MergeCells appends the encoding of the merge of two encoded cells to dst, which must not overlap them. The result depends
// only on the bytes. It fails with ErrEncoding where either is malformed or their schemas differ, and dst's bytes beyond
// its length are then undefined.
func MergeCells(dst, a, b []byte) ([]byte, error) {
	r, s := open(a), open(b)
	out := mergeCells(dst, &r, &s)
	err := r.Done()
	if err == nil {
		err = s.Done()
	}
	if err != nil {
		return dst, fmt.Errorf("cell: %w", err)
	}
	return out, nil
}

func mergeCells(dst []byte, r, s *reader) []byte {
	n, spans := r.cellHead()
	if n2, spans2 := s.cellHead(); n != n2 || spans != spans2 {
		r.Fail("another schema")
	}
	c := Cell{spans: spans}
	c.mergeHead(r)
	c.mergeHead(s)
	dst = c.appendHead(dst, n)
	scratch := scratchColumns.Get().(*[opEnd]column)
	for i := 0; i < n && !r.Failed() && !s.Failed(); i++ {
		dst = mergeColumn(dst, r, s, scratch)
	}
	scratchColumns.Put(scratch)
	return dst
}

func mergeColumn(dst []byte, r, s *reader, scratch *[opEnd]column) []byte {
	op, param, rEmpty := r.columnHead()
	op2, param2, sEmpty := s.columnHead()
	if op != op2 || param != param2 {
		r.Fail("columns of ops %d and %d, with the parameters %d and %d", op, op2, param, param2)
	}
	if r.Failed() || s.Failed() {
		return dst
	}
	a := &scratch[op]
	a.param = param
	if dst = a.appendHead(dst, rEmpty && sEmpty); rEmpty && sEmpty {
		return dst
	}
	if stream := ops[op].stream; stream != nil {
		return mergeStreamed(dst, stream, r, s, rEmpty, sEmpty)
	}
	a.reset()
	if !rEmpty {
		a.mergeFrom(r)
	}
	if !sEmpty {
		a.mergeFrom(s)
	}
	if r.Failed() || s.Failed() {
		return dst
	}
	return a.appendPayload(dst)
}

// mergeStreamed merges two columns of which at least one is not empty.
func mergeStreamed(dst []byte, stream streamer, r, s *reader, rEmpty, sEmpty bool) []byte {
	switch {
	case rEmpty:
		return append(dst, s.payload(stream)...)
	case sEmpty:
		return append(dst, r.payload(stream)...)
	}
	dst, *r, *s = stream.merge(dst, *r, *s)
	return dst
}

// payload takes and checks one encoding. The result shares the buffer's bytes.
func (r *reader) payload(stream streamer) []byte {
	whole := r.B
	*r = stream.skip(*r)
	return whole[:len(whole)-len(r.B)]
}
