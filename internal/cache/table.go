package cache

import "github.com/watershed-db/watershed/internal/budget"

// entryBytes is about what an entry takes besides what its key and value point to.
const entryBytes = 128

// Table is one holder's entries in a Pool. Any of them may vanish at any time. The pool never touches a value, so whoever has one may go on
// using it. Clear must end the table's use. It is safe for concurrent use.
type Table[K comparable, V any] struct {
	pool    *Pool
	entries map[K]*entry[K, V]
}

type entry[K comparable, V any] struct {
	link
	table *Table[K, V]
	key   K
	value *V
}

func (e *entry[K, V]) leaveTable() {
	delete(e.table.entries, e.key)
	if len(e.table.entries) == 0 { // a map never shrinks
		e.table.entries = nil
	}
}

// NewTable returns an empty table. If the memory is a Pool, the table joins it. Otherwise it evicts only its own entries.
func NewTable[K comparable, V any](memory budget.Memory) *Table[K, V] {
	pool, shared := memory.(*Pool)
	if !shared {
		pool = NewPool(memory)
	}
	return &Table[K, V]{pool: pool}
}

// Get returns a key's value or nil, and counts a hit or a miss.
func (t *Table[K, V]) Get(key K) *V {
	t.pool.mu.Lock()
	defer t.pool.mu.Unlock()
	e := t.entries[key]
	if e == nil {
		t.pool.stats.Misses++
		return nil
	}
	t.pool.stats.Hits++
	t.pool.touch(&e.link)
	return e.value
}

// Miss counts a miss, for a holder that looks with Peek because most of its keys are not worth caching.
func (t *Table[K, V]) Miss() {
	t.pool.mu.Lock()
	defer t.pool.mu.Unlock()
	t.pool.stats.Misses++
}

// Peek is Get for upkeep: it does not count as a use.
func (t *Table[K, V]) Peek(key K) *V {
	t.pool.mu.Lock()
	defer t.pool.mu.Unlock()
	if e := t.entries[key]; e != nil {
		return e.value
	}
	return nil
}

// Put sets a key's value, and the bytes that both take. If they don't fit, it returns false and leaves the key without a value.
func (t *Table[K, V]) Put(key K, value *V, bytes int) bool {
	t.pool.mu.Lock()
	defer t.pool.mu.Unlock()
	e := t.entries[key]
	if e == nil {
		e = &entry[K, V]{table: t, key: key}
		e.entry = e
		if t.entries == nil {
			t.entries = map[K]*entry[K, V]{}
		}
		t.entries[key] = e
	}
	e.value = value
	t.pool.touch(&e.link)
	return t.pool.resize(&e.link, int64(entryBytes+bytes))
}

// Resize is Put if the key still has that value, and otherwise returns false. It does not count as a use.
func (t *Table[K, V]) Resize(key K, value *V, bytes int) bool {
	t.pool.mu.Lock()
	defer t.pool.mu.Unlock()
	e := t.entries[key]
	return e != nil && e.value == value && t.pool.resize(&e.link, int64(entryBytes+bytes))
}

// Delete drops a key's value, if it has one.
func (t *Table[K, V]) Delete(key K) {
	t.pool.mu.Lock()
	defer t.pool.mu.Unlock()
	if e := t.entries[key]; e != nil {
		t.pool.remove(&e.link)
	}
}

// DeleteFunc drops the entries for which goes returns true. That must not use the pool.
func (t *Table[K, V]) DeleteFunc(goes func(K, *V) bool) {
	t.pool.mu.Lock()
	defer t.pool.mu.Unlock()
	for key, e := range t.entries {
		if goes(key, e.value) {
			t.pool.remove(&e.link)
		}
	}
}

// Clear drops all entries. The table can be used again.
func (t *Table[K, V]) Clear() { t.DeleteFunc(func(K, *V) bool { return true }) }

// Len returns the number of entries.
func (t *Table[K, V]) Len() int {
	t.pool.mu.Lock()
	defer t.pool.mu.Unlock()
	return len(t.entries)
}

// Count returns the number of values for which counts returns true. That must not use the pool.
func (t *Table[K, V]) Count(counts func(*V) bool) (n int) {
	t.pool.mu.Lock()
	defer t.pool.mu.Unlock()
	for _, e := range t.entries {
		if counts(e.value) {
			n++
		}
	}
	return n
}
