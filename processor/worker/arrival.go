package worker

import (
	"time"

	"github.com/watershed-db/watershed/processor/plan"
)

const (
	// arrivalMargin is how much longer than the last one a record may take from its timestamp until it is read, before the clock has closed
	// its window. promptMargin is how much longer than the slowest recent one, where a window's rows can be corrected.
	arrivalMargin, promptMargin = time.Second, 100 * time.Millisecond
	// askSlack is how long after the clock has passed a window's end the logs are asked. It covers the rounding of timestamps.
	askSlack = 5 * time.Millisecond
	// hastyEndsInterval takes the place of endsInterval while rows wait for sources that are timed by arrival to fall idle.
	hastyEndsInterval = 250 * time.Millisecond
	// hastyFor is for how long after a record that is so, and for how long a record counts as recent.
	hastyFor = 30 * time.Second
)

// arrivalClock tells which timestamps records would have if they arrived now. The producers' clocks may differ from the node's, so it goes
// by the records that the task has seen arrive. It has no clock of its own.
type arrivalClock struct {
	prompt    bool          // see feeder.closesPromptly
	link      time.Duration // a record of another region takes at most so much longer
	behind    time.Duration // the timestamps are, by the last of these records
	slowest   time.Duration // the same, by the recent record that took longest
	slowestAt time.Time
}

// arrived takes the first and the newest timestamp of a poll, from a source that had been read to its end before.
func (c *arrivalClock) arrived(now time.Time, first, newest int64) {
	c.behind = now.Sub(time.UnixMilli(newest))
	if took := now.Sub(time.UnixMilli(min(first, newest))); took >= c.slowest || now.Sub(c.slowestAt) > hastyFor {
		c.slowest, c.slowestAt = took, now
	}
}

// lag returns how far the clock is behind the node's.
func (c *arrivalClock) lag() time.Duration {
	if c.prompt && c.slowest-c.behind < c.gain() {
		return c.slowest + promptMargin + c.link
	}
	return c.behind + arrivalMargin
}

// gain returns how much sooner a prompt clock may be.
func (c *arrivalClock) gain() time.Duration { return max(arrivalMargin-promptMargin-c.link, 0) }

// through returns the time up to which no records are expected of logs that had no more at a moment.
func (c *arrivalClock) through(asked time.Time) int64 {
	return max(asked.Add(-c.lag()).UnixMilli(), 1)
}

// closesPromptly reports whether the clock closes the job's windows with promptMargin. A record that takes longer then corrects a row, so
// no sink may reject corrections.
func (f *feeder) closesPromptly() bool {
	return f.job.FollowsClock() && !f.job.AnyDelivery(func(d plan.Delivery) bool { return d.Once })
}

// measureLink has a prompt clock allow for the way of other regions' records.
func (t *task) measureLink() {
	if roundTrip := t.f.w.config.RoundTrip; t.arrival.prompt && roundTrip != nil && !t.f.job.Scope.Regional {
		t.arrival.link = roundTrip()
		t.clockLag.Store(int64(t.arrival.lag()))
	}
}

// hear notes that the source has delivered records. It has resumed if the pause before them was long enough to be outwaited, and too
// short for it to fall idle.
func (s *source) hear(now time.Time) {
	if pause := now.Sub(s.heard); pause > promptMargin && pause < s.after {
		s.resumed = now
	}
	s.heard, s.state = now, awake
}

// outwaited reports whether the clock has passed the end of a window since a quiet source's last record. The source then counts as idle
// at once, unless it has a longer idle_after than the default or a watermark delay.
//
// Other regions are told of that. It costs the link nothing if the source would fall idle anyway, so one that has lately resumed waits.
func (t *task) outwaited(s *source) bool {
	in := &t.f.job.Sources()[s.ID.Input]
	if !t.arrival.prompt || !in.ProcessingTime || in.Bound > 0 || s.after > arrivalMargin || !s.asked.After(s.heard) {
		return false
	}
	if t.f.w.config.Replicated && s.asked.Sub(s.resumed) < hastyFor {
		return false
	}
	p, _ := t.feed.Point(s.ID)
	end := t.f.job.ClockMilestone(t.arrival.through(s.asked))
	return p.Watermark < end && p.Watermark >= end-s.after.Milliseconds() // an older record may be of a backlog that is still being written
}

// idleThrough returns that time for the task's idle sources, or 0 if its job does not follow the clock.
func (t *task) idleThrough() int64 {
	var asked time.Time
	for _, s := range t.sources {
		if s.state == idle && (asked.IsZero() || s.asked.Before(asked)) {
			asked = s.asked
		}
	}
	switch j := t.f.job; {
	case asked.IsZero() || !(j.Consistent || j.FollowsClock()):
		return 0
	case !j.Consistent:
		return t.arrival.through(asked)
	case j.FollowsClock():
		return min(t.arrival.through(asked), asked.Add(-arrivalMargin).UnixMilli())
	}
	return asked.Add(-arrivalMargin).UnixMilli() // its topics may have any times, so none of them can tell how late the others are
}

// passesClock reports whether the clock has passed the end of a window since a shard was last told of it. A shard ignores the clock
// unless it has records that wait for it, and another task's may come later than promptMargin. So it is told again after arrivalMargin.
// Beside other regions that is done only if the node's copy of the shard can tell whether it is needed, or an idle job would pay for it.
func (t *task) passesClock(to *target) bool {
	if t.f.job.Consistent { // any time may end the wait for a cut
		return t.idleUpTo > to.flaggedTo
	}
	passes := func(ago time.Duration) bool {
		return t.f.job.ClockMilestone(t.idleUpTo-ago.Milliseconds()) > to.flaggedTo-ago.Milliseconds()
	}
	switch {
	case t.idleUpTo == 0:
		return false
	case passes(0):
		return true
	case !t.arrival.prompt || !passes(t.arrival.gain()):
		return false
	}
	_, here := t.f.w.region.Horizon(to.shard, t.f.id)
	return here || !t.f.w.config.Replicated
}

// endsPause returns how long the task waits before it asks its logs for their ends again.
func (t *task) endsPause(now time.Time) time.Duration {
	pause := endsInterval
	if reached := t.reached.Load(); t.f.awaitsIdleness() && reached != nil && now.Sub(*reached) < hastyFor {
		pause = hastyEndsInterval
	}
	if !t.f.job.FollowsClock() {
		return pause
	}
	return alignedPause(t.f.job, now.Add(-time.Duration(t.clockLag.Load())), pause)
}

// alignedPause moves the end of a pause to just after the end of a window, if one is near. It may also get longer, so the logs are asked
// about as often as otherwise. clock is the time of the arrivalClock.
func alignedPause(j *plan.Plan, clock time.Time, pause time.Duration) time.Duration {
	end := j.ClockMilestone(clock.Add(pause * 3 / 2).UnixMilli())
	if end <= clock.UnixMilli() {
		return pause
	}
	return time.UnixMilli(end).Sub(clock) + askSlack
}

// awaitsIdleness reports whether the job's rows are final as soon as its sources are known to be read to their ends.
func (f *feeder) awaitsIdleness() bool {
	// A cut at the ends needs to hear of quiet partitions only if a pipe may have the rest of a database's commit.
	piped := len(f.upstream()) > 0
	if f.job.Consistent && (!f.job.CutsAtEnds(piped) || (piped && f.job.CommitTopics() != nil)) {
		return true
	}
	return f.job.ByArrival() && (f.job.HoldsRows() || f.job.FollowsClock())
}
