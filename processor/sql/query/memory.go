package query

import (
	"cmp"
	"errors"
	"sync/atomic"
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// Bounds on what joins, subqueries, windows, sorting, grouping, DISTINCT and the row at hand hold.
const (
	maxQueryBytes   = 64 << 20
	maxProcessBytes = 256 << 20
)

// entryBytes is about what an entry of a map takes beside the bytes of its key.
const entryBytes = 48

// processBytes is what all queries of the process hold.
var processBytes atomic.Int64

// nodeBytes is what LimitMemory was given, or 0.
var nodeBytes atomic.Int64

// LimitMemory lowers what all queries of the process may hold, but not below what one may.
func LimitMemory(bytes int64) { nodeBytes.Store(max(bytes, maxQueryBytes)) }

func processLimit() int64 { return min(cmp.Or(nodeBytes.Load(), maxProcessBytes), maxProcessBytes) }

// memory counts what one query holds, or a part of it.
type memory struct {
	at    sql.Node
	bytes int
	whole *memory // of a part
}

// part returns a count that can be released before the query ends.
func (m *memory) part() *memory { return &memory{whole: m} }

// errFull is the cause of the error of a query that holds too much.
var errFull = errors.New("the query exceeds its memory limit")

// take counts n bytes more, and fails if that is too much.
func (m *memory) take(n int) error {
	if n == 0 {
		return nil
	}
	m.bytes += n
	if m.whole != nil {
		return m.whole.take(n)
	}
	switch all := processBytes.Add(int64(n)); {
	case m.bytes > maxQueryBytes:
		e := sql.Errorf(m.at, tooLarge, "a WHERE on the key or on window_start, a LIMIT after ORDER BY, or a job that does the grouping or the join",
			"the query needs more than %d MiB to make, join, sort, group or tell apart its rows", maxQueryBytes>>20)
		e.Cause = errFull
		return e
	case all > processLimit() && n > 0:
		return sql.Errorf(m.at, outOfMemory, "", "queries hold %d MiB to sort and group already: try again later", processLimit()>>20)
	}
	return nil
}

// largeValue is the size from which a value counts while its row is made. All smaller ones of a row are little together.
const largeValue = 1 << 10

// evalAll computes terms into values, and takes memory for the large ones as they come: a short query can ask for gigabytes in one row.
// The caller gives it back.
func (m *memory) evalAll(values []crdt.Value, terms []*term, row []crdt.Value) (taken int, err error) {
	for i, t := range terms {
		v, err := t.eval(row)
		if err != nil {
			return taken, err
		}
		if !t.bare {
			v = v.Clone() // a part of a long text would hold all of it
		}
		values[i] = v
		if n := len(v.Text()); n >= largeValue {
			taken += n
			if err := m.take(n); err != nil {
				return taken, err
			}
		}
	}
	return taken, nil
}

func (m *memory) give(n int) {
	if n == 0 {
		return
	}
	m.bytes -= n
	if m.whole != nil {
		m.whole.give(n)
		return
	}
	processBytes.Add(int64(-n))
}

func (m *memory) release() { m.give(m.bytes) }

// clone returns a row that can be kept.
func clone(row []crdt.Value) []crdt.Value { return lists.Map(row, crdt.Value.Clone) }

// sizeOf returns the bytes of a row's values.
func sizeOf(row []crdt.Value) int {
	n := len(row) * int(unsafe.Sizeof(crdt.Value{}))
	for _, v := range row {
		n += len(v.Text())
	}
	return n
}

// sliceBytes is what a held row takes beside its values.
const sliceBytes = int(unsafe.Sizeof([]crdt.Value{}))

// keep returns a copy of a row, and counts it.
func (m *memory) keep(row []crdt.Value) ([]crdt.Value, error) {
	if err := m.take(sliceBytes + sizeOf(row)); err != nil {
		return nil, err
	}
	return clone(row), nil
}

// keepAll returns the values of terms, and counts them.
func (m *memory) keepAll(terms []*term, row []crdt.Value) ([]crdt.Value, error) {
	values := make([]crdt.Value, len(terms))
	taken, err := m.evalAll(values, terms, row)
	m.give(taken)
	if err != nil {
		return nil, err
	}
	return m.keep(values)
}

// store holds some slots of rows.
type store struct {
	memory *memory
	slots  []int
	rows   [][]crdt.Value
}

func (s *store) add(row []crdt.Value) error {
	kept := lists.Map(s.slots, func(i int) crdt.Value { return row[i].Clone() })
	s.rows = append(s.rows, kept)
	return s.memory.take(sliceBytes + sizeOf(kept))
}

// load puts the values of row n back into their slots.
func (s *store) load(row []crdt.Value, n int) {
	for i, v := range s.rows[n] {
		row[s.slots[i]] = v
	}
}

// upTo returns the numbers from 0 to n-1.
func upTo(n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i
	}
	return all
}

// tally counts equal rows.
type tally struct {
	memory *memory
	counts map[string]int
	id     []byte
}

func newTally(m *memory) *tally { return &tally{memory: m, counts: map[string]int{}} }

// count returns that of a row.
func (t *tally) count(row []crdt.Value) int {
	t.id = appendID(t.id[:0], row)
	return t.counts[string(t.id)]
}

// add counts a row once more, and reports whether it is the first of its kind.
func (t *tally) add(row []crdt.Value) (first bool, _ error) {
	n := t.count(row)
	t.counts[string(t.id)] = n + 1
	if n > 0 {
		return false, nil
	}
	return true, t.memory.take(entryBytes + len(t.id))
}

// remove counts a row once less, and reports whether it was counted.
func (t *tally) remove(row []crdt.Value) bool {
	n := t.count(row)
	if n > 0 {
		t.counts[string(t.id)] = n - 1
	}
	return n > 0
}

// firsts returns a sink that passes on the first of equal rows.
func (t *tally) firsts(next sink) sink {
	return func(row []crdt.Value) error {
		if t.count(row) > 0 {
			return nil
		}
		if _, err := t.add(row); err != nil {
			return err
		}
		return next(row)
	}
}

// appendID appends bytes that are equal for rows whose values are equal.
func appendID(b []byte, row []crdt.Value) []byte {
	for _, v := range row {
		b = v.AppendKey(b)
	}
	return b
}
