package worker

import (
	"time"
)

const (
	// arrivalMargin is how long a record may take from its timestamp until its log has it, before the clock has closed its window.
	arrivalMargin = time.Second
	// hastyEndsInterval takes the place of endsInterval while rows wait for sources that are timed by arrival to fall idle.
	hastyEndsInterval = 250 * time.Millisecond
	// hastyFor is for how long after a record that is so.
	hastyFor = 30 * time.Second
)

// arrivalClock tells which timestamps records would have if they arrived now. The producers' clocks may differ from the node's, so it goes
// by the records that the task has seen arrive. It has no clock of its own.
type arrivalClock struct {
	behind time.Duration // the timestamps are, by the last of these records
}

// arrived takes the newest timestamp of a source that had been read to its end before.
func (c *arrivalClock) arrived(now time.Time, stamp int64) { c.behind = now.Sub(time.UnixMilli(stamp)) }

// through returns the time up to which no records are expected of logs that had no more at a moment.
func (c *arrivalClock) through(asked time.Time) int64 {
	return max(asked.Add(-c.behind-arrivalMargin).UnixMilli(), 1)
}

// idleThrough returns that time for the task's idle sources, or 0 if its job does not follow the clock.
func (t *task) idleThrough() int64 {
	var asked time.Time
	for _, s := range t.sources {
		if s.state == idle && (asked.IsZero() || s.asked.Before(asked)) {
			asked = s.asked
		}
	}
	if asked.IsZero() || !t.f.job.FollowsClock() {
		return 0
	}
	return t.arrival.through(asked)
}

// hasty reports whether the task asks its logs for their ends more often.
func (t *task) hasty() bool {
	reached := t.reached.Load()
	return t.f.awaitsIdleness() && reached != nil && time.Since(*reached) < hastyFor
}

// awaitsIdleness reports whether the job's rows are final as soon as its sources are known to be read to their ends.
func (f *feeder) awaitsIdleness() bool {
	return f.job.ByArrival() && (f.job.HoldsRows() || f.job.FollowsClock())
}
