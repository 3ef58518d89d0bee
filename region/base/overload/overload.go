// Package overload finds out that a node lacks CPU, and says how much longer it should then wait before it takes a silence for a
// failure. DESIGN.md gives the reasons.
package overload

import (
	"slices"
	"sync/atomic"
	"time"
)

const (
	// minPause is the shortest pause that counts. It is too short to cause an election, so a load that grows is noticed before the first.
	minPause = 150 * time.Millisecond
	// A node is overloaded once it has paused burstPauses times within burstSpan, until the first of those is older than memory.
	burstPauses = 3
	burstSpan   = 10 * time.Second
	memory      = 30 * time.Second
	// headroom is the slack as a multiple of the pauses. An answer may wait for pauses of both nodes, and the next ones may be longer.
	headroom = 4
	// MaxSlack bounds the slack. A longer pause is an outage, and says nothing about load.
	MaxSlack = 4 * time.Second
)

// Pauses is the recent history of the times in which a node did not run. It has no clock, and the zero value is ready for use.
type Pauses struct {
	recent []pause // in order and without overlap, so memory/minPause bounds their number
}

type pause struct {
	end    time.Time
	length time.Duration
}

// Add records a pause that ends now. One that overlaps the previous pause is another report of that.
func (p *Pauses) Add(now time.Time, length time.Duration) {
	if n := len(p.recent); length < minPause || length > MaxSlack || n > 0 && now.Sub(p.recent[n-1].end) < length {
		return
	}
	p.recent = append(p.remembered(now), pause{now, length})
}

func (p *Pauses) remembered(now time.Time) []pause {
	if i := slices.IndexFunc(p.recent, func(x pause) bool { return now.Sub(x.end) < memory }); i >= 0 {
		return p.recent[i:]
	}
	return nil
}

// Slack returns the time that the node should add to its timeouts. It is 0 unless the node is overloaded.
func (p *Pauses) Slack(now time.Time) time.Duration {
	recent := p.remembered(now)
	if !hasBurst(recent) {
		return 0
	}
	var longest, second time.Duration // the longest may be an outlier
	for _, x := range recent {
		longest, second = max(longest, x.length), max(second, min(longest, x.length))
	}
	return min(headroom*second, MaxSlack)
}

func hasBurst(pauses []pause) bool {
	for ; len(pauses) >= burstPauses; pauses = pauses[1:] {
		if pauses[burstPauses-1].end.Sub(pauses[0].end) <= burstSpan {
			return true
		}
	}
	return false
}

// Slack shares a node's current slack among its failure detectors. It is safe for concurrent use.
type Slack struct{ current atomic.Int64 }

// Get returns the slack, which is 0 for a nil Slack.
func (s *Slack) Get() time.Duration {
	if s == nil {
		return 0
	}
	return time.Duration(s.current.Load())
}

// Set changes the slack.
func (s *Slack) Set(d time.Duration) { s.current.Store(int64(d)) }
