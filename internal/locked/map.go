// Package locked has a typed map for several goroutines. A field of the type sync.Map makes every package that uses its struct
// compile that type's generic code again.
package locked

import "sync"

// Map is a map behind a mutex. Its zero value is empty.
type Map[K comparable, V any] struct {
	mu     sync.Mutex
	values map[K]V
}

// Load returns a key's value, or zero.
func (m *Map[K, V]) Load(key K) V {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.values[key]
}

// Store sets a key's value, and returns the one before, or zero.
func (m *Map[K, V]) Store(key K, value V) (before V) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.values == nil {
		m.values = map[K]V{}
	}
	before = m.values[key]
	m.values[key] = value
	return before
}

// Delete removes a key.
func (m *Map[K, V]) Delete(key K) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.values, key)
}

// Keys returns a copy of the keys, in any order.
func (m *Map[K, V]) Keys() []K {
	m.mu.Lock()
	defer m.mu.Unlock()
	keys := make([]K, 0, len(m.values))
	for key := range m.values {
		keys = append(keys, key)
	}
	return keys
}
