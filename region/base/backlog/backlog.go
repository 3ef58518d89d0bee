// Package backlog spaces out rows while a job catches up. Those of a global window change all the time then, and other windows close
// all the time. Passing each change on would take longer than reading the records.
//
// A shard does not know where its sources end. It takes a watermark that runs faster than the clock for a backlog, until
// it has reached the clock.
package backlog

import "time"

const (
	// speed is how many times faster than the clock the watermark of a backlog runs, at least. That of a job which keeps up is as fast as the clock.
	speed = 2
	// look is the time between two looks at the watermark.
	look = 500 * time.Millisecond
	// maxLead is the longest that a watermark which stands still counts as that of a backlog. It moves only with a flush, once a Period.
	maxLead = Period + 2*look
	// A rest is restShare times as long as the work before it, and at most maxRest, which is well below the time of a stall.
	restShare, maxRest = 20, 10 * time.Second
	// maxLiveRest takes the place of maxRest once a job has been live. Its readers expect rows also while it catches up.
	maxLiveRest = Period
)

// Rest is the pause after making rows. It lasts only as long as a backlog is read. The zero Rest is over. It has no clock.
type Rest struct {
	ends time.Time

	looked    time.Time
	watermark int64     // then
	racing    time.Time // until when the looks so far show a backlog

	live   bool
	worked time.Time // when work last ended, or was due
	steady Position  // since which the watermark has not run ahead
}

// Resume says that rows were made before this Rest began, so that the job counts as having been live.
func (r *Rest) Resume() { r.live = true }

// Begin begins a rest after work that began at a time and a watermark, has ended now, and cost that much.
func (r *Rest) Begin(began, now time.Time, watermark int64, cost time.Duration) {
	r.noteDue(began)
	if r.steady.At.IsZero() || lead(r.steady.Watermark, watermark, began.Sub(r.steady.At)) > 0 {
		r.steady = Position{At: began, Watermark: watermark}
	}
	r.live = r.live || isCurrent(watermark, began) || began.Sub(r.steady.At) >= maxRest
	longest := maxRest
	if r.live {
		longest = maxLiveRest
	}
	r.ends, r.looked, r.watermark, r.worked = began.Add(min(restShare*cost, longest)), began, watermark, now
}

// noteDue notes that work is due. A backlog brings some with every flush, so a longer pause shows that the job had caught up.
func (r *Rest) noteDue(now time.Time) {
	if !r.worked.IsZero() && now.Sub(r.worked) >= maxLead {
		r.live, r.ends = true, now
	}
	r.worked = now
}

// Left returns how long work that is due has to wait before it asks again; 0 if it may begin.
func (r *Rest) Left(now time.Time, watermark int64) time.Duration {
	r.noteDue(now)
	if !now.Before(r.ends) || isCurrent(watermark, now) {
		return 0
	}
	if passed := now.Sub(r.looked); passed >= look {
		if ahead := lead(r.watermark, watermark, passed); ahead > 0 {
			r.racing = now.Add(ahead)
		}
		r.looked, r.watermark = now, watermark
	}
	if !now.Before(r.racing) {
		return 0
	}
	return min(r.ends.Sub(now), r.looked.Add(look).Sub(now))
}

// isCurrent reports whether a watermark has reached the clock. No backlog is left then, however far it has just jumped.
func isCurrent(watermark int64, now time.Time) bool {
	return now.Add(-maxLead).UnixMilli() <= watermark && watermark <= now.Add(look).UnixMilli()
}

// lead returns for how much longer a watermark's move counts as that of a backlog, if nothing more is read. It is at most maxLead.
func lead(from, to int64, passed time.Duration) time.Duration {
	ms := (float64(to)-float64(from))/speed - float64(passed.Milliseconds())
	return time.Duration(min(max(ms, 0), float64(maxLead.Milliseconds()))) * time.Millisecond
}
