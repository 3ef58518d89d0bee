package query

import (
	"sync/atomic"
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/mutant"
	"github.com/watershed-db/watershed/internal/sql"
)

// Bounds on what sorting, grouping and DISTINCT hold.
const (
	maxQueryBytes   = 64 << 20
	maxProcessBytes = 256 << 20
)

// entryBytes is about what an entry of a map takes beside the bytes of its key.
const entryBytes = 48

// processBytes is what all queries of the process hold.
var processBytes atomic.Int64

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
	case m.bytes > maxQueryBytes && !mutant.On("sql-memory-unbounded"):
		return sql.Errorf(m.at, tooLarge, "a WHERE on the key or on window_start, a LIMIT after ORDER BY, or a job that does the grouping",
			"the query needs more than %d MiB to sort, group or tell rows apart", maxQueryBytes>>20)
	case all > maxProcessBytes && n > 0:
		return sql.Errorf(m.at, outOfMemory, "", "queries hold %d MiB to sort and group already: try again later", maxProcessBytes>>20)
	}
	return nil
}

func (m *memory) give(n int) {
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
