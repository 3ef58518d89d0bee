package group

import (
	"sync"
	"time"
)

// steadyPause is how long a group may be without a leader and still count as led without a break: an election takes less.
const steadyPause = 3 * time.Second

// steady is since when a group has had leaders without a break, as this node knows it. It is safe for concurrent use.
type steady struct {
	mu          sync.Mutex
	since, lost time.Time // lost is zero while there is a leader
}

// see records whether there is a leader now.
func (s *steady) see(led bool, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case !led:
		if s.lost.IsZero() {
			s.lost = now
		}
	case s.since.IsZero(), !s.lost.IsZero() && now.Sub(s.lost) > steadyPause:
		s.since, s.lost = now, time.Time{}
	default:
		s.lost = time.Time{}
	}
}

// span returns how long that has been, or 0 if there never was a leader.
func (s *steady) span(now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.since.IsZero() {
		return 0
	}
	return now.Sub(s.since)
}

// Steady returns for how long the group has had leaders without a break, as far as this node knows: 0 for one that it has
// never seen led.
func (g *Group) Steady() time.Duration { return g.steady.span(time.Now()) }
