// Package budgettest has a budget.Memory for tests.
package budgettest

import (
	"errors"
	"sync"
	"testing"
)

// Memory is a budget.Memory that remembers its highest use.
type Memory struct {
	Limit int64

	mu         sync.Mutex
	used, peak int64
}

// Most implements budget.Memory.
func (m *Memory) Most() int64 { return m.Limit }

// Take implements budget.Memory.
func (m *Memory) Take(bytes int64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.used+bytes > m.Limit {
		return errors.New("the test's memory has no room")
	}
	m.add(bytes)
	return nil
}

// Charge implements budget.Memory.
func (m *Memory) Charge(bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.add(bytes)
}

// Give implements budget.Memory.
func (m *Memory) Give(bytes int64) { m.Charge(-bytes) }

func (m *Memory) add(bytes int64) {
	m.used += bytes
	m.peak = max(m.peak, m.used)
}

// Used returns the bytes that are reserved now.
func (m *Memory) Used() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.used
}

// Peak returns the most bytes that were reserved at once.
func (m *Memory) Peak() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.peak
}

// WantReleased fails a test unless at least so many bytes were reserved at once, and none are now.
func (m *Memory) WantReleased(t testing.TB, least int64) {
	t.Helper()
	if peak, used := m.Peak(), m.Used(); peak < least || used != 0 {
		t.Errorf("%d bytes were reserved at once, and %d are left; want at least %d, and none left", peak, used, least)
	}
}
