package emission

import (
	"sync"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/processor/rows"
)

// rowBuffer holds copies of the rows for one Write.
type rowBuffer struct {
	rows   []rows.Row
	keys   []byte       // what rows point into
	values []crdt.Value // the same
	events []rows.Event // the same
	size   int
	memory budget.Reservation // for what exceeds bufferStep
}

// bufferStep is what a rowBuffer reserves at a time. It may hold that much without asking, so it never waits.
const bufferStep = 64 << 10

// spareRows are for the next batch of any runner. Touching new memory would cost as much as filling it.
var spareRows = sync.Pool{New: func() any { return new(rowBuffer) }}

// newRowBuffer returns an empty buffer, which has to be freed. The memory may be nil.
func newRowBuffer(memory budget.Memory) *rowBuffer {
	g := spareRows.Get().(*rowBuffer)
	g.memory = budget.In(memory)
	return g
}

// keep adds a copy of a row.
func (g *rowBuffer) keep(row rows.Row) {
	row.Key, row.KeyValues, row.Values = keep(&g.keys, row.Key), keep(&g.values, row.KeyValues), keep(&g.values, row.Values)
	row.Events = keep(&g.events, row.Events)
	g.rows = append(g.rows, row)
	g.size += row.Size()
}

// full reports whether the rows have to be passed on before another is kept.
func (g *rowBuffer) full() bool {
	return len(g.rows) >= batchRows || !g.memory.Resize(int64(g.size/bufferStep*bufferStep))
}

// keep appends a list to a buffer, and returns the copy.
func keep[T any](buffer *[]T, list []T) []T {
	*buffer = append(*buffer, list...)
	end := len(*buffer)
	return (*buffer)[end-len(list) : end : end]
}

func (g *rowBuffer) reset() {
	clear(g.rows)
	clear(g.values)
	g.rows, g.keys, g.values = g.rows[:0], g.keys[:0], g.values[:0]
	g.events, g.size = g.events[:0], 0
	g.memory.Release()
}

// free returns g to spareRows.
func (g *rowBuffer) free() {
	g.reset()
	spareRows.Put(g)
}
