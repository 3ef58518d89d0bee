package keyspace

import "sync/atomic"

// Reads counts the state entries that were looked for or stepped over, and the bytes of those that were found. It is the same whether
// they came from a memtable, the block cache or the disk, so it measures the readers and not the store.
type Reads struct{ Entries, Bytes int64 }

// Reads returns what the store's views have read since Open. An iterator counts when it is closed.
func (s *Store) Reads() Reads { return Reads{s.reads.entries.Load(), s.reads.bytes.Load()} }

// readCounter adds up the Reads of a store's views. A nil one counts nothing.
type readCounter struct{ entries, bytes atomic.Int64 }

func (c *readCounter) add(r Reads) {
	if c != nil {
		c.entries.Add(r.Entries)
		c.bytes.Add(r.Bytes)
	}
}
