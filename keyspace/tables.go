package keyspace

import "sync/atomic"

// TableBudget divides the memory for active memtables among the stores of a process. Most shards of a node are quiet, so the busy ones
// write fewer and larger files. It is safe for concurrent use.
type TableBudget struct {
	total, most  int64
	quiet        int64 // what a quiet store keeps at most. It is written by age before it has enough for a file
	stores, busy atomic.Int64
}

// NewTableBudget returns a budget of total bytes, of which no store gets more than most.
func NewTableBudget(total, most int64) *TableBudget {
	return &TableBudget{total: total, most: most, quiet: defaultIngestBytes}
}

// Each returns the present share of a busy store.
func (b *TableBudget) Each() int64 {
	stores, busy := max(b.stores.Load(), 1), max(b.busy.Load(), 1)
	return min((b.total-(stores-busy)*min(b.quiet, b.total/stores))/busy, b.most)
}

// tableBytes returns the size at which the active memtable is frozen.
//
// The shards of a job fill their memtables at one pace. Each store forgoes another part of its share, so they don't all write at once.
func (s *Store) tableBytes() int64 {
	if !s.busy.Load() {
		return s.opts.TableBytes
	}
	share := s.opts.Tables.Each()
	return max(s.opts.TableBytes, share-share/4*s.phase/phases)
}

// setBusy notes whether the store has lately taken in enough for a file.
func (s *Store) setBusy(busy bool) {
	switch {
	case s.busy.Swap(busy) == busy:
	case busy:
		s.opts.Tables.busy.Add(1)
	default:
		s.opts.Tables.busy.Add(-1)
	}
}
