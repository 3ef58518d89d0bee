package query

import (
	"cmp"
	"sync/atomic"
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// Bounds on what sorting, grouping, DISTINCT and the row at hand hold.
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

// memory counts what one query holds.
type memory struct {
	at    sql.Node
	bytes int
}

// take counts n bytes more, and fails if that is too much.
func (m *memory) take(n int) error {
	if n == 0 {
		return nil
	}
	m.bytes += n
	switch all := processBytes.Add(int64(n)); {
	case m.bytes > maxQueryBytes:
		return sql.Errorf(m.at, tooLarge, "a WHERE on the key or on window_start, a LIMIT after ORDER BY, or a job that does the grouping",
			"the query needs more than %d MiB to make, sort, group or tell apart its rows", maxQueryBytes>>20)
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
