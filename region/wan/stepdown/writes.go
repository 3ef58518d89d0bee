package stepdown

import (
	"cmp"
	"errors"
	"time"

	"github.com/watershed-db/watershed/region/base/stall"
	"github.com/watershed-db/watershed/region/wan/autoflip"
)

// This file finds the outlets whose writes keep failing or hanging. No connection test excuses those.

const (
	// failingAfter is how long writes may fail or hang. With the flip, rows then resume within ten seconds.
	failingAfter = 4 * time.Second
	// failingAfterReads replaces it for a Kafka whose reads have stalled too. No window closes until its partitions are left out, so
	// about five of the ten seconds have passed before the first write.
	failingAfterReads = 1400 * time.Millisecond
	// hangCounts is how much of that time a call has used up if it has hung before it failed. The rest is for its retry.
	hangCounts = 3 * time.Second
	// recoversWithin is how long a writer may take to notice that a sink is back, after it was down for all regions.
	recoversWithin = 8 * time.Second
	// pausedAfter is the gap between two looks which shows that this process was paused. That says nothing about a sink.
	pausedAfter = 4 * lookEvery
)

// writes is what the looks have seen of an outlet's calls to its sink, since it last made progress. Its methods are pure.
type writes struct {
	began, looked time.Time // the first and the last of those looks
	// first and last are the earliest and the latest sign of trouble. They are zero while there is none.
	first, last time.Time
	waiting     time.Time // since when a call has not returned that is no such sign yet; else zero
	cause       string
	unread      bool // the sink is the region's own Kafka, and the job has left out partitions of that
}

// next adds a look. local says that the sink is the region's own Kafka. Any other may be locked or slow for all regions, so a call that
// hangs there counts only after one has failed or timed out.
func (w writes) next(now time.Time, due stall.Observation, local bool) writes {
	if now.Sub(w.looked) > pausedAfter {
		w = writes{began: now}
	}
	w.looked, w.cause = now, due.Cause
	failed := due.FailedAt.After(w.began.Add(-lookEvery))
	if failed && w.first.IsZero() && !w.waiting.IsZero() {
		w.first = now.Add(-min(now.Sub(w.waiting), hangCounts))
	}
	switch {
	case due.Waiting && (local || failed):
		w.first, w.last = cmp.Or(w.first, now), now
	case failed:
		w.first, w.last = cmp.Or(w.first, now), due.FailedAt
	case due.Waiting:
		w.first, w.last, w.waiting = time.Time{}, time.Time{}, cmp.Or(w.waiting, now)
	default:
		w.first, w.last, w.waiting = time.Time{}, time.Time{}, time.Time{}
	}
	return w
}

// failing reports whether the trouble is lasting and repeated. downForAll is when the sink last failed the other regions' trials.
func (w writes) failing(downForAll time.Time) bool {
	patience := failingAfter
	if w.unread {
		patience = failingAfterReads
	}
	return w.last.After(w.first) && w.looked.Sub(w.first) >= patience && w.last.Sub(downForAll) >= recoversWithin
}

// writeFailure is the error of an outlet that passes its trial and takes no rows.
type writeFailure struct {
	error
	cause autoflip.Cause
}

// failingOutlets returns the outlets whose writes keep failing on some shard.
func (w *Watch) failingOutlets(shards []watched) map[Outlet]error {
	w.mu.Lock()
	defer w.mu.Unlock()
	failing := map[Outlet]error{}
	for _, s := range shards {
		for o, p := range s.progress {
			if !p.writes.failing(w.downForAll[o]) {
				continue
			}
			failure := writeFailure{errors.New(cmp.Or(p.writes.cause, "its writes do not complete")), autoflip.TargetWrites}
			if w.o.Local(o) {
				failure.cause = autoflip.LogWrites
			}
			failing[o] = failure
		}
	}
	return failing
}

// causeOf returns the surest cause among the failures of some outlets.
func (v verdict) causeOf(outlets []Outlet) autoflip.Cause {
	cause := autoflip.TargetWrites
	for _, o := range outlets {
		failure, ofWrites := errors.AsType[writeFailure](v.failed[o])
		if !ofWrites {
			return autoflip.UnreachableSink
		}
		cause = min(cause, failure.cause)
	}
	return cause
}
