package group

import (
	"sync"
	"time"
)

// maxLeaderGap is how long a group may be without a leader and still count as led without a break: an election takes less.
const maxLeaderGap = 3 * time.Second

// leaderUptime is since when a group has had leaders without a break, as this node knows it. It is safe for concurrent use.
type leaderUptime struct {
	mu          sync.Mutex
	since, lost time.Time // lost is zero while there is a leader
}

// see records whether there is a leader now.
func (s *leaderUptime) see(led bool, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case !led:
		if s.lost.IsZero() {
			s.lost = now
		}
	case s.since.IsZero(), !s.lost.IsZero() && now.Sub(s.lost) > maxLeaderGap:
		s.since, s.lost = now, time.Time{}
	default:
		s.lost = time.Time{}
	}
}

// span returns how long that has been, or 0 if there never was a leader.
func (s *leaderUptime) span(now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.since.IsZero() {
		return 0
	}
	return now.Sub(s.since)
}

// LeaderUptime returns for how long the group has had leaders without a break, as far as this node knows: 0 for one that it has
// never seen led.
func (g *Group) LeaderUptime() time.Duration { return g.uptime.span(time.Now()) }
