package owner

import (
	"maps"
	"sync"
	"time"
)

const (
	// maxApart is how far this node's wall clock may be ahead of all others before it is ignored.
	maxApart = time.Minute
	// heardFor is how long another node's reported time counts once there are newer reports.
	heardFor = time.Hour
	// maxHeard bounds how many nodes' clocks are remembered.
	maxHeard = 256
)

// WallClock is the time that an owner writes into its log, by which rows expire and sessions end. A time that the log holds stays there: one
// node whose clock is a year ahead would end all sessions for a year. So it goes no further than a minute past the latest clock of the
// other regions' nodes. If those are behind and this node's clock is right, things only expire later. It is safe for concurrent use.
type WallClock struct {
	own   func() time.Time
	clock Clock
	mu    sync.Mutex
	heard map[string]remoteTime
}

// remoteTime is another node's wall clock time, and when it was received.
type remoteTime struct {
	wall time.Time
	at   time.Duration
}

// NewWallClock returns a WallClock that follows the node's own wall clock, bounded by the times passed to Observe. clock extrapolates
// those times.
func NewWallClock(own func() time.Time, clock Clock) *WallClock {
	return &WallClock{own: own, clock: clock, heard: map[string]remoteTime{}}
}

// Observe records another node's wall clock time.
func (w *WallClock) Observe(node string, wall time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.clock.Now()
	maps.DeleteFunc(w.heard, func(_ string, t remoteTime) bool { return now-t.at > heardFor })
	if _, known := w.heard[node]; known || len(w.heard) < maxHeard {
		w.heard[node] = remoteTime{wall, now}
	}
}

// Now returns the time.
func (w *WallClock) Now() time.Time {
	now, _ := w.NowAndSkew()
	return now
}

// NowAndSkew returns the time, and how far this node's own clock is ahead of it: 0 unless that clock is being ignored.
func (w *WallClock) NowAndSkew() (now time.Time, ahead time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now = w.own()
	var latest time.Time
	for _, t := range w.heard {
		if at := t.wall.Add(w.clock.Now() - t.at); at.After(latest) {
			latest = at
		}
	}
	if bound := latest.Add(maxApart); len(w.heard) > 0 && now.After(bound) {
		return bound, now.Sub(bound)
	}
	return now, 0
}
