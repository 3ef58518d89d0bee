package clock

import (
	"cmp"
	"maps"
	"sync"
	"time"
)

// LogLimiter limits how often a log line is repeated, and how many different lines remote callers can cause. It is safe for concurrent use.
type LogLimiter struct {
	Every time.Duration // minimum time between repeats of a line; default a minute
	Lines int           // the most different lines in that time; default 128

	mu   sync.Mutex
	last map[string]time.Time
}

// Due reports whether a line is to be written now.
func (s *LogLimiter) Due(line string) bool {
	now, every := time.Now(), cmp.Or(s.Every, time.Minute)
	s.mu.Lock()
	defer s.mu.Unlock()
	if at, ok := s.last[line]; ok && now.Sub(at) < every {
		return false
	}
	maps.DeleteFunc(s.last, func(_ string, at time.Time) bool { return now.Sub(at) >= every })
	if len(s.last) >= cmp.Or(s.Lines, 128) {
		return false
	}
	if s.last == nil {
		s.last = map[string]time.Time{}
	}
	s.last[line] = now
	return true
}
