package worker

import (
	"math"
	"slices"
	"time"
)

// parkTimeout returns how long reading waits for a shard that takes nothing before the shard is left behind. others are the times
// that the other shards take.
//
// A shard that is left behind has to be fed alone, from records that are read a second time. That pays off only if the
// other shards are faster. If all are slow, for lack of processors or disks, it is just more work. So reading waits for
// four times the median of others, and for at least least. If most shards are down, the rest must not wait forever: ten
// times the fastest shard's time, or ten times least, is the limit.
func parkTimeout(least time.Duration, others []time.Duration) time.Duration {
	if len(others) == 0 {
		return math.MaxInt64
	}
	slices.Sort(others)
	return max(least, min(4*others[len(others)/2], 10*max(least, others[0])))
}

// stallFactor is how many times as long reading waits for a shard whose last Advances took no longer than others: for an election, a disk that
// hangs for a moment, or a turn on a crowded machine.
const stallFactor = 5

// minParkTimeout returns the minimum time that reading waits for the shard. For a shard that is always slow, that is least.
func (to *target) minParkTimeout(least time.Duration) time.Duration {
	if to.recentFlushTime() >= least {
		return least
	}
	return stallFactor * least
}

// abandonSlowFlushes gives up Advances that have held up reading for too long. As long as there is memory to gather in, nothing is held up.
func (t *task) abandonSlowFlushes(now time.Time) {
	least := t.f.w.config.ParkAfter
	if t.only >= 0 {
		// This task holds up others only by the memory it uses. The shard's next task uses none before the shard answers.
		if to := t.target(t.only); to.inFlight != nil && now.Sub(to.flushed) >= 10*least && t.f.w.memory().Full(t.held) {
			to.abandon()
		}
		return
	}
	late := func(to *target) bool { return to.inFlight != nil && now.Sub(to.flushed) >= least }
	if !slices.ContainsFunc(t.targets, late) || t.ending == nil && !t.full() {
		return
	}
	for _, to := range t.targets {
		if !late(to) {
			continue
		}
		var others []time.Duration
		for _, o := range t.targets {
			switch {
			case o == to || t.feed.Parked(o.shard):
			case o.inFlight != nil:
				others = append(others, max(o.took, now.Sub(o.flushed)))
			default:
				others = append(others, o.took)
			}
		}
		if now.Sub(to.flushed) >= parkTimeout(to.minParkTimeout(least), others) {
			to.abandon()
		}
	}
}

// followParking leaves behind the shards that another task of the task group has left behind: their catch-up tasks feed them with all sources.
func (t *task) followParking() {
	for _, to := range t.targets {
		switch {
		case t.feed.Parked(to.shard) || !t.f.isParked(to.shard):
		case to.inFlight != nil:
			to.abandon()
		default:
			t.feed.Park(to.shard)
			t.updateMemory()
		}
	}
}
