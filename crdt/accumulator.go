package crdt

import "fmt"

// extension is the part of a column that has memory of its own.
type extension interface {
	// clone returns a copy that shares no mutable memory.
	clone() extension
	// size returns about how many bytes of memory it takes.
	size() int
}

// accumulator is the state of one column, for every aggregate that is not inline (see column). It is made for the column's first
// value or encoding, so it is never read while it is empty.
//
// Its content depends only on the multiset of what was added, not on the order or grouping of add, merge and mergeEncoded. Equal
// contents have equal encodings. The methods that only read it may run concurrently. contract_test.go checks these laws for every
// row of ops.
type accumulator interface {
	extension
	// add takes a value that is not null, as Check returned it. It copies what it keeps of the value's bytes.
	add(v Value, at Order)
	// merge adds the content of an accumulator of the same op, and shares no mutable memory with it afterwards.
	merge(o accumulator)
	// mergeEncoded adds what appendTo wrote and returns the reader behind it, which has failed for any other bytes. It keeps none of
	// them. A pointer to the reader would move the reader of every cell to the heap, whatever its aggregates.
	mergeEncoded(r reader) reader
	// appendTo appends the encoding. It says where it ends, and holds all that merging needs: a store merges without the job.
	appendTo(b []byte) []byte
	// result returns a value that stays valid when the accumulator changes.
	result() Value
}

// streamer works on the encodings of an aggregate that grows with the number of its values, without building an accumulator. With
// one, SplitCell cuts within a column.
type streamer interface {
	// skip checks one encoding and returns the reader behind it.
	skip(r reader) reader
	// merge appends the merge of two encodings to dst, and returns the readers behind them.
	merge(dst []byte, r, s reader) ([]byte, reader, reader)
	// split spreads a valid encoding over as many of the splitter's pieces as it takes.
	split(s *splitter, col int, payload []byte)
}

// accumulator returns the column's accumulator, a new one if the column is empty.
func (a *column) accumulator() accumulator {
	switch x := a.ext.(type) {
	case nil:
		a.begin()
	case *set: // quicker than the conversion below
		return x
	case *emptySet:
		a.ext = (*set)(x)
	}
	return a.ext.(accumulator)
}

func (a *column) begin() {
	if !a.op.valid() {
		panic(fmt.Sprintf("crdt: a schema with the unknown aggregate %s", a.op))
	}
	a.ext = ops[a.op].new(a.op, a.param)
}
