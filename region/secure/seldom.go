package secure

import (
	"maps"
	"sync"
	"time"
)

// maxLines bounds the different lines that a Seldom lets through in one period.
const maxLines = 128

// Seldom keeps a log from repeating itself, and strangers from filling it. It is safe for concurrent use.
type Seldom struct {
	Every time.Duration

	mu   sync.Mutex
	last map[string]time.Time
}

// Due reports whether a line is to be written now.
func (s *Seldom) Due(line string) bool {
	now := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if at, ok := s.last[line]; ok && now.Sub(at) < s.Every {
		return false
	}
	maps.DeleteFunc(s.last, func(_ string, at time.Time) bool { return now.Sub(at) >= s.Every })
	if len(s.last) >= maxLines {
		return false
	}
	if s.last == nil {
		s.last = map[string]time.Time{}
	}
	s.last[line] = now
	return true
}
