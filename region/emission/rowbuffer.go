package emission

import (
	"sync"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/job"
)

// rowBuffer holds copies of the rows for one Write.
type rowBuffer struct {
	rows   []job.Row
	keys   []byte       // what rows point into
	values []crdt.Value // the same
}

// spareRows are for the next batch of any runner. Touching new memory would cost as much as filling it.
var spareRows = sync.Pool{New: func() any { return &rowBuffer{rows: make([]job.Row, 0, batchRows)} }}

// keep adds a copy of a row.
func (g *rowBuffer) keep(row job.Row) {
	row.Key, row.KeyValues, row.Values = keep(&g.keys, row.Key), keep(&g.values, row.KeyValues), keep(&g.values, row.Values)
	g.rows = append(g.rows, row)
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
}

// free returns g to spareRows.
func (g *rowBuffer) free() {
	g.reset()
	spareRows.Put(g)
}
