package liveness

import (
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/timing"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
)

const (
	// beatEvery is the interval between heartbeats, also of those that region/wan/peer sends.
	beatEvery = timing.MinSilence / 3
	// minPause is the shortest gap between two messages that says anything about a link.
	minPause = 2 * beatEvery
	// memory is how long a link's pauses count.
	memory = time.Minute
	// stoppingFor is how long a node's notice of its shutdown counts. The plain timeout has passed by then.
	stoppingFor = 2 * timing.AutoPartial
)

// State is what one node makes of another region.
type State = peerv1.Hearing

// The states. The protocol's file explains them.
const (
	Heard    = peerv1.Hearing_HEARING_UNSPECIFIED
	Late     = peerv1.Hearing_HEARING_LATE
	Silent   = peerv1.Hearing_HEARING_SILENT
	Refusing = peerv1.Hearing_HEARING_REFUSING
	Stopping = peerv1.Hearing_HEARING_STOPPING
)

// link is what a node has heard from all nodes of another region together. It has no clock, and the zero value is ready for use.
type link struct {
	heard     time.Time
	stopped   time.Time     // when a node last announced its shutdown
	refused   bool          // the last attempt to connect has failed at every address
	refusedAt time.Time     // since when
	balanced  bool          // it has one address, behind which there may be several nodes
	roundTrip time.Duration // the shortest one; 0 if it is unknown
	pauses    []pause       // in order and without overlap, so memory/minPause bounds their number

	down    bool          // the region was found down, and is not back
	longest time.Duration // of its silences since then
	alarms  Alarms
}

// Alarms counts how often a region was found down. An alarm is False if the region was back before the plain timeout would have left it out.
type Alarms struct{ All, False uint64 }

type pause struct {
	end    time.Time
	length time.Duration
}

// hear notes a message. An outage or a restart before it says nothing about the link.
func (l *link) hear(now time.Time) {
	gap := now.Sub(l.heard)
	if gap >= minPause && gap < timing.AutoPartial && !l.refused && !l.stops(now) {
		l.pauses = append(l.remembered(now), pause{now, gap})
	}
	l.heard = now
	if !l.down {
		return
	}
	l.longest = max(l.longest, gap)
	l.down = false
	if l.longest < timing.AutoPartial {
		l.alarms.False++
	}
}

// foundDown notes a verdict. All those until the region is back are one alarm.
func (l *link) foundDown() {
	if !l.down {
		l.down, l.longest = true, 0
		l.alarms.All++
	}
}

func (l *link) measure(roundTrip time.Duration) {
	if l.roundTrip == 0 || roundTrip < l.roundTrip {
		l.roundTrip = roundTrip
	}
}

// noteRefusals notes whether all of the region's addresses refuse connections.
func (l *link) noteRefusals(now time.Time, all bool, addresses int) {
	if all && !l.refused {
		l.refusedAt = now
	}
	l.refused, l.balanced = all, addresses == 1
}

// refuses reports whether refusals show that no node runs. A later message outweighs them. Behind a load balancer, one crashed node can
// cause them while the others run, so there they count only after a pause.
func (l *link) refuses(now time.Time) bool {
	return l.refused && (now.Sub(l.heard) >= minPause || !l.balanced && l.heard.Before(l.refusedAt))
}

func (l *link) stops(now time.Time) bool { return now.Sub(l.stopped) < stoppingFor }

func (l *link) remembered(now time.Time) []pause {
	if i := slices.IndexFunc(l.pauses, func(p pause) bool { return now.Sub(p.end) < memory }); i >= 0 {
		return l.pauses[i:]
	}
	return nil
}

// patience returns the silence that this link can't explain. It covers a heartbeat that TCP has to send again, and the link's recent pauses.
func (l *link) patience(now time.Time) time.Duration {
	var longest, second time.Duration // the longest may be an outlier
	for _, p := range l.remembered(now) {
		longest, second = max(longest, p.length), max(second, min(longest, p.length))
	}
	return max(timing.MinSilence, l.roundTrip+2*beatEvery, second*3/2)
}

// state returns what the node makes of the region, and when its silence alone will change that. That time is zero for never.
func (l *link) state(now time.Time) (_ State, until time.Time) {
	switch silence, patience := now.Sub(l.heard), l.patience(now); {
	case l.stops(now):
		return Stopping, until
	case l.refuses(now):
		return Refusing, until
	case l.heard.IsZero():
		return Late, until
	case silence >= patience:
		return Silent, until
	case silence >= minPause: // so a node that goes deaf finds all regions late before it finds one silent
		return Late, l.heard.Add(patience)
	}
	return Heard, l.heard.Add(minPause)
}
