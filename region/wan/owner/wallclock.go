package owner

import (
	"cmp"
	"maps"
	"sync"
	"time"
)

const (
	// maxApart is how far this node's wall clock may be ahead of all others before it is ignored.
	maxApart = time.Minute
	// heardFor is how long another node's reported time counts once there are newer reports.
	heardFor = time.Hour
	// settleFor is how long a step must last before Settled takes it for the true time.
	settleFor = time.Hour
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

	settled remoteTime    // what Settled last followed
	stepped time.Duration // when it first saw a step that has not settled; 0 for none
}

// remoteTime is a wall clock's time, and when it was received.
type remoteTime struct {
	wall time.Time
	at   time.Duration
}

// NewWallClock returns a WallClock that follows the node's own wall clock, bounded by the times passed to Observe. clock extrapolates
// those times.
func NewWallClock(own func() time.Time, clock Clock) *WallClock {
	return &WallClock{own: own, clock: clock, heard: map[string]remoteTime{}, settled: remoteTime{own().Round(0), clock.Now()}}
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

// Settled returns Now, but follows a step forward only once it has lasted for an hour. That also protects a deployment whose clocks all
// step together. It suits what may happen late and must never happen early. A step back is followed at once, and so is its end
// within the hour.
func (w *WallClock) Settled() time.Time {
	now := w.Now().Round(0) // or Sub would use the monotonic clock
	w.mu.Lock()
	defer w.mu.Unlock()
	at := w.clock.Now()
	if expected := w.settled.wall.Add(at - w.settled.at); now.Sub(expected).Abs() > maxApart {
		w.stepped = cmp.Or(w.stepped, at)
		if at-w.stepped < settleFor {
			if now.Before(expected) {
				return now
			}
			return expected
		}
	}
	w.settled, w.stepped = remoteTime{now, at}, 0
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
