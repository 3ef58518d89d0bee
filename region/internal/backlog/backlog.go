// Package backlog spaces out rows while a job catches up. Those of a global window change all the time then, and other windows close
// all the time. Passing each change on would take longer than reading the records.
//
// A shard does not know where its sources end. It takes a watermark that runs much faster than the clock for a backlog.
package backlog

import "time"

const (
	// speed is how many times faster than the clock the watermark of a backlog runs, at least.
	speed = 4
	// look is the time over which that is measured. So rows wait little longer than this after the end of a backlog.
	look = 500 * time.Millisecond
	// A rest is restShare times as long as the work before it, and at most maxRest, which is well below the time of a stall.
	restShare, maxRest = 20, 10 * time.Second
)

// Rest is the pause after making rows. It lasts only as long as a backlog is read. The zero Rest is over. It has no clock.
type Rest struct {
	ends time.Time

	looked    time.Time
	watermark int64 // then
	catchesUp bool  // as that look found
}

// Begin begins a rest after work that began at a time and a watermark, and cost that much.
func (r *Rest) Begin(began time.Time, watermark int64, cost time.Duration) {
	*r = Rest{ends: began.Add(min(restShare*cost, maxRest)), looked: began, watermark: watermark}
}

// Left returns how long work that is due has to wait before it asks again; 0 if it may begin.
func (r *Rest) Left(now time.Time, watermark int64) time.Duration {
	if !now.Before(r.ends) {
		return 0
	}
	if passed := now.Sub(r.looked); passed >= look {
		r.catchesUp = float64(watermark)-float64(r.watermark) > speed*float64(passed.Milliseconds())
		r.looked, r.watermark = now, watermark
	}
	if !r.catchesUp {
		return 0
	}
	return min(r.ends.Sub(now), r.looked.Add(look).Sub(now))
}
