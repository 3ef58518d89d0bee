package shard

import (
	"maps"
	"sync"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
)

// maxOverflows bounds the rows of one shard that are remembered.
const maxOverflows = 10_000

// overflows remembers the rows in which a topk was found overflowed. That shows only when cells are merged into a row, so it is no part
// of the state: each replica knows the rows that it has made since it started.
type overflows struct {
	mu   sync.Mutex
	ends map[overflowedRow]int64 // where each row's window ends
}

type overflowedRow struct {
	generation crdt.GenerationID
	stage      int
	key        uint64 // its hash
	window     int64
}

// noteOverflow returns what remembers the overflowed rows of a generation.
func (s *Snapshot) noteOverflow(g *StageView) func(key []byte, start, end int64) {
	return func(key []byte, start, end int64) {
		row := overflowedRow{g.ID, g.Spec.Original().Number, xxh3.Hash(key), end}
		if g.Spec.Window.Kind == keyspace.Session { // its end moves with each record
			row.window = start
		}
		o := s.overflows
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.ends == nil {
			o.ends = map[overflowedRow]int64{}
		}
		if len(o.ends) == maxOverflows {
			o.forgetExpired(s.State)
		}
		if len(o.ends) < maxOverflows {
			o.ends[row] = end
		}
	}
}

func (o *overflows) forgetExpired(st *State) {
	maps.DeleteFunc(o.ends, func(row overflowedRow, end int64) bool {
		g := st.Generation(row.generation).Stage(row.stage)
		return g == nil || end <= g.Horizon
	})
}

// Overflowed returns in how many rows of a generation this replica has found an overflowed topk. Rows that have expired don't count.
func (m *Machine) Overflowed(id crdt.GenerationID) (rows uint64) {
	o := &m.overflows
	o.mu.Lock()
	defer o.mu.Unlock()
	o.forgetExpired(m.state.Load())
	for row := range o.ends {
		if row.generation == id {
			rows++
		}
	}
	return rows
}
