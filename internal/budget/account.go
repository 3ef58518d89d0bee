package budget

import "sync"

// Account holds the bytes of a queue that some goroutines fill and others empty. It is safe for concurrent use, and must be closed.
// A nil Account counts nothing.
type Account struct {
	mu    sync.Mutex
	held  Reservation
	bytes int
}

// Open returns an empty Account, or nil for a nil Memory.
func Open(m Memory) *Account {
	if m == nil {
		return nil
	}
	return &Account{held: In(m)}
}

// Add holds more bytes, or fewer if they are negative. It never fails or waits.
func (a *Account) Add(bytes int) {
	if a == nil || bytes == 0 {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.bytes += bytes
	a.held.Hold(max(a.bytes, 0))
}

// Bytes returns what it holds.
func (a *Account) Bytes() int {
	if a == nil {
		return 0
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.bytes
}

// Close gives back what is left in the queue. Later calls count nothing, so its goroutines need not have ended.
func (a *Account) Close() {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.held.Release()
	a.held = Reservation{}
}
