package stall

import "sync"

// Steps counts progress within a piece of work that a failure makes begin again, such as the rows of a batch. A try counts only
// from where it passes all earlier tries. It is safe for concurrent use.
type Steps struct {
	mu          sync.Mutex
	piece       uint64
	try, record int64
	total       int64
}

// Begin begins a try of the piece with a number.
func (s *Steps) Begin(piece uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.try = 0
	if piece != s.piece {
		s.piece, s.record = piece, 0
	}
}

// Step counts one step of the try.
func (s *Steps) Step() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.try++
	if s.try > s.record {
		s.record, s.total = s.try, s.total+1
	}
}

// Total returns the steps that have counted. It never falls.
func (s *Steps) Total() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.total
}
