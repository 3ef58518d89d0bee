package join

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// sortBytes bounds the rows of one key and window that are sorted at once. A sorter reserves sortStep at a time, and may hold that much without asking.
const sortBytes, sortStep = 8 << 20, 1 << 20

// sorter holds rows of the present key and window, since pairs are not made in the order of their names.
type sorter struct {
	room int // bytes; 0 if rows are not sorted
	// A pass takes the rows whose keys are in [from, to). An empty to bounds none.
	from, to []byte
	held     []heldRow
	bytes    []byte
	spare    []byte
	memory   budget.Reservation // for the rows of a key
}

// heldRow has its key in the sorter's bytes, followed by its values.
type heldRow struct {
	key, values, end int32
	time, due        int64
}

const heldRowSize = 32

// InOrder makes the reader give the rows of a key in the order of their names, without their events. A key whose rows take more than room
// bytes, or than the memory has left, is read several times. 0 stands for the usual room, and the memory may be nil.
func (r *Reader) InOrder(room int, memory budget.Memory) {
	r.sorter.room, r.sorter.memory = cmp.Or(room, sortBytes), budget.In(memory)
}

// skips reports whether nobody wants the row whose key was just made, and is not closed yet.
func (j *pairer) skips() bool {
	s := &j.sorter
	if j.wanted == nil && len(s.from)+len(s.to) == 0 {
		return false
	}
	key := record.Close(j.out.Row.Key)
	return bytes.Compare(key, s.from) < 0 || (len(s.to) > 0 && bytes.Compare(key, s.to) >= 0) || (j.wanted != nil && !j.wanted(key))
}

// joinInOrder is joinKey for sorted rows. It makes the rows of the key again in each pass, and keeps those that fit.
func (r *Reader) joinInOrder() {
	s, emit := &r.sorter, r.out.Emit
	r.out.Emit = s.hold
	for more := true; more && r.in.Err == nil; more = len(s.from) > 0 {
		r.beginKey()
		r.kind.all()
		s.sort()
		for i := 0; i < len(s.held) && r.in.Err == nil; i++ {
			if r.restore(s.held[i]); r.in.Err == nil {
				r.in.Err = emit(&r.out.Row)
			}
		}
		s.held, s.bytes = s.held[:0], s.bytes[:0]
		s.from, s.to = s.to, s.from[:0]
	}
	r.out.Emit = emit
	s.memory.Release()
}

func (s *sorter) hold(row *rows.Row) error {
	start := len(s.bytes)
	s.bytes = crdt.AppendValues(append(s.bytes, row.Key...), row.Values...)
	s.held = append(s.held, heldRow{int32(start), int32(start + len(row.Key)), int32(len(s.bytes)), row.Time, row.Due})
	size := len(s.bytes) + heldRowSize*len(s.held)
	if len(s.held) > 1 && (size > s.room || !s.memory.Resize(int64(size/sortStep*sortStep))) {
		s.shrink()
	}
	return nil
}

func (s *sorter) keyOf(h heldRow) []byte { return s.bytes[h.key:h.values] }

func (s *sorter) sort() {
	slices.SortFunc(s.held, func(a, b heldRow) int { return bytes.Compare(s.keyOf(a), s.keyOf(b)) })
}

// shrink leaves the last third of the rows to a later pass.
func (s *sorter) shrink() {
	s.sort()
	n := 2 * len(s.held) / 3
	s.to = append(s.to[:0], s.keyOf(s.held[n])...)
	s.held = s.held[:n]
	kept := s.spare[:0]
	for i, h := range s.held {
		shift := int32(len(kept)) - h.key
		kept = append(kept, s.bytes[h.key:h.end]...)
		s.held[i] = heldRow{h.key + shift, h.values + shift, h.end + shift, h.time, h.due}
	}
	s.bytes, s.spare = kept, s.bytes
}

// restore makes a held row the reader's.
func (r *Reader) restore(h heldRow) {
	row, s := &r.out.Row, &r.sorter
	row.Key = append(row.Key[:0], s.keyOf(h)...)
	row.Time, row.Due = h.time, h.due
	_, name := record.Cut(row.Key)
	row.KeyValues[len(row.KeyValues)-1] = record.Text(r.out.Keep(name))
	var err error
	row.Values, err = crdt.DecodeValues(row.Values[:0], r.out.Keep(s.bytes[h.values:h.end]))
	r.in.Fail(err)
}
