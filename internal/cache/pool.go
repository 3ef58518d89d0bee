// Package cache keeps values that can be computed again, in memory that a node's shards share.
//
// Eviction is least recently used, with admission control: a value that is still in use is not evicted for another one. Streams visit their
// keys in cycles, and plain LRU would have no hit at all once a cycle exceeds the memory.
package cache

import (
	"math"
	"sync"
	"sync/atomic"

	"github.com/watershed-db/watershed/internal/budget"
)

// idleRounds says when an entry may be evicted for another: once the pool has had that many lookups for each of its entries, and none for it.
const idleRounds = 8

// Pool is the memory of some Tables. It is a budget.Memory too, for holders that can't be evicted: entries make room for those.
// It is safe for concurrent use.
type Pool struct {
	memory budget.Memory
	pinned atomic.Int64 // the bytes of the holders that can't be evicted

	mu    sync.Mutex // guards the tables too
	ring  link       // next is the least recently used entry
	stats Stats
}

// Stats counts what a Pool has done, and what it holds.
type Stats struct {
	Hits, Misses uint64
	Evictions    uint64
	Rejections   uint64 // values that found no room
	Refusals     uint64 // calls of Take that found none
	Entries      uint64
	Bytes        int64
}

// link is an entry's place in the order of use.
type link struct {
	prev, next *link
	used       uint64 // the pool's lookups until then
	bytes      int64
	entry      interface{ leaveTable() }
}

// NewPool returns a pool in some memory, which is unbounded if nil.
func NewPool(memory budget.Memory) *Pool {
	if memory == nil {
		memory = unbounded{}
	}
	p := &Pool{memory: memory}
	p.ring.prev, p.ring.next = &p.ring, &p.ring
	return p
}

// Stats returns the present counts.
func (p *Pool) Stats() Stats {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.stats
}

// Take implements budget.Memory. It evicts entries until the bytes fit, but none if they can't fit anyway.
func (p *Pool) Take(bytes int64) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	var idle uint64
	if bytes > p.capacity() {
		idle = math.MaxUint64
	}
	if err := p.take(bytes, idle); err != nil {
		p.stats.Refusals++
		return err
	}
	p.pinned.Add(bytes)
	return nil
}

// Charge implements budget.Memory.
func (p *Pool) Charge(bytes int64) {
	p.pinned.Add(bytes)
	p.memory.Charge(bytes)
}

// Give implements budget.Memory.
func (p *Pool) Give(bytes int64) {
	p.pinned.Add(-bytes)
	p.memory.Give(bytes)
}

// Most implements budget.Memory.
func (p *Pool) Most() int64 { return p.memory.Most() }

// capacity returns how many bytes are free once all entries are evicted.
func (p *Pool) capacity() int64 { return p.Most() - p.pinned.Load() }

func (p *Pool) lookups() uint64 { return p.stats.Hits + p.stats.Misses }

// take reserves bytes. To make room it evicts the entries that have been idle for some number of lookups.
func (p *Pool) take(bytes int64, idle uint64) error {
	for {
		err := p.memory.Take(bytes)
		oldest := p.ring.next
		if err == nil || oldest == &p.ring || p.lookups()-oldest.used < idle {
			return err
		}
		p.remove(oldest)
		p.stats.Evictions++
	}
}

// resize sets an entry's size, and reports whether the entry is still there.
func (p *Pool) resize(l *link, bytes int64) bool {
	more := bytes - l.bytes
	switch {
	case more <= 0:
		p.memory.Give(-more)
	case bytes > p.capacity() || p.take(more, idleRounds*p.stats.Entries) != nil:
		p.remove(l)
		p.stats.Rejections++
		return false
	case l.next == nil: // it was idle itself
		p.memory.Give(more)
		return false
	}
	l.bytes = bytes
	p.stats.Bytes += more
	return true
}

// touch makes an entry the most recently used one. It may be new.
func (p *Pool) touch(l *link) {
	if l.next == nil {
		p.stats.Entries++
	} else {
		l.unlink()
	}
	l.prev, l.next = p.ring.prev, &p.ring
	l.prev.next, l.next.prev = l, l
	l.used = p.lookups()
}

// remove drops an entry, unless it is gone already.
func (p *Pool) remove(l *link) {
	if l.next == nil {
		return
	}
	l.unlink()
	l.entry.leaveTable()
	p.memory.Give(l.bytes)
	p.stats.Bytes -= l.bytes
	p.stats.Entries--
}

func (l *link) unlink() {
	l.prev.next, l.next.prev = l.next, l.prev
	l.prev, l.next = nil, nil
}

type unbounded struct{}

func (unbounded) Take(int64) error { return nil }
func (unbounded) Charge(int64)     {}
func (unbounded) Give(int64)       {}
func (unbounded) Most() int64      { return math.MaxInt64 }
