package owner

import (
	"testing"
	"time"
)

// A clock that is far ahead of all others is not followed, also where it jumps between two words of others; one that
// others are behind of alone is no reason to wait for long.
func TestAWallClockFarAheadOfAllOthersIsNotFollowed(t *testing.T) {
	const year = 365 * 24 * time.Hour
	truth := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for name, x := range map[string]struct {
		own    time.Duration
		others map[string]time.Duration
		want   time.Duration
	}{
		"nobody is heard of":                {year, nil, year},
		"all agree":                         {0, map[string]time.Duration{"b": 0, "c": time.Second}, 0},
		"a year ahead":                      {year, map[string]time.Duration{"b": 0, "c": -year}, maxApart},
		"a year behind":                     {-year, map[string]time.Duration{"b": 0}, -year},
		"one of the others is a year ahead": {0, map[string]time.Duration{"b": year, "c": 0}, 0},
	} {
		clock, own := newHandClock(), truth
		w := NewWallClock(func() time.Time { return own }, clock)
		for node, off := range x.others {
			w.Observe(node, truth.Add(off))
		}
		clock.leap(time.Minute)
		own = truth.Add(time.Minute + x.own) // the clock is set after the others were heard
		now, ahead := w.NowAndSkew()
		if off := now.Sub(truth.Add(time.Minute + x.want)); off.Abs() > 30*time.Second || (ahead > 0) != (x.want != x.own) {
			t.Errorf("%s: off by %v, ahead by %v", name, off, ahead)
		}
	}
}

// stillClock moves only when it is set.
type stillClock struct{ now time.Duration }

func (c *stillClock) Now() time.Duration { return c.now }
func (c *stillClock) Trusted() bool      { return true }

func TestAStepForwardSettlesOnlyAfterAnHour(t *testing.T) {
	const step = 72 * time.Hour
	clock, truth, off := new(stillClock), time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), time.Duration(0)
	w := NewWallClock(func() time.Time { return truth.Add(off) }, clock)
	for i, x := range []struct{ after, off, want time.Duration }{
		{2 * settleFor, step, 0}, {time.Minute, 0, 0}, {settleFor, step, 0}, {settleFor - 1, step, 0}, {1, step, step}, {time.Minute, 0, 0},
		{settleFor, 0, 0}, {time.Minute, -step, -step}, {time.Minute, 0, 0}, // the end of a step back is no step forward
	} {
		clock.now += x.after
		truth, off = truth.Add(x.after), x.off
		if got := w.Settled().Sub(truth); got != x.want {
			t.Errorf("reading %d is %v ahead, want %v", i, got, x.want)
		}
	}
}
