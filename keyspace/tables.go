package keyspace

import "sync/atomic"

// TableBudget divides the memory for active memtables evenly among the stores that are open, so a node with few replicas writes fewer
// and larger files. It is safe for concurrent use.
type TableBudget struct {
	total, most int64
	stores      atomic.Int64
}

// NewTableBudget returns a budget of total bytes, of which no store gets more than most.
func NewTableBudget(total, most int64) *TableBudget { return &TableBudget{total: total, most: most} }

// Each returns the present share of a store.
func (b *TableBudget) Each() int64 { return min(b.total/max(b.stores.Load(), 1), b.most) }

// tableBytes returns the size at which the active memtable is frozen.
func (s *Store) tableBytes() int64 { return max(s.opts.TableBytes, s.opts.Tables.Each()) }
