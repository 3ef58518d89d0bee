package backlog

import (
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
)

func TestRowsWaitOnlyWhileABacklogIsRead(t *testing.T) {
	racing := func(ms int64) int64 { return 100 * ms }
	for name, c := range map[string]struct {
		cost      time.Duration
		watermark func(ms int64) int64 // at a time since the work began
		want      time.Duration        // when rows that are due after a second are made
	}{
		"caught up":            {time.Second, func(ms int64) int64 { return ms }, time.Second},
		"no watermark":         {time.Second, func(int64) int64 { return crdt.MinTime }, time.Second},
		"no source left":       {time.Second, func(int64) int64 { return crdt.MaxTime }, time.Second},
		"cheap rows":           {10 * time.Millisecond, racing, time.Second},
		"costly rows":          {210 * time.Millisecond, racing, 4200 * time.Millisecond},
		"very costly rows":     {time.Second, racing, maxRest},
		"the backlog runs out": {time.Second, func(ms int64) int64 { return racing(min(ms, 3000)) + ms }, 3*time.Second + maxLead},
		"a flush in a period":  {time.Second, func(ms int64) int64 { return racing((ms + 1000) / 2000 * 2000) }, maxRest},
		"a jump to the clock":  {time.Second, func(ms int64) int64 { return min(racing(ms), 60_000) + 1e12 - 60_000 }, time.Second},
		"a slow backlog":       {time.Second, func(ms int64) int64 { return 3 * ms }, maxRest},
	} {
		var r Rest
		began, at := time.Unix(1e9, 0), time.Second
		r.Begin(began, began.Add(c.cost), c.watermark(0), c.cost)
		for left := time.Duration(1); left > 0; at += left {
			left = r.Left(began.Add(at), c.watermark(at.Milliseconds()))
		}
		if at != c.want {
			t.Errorf("%s: rows are made after %v, want %v", name, at, c.want)
		}
	}
}

func TestTheNextRestKnowsOfTheBacklogBeforeItsFirstLook(t *testing.T) {
	var r Rest
	began := time.Unix(1e9, 0)
	r.Begin(began, began.Add(time.Second), 0, time.Second)
	r.Left(began.Add(time.Second), 100_000)
	r.Begin(began.Add(time.Second), began.Add(time.Second), 100_000, time.Second)
	if left := r.Left(began.Add(time.Second+look/2), 100_000); left != look/2 {
		t.Errorf("rows wait %v, want %v", left, look/2)
	}
}

func TestAJobThatHasBeenLiveRestsOnlyBriefly(t *testing.T) {
	at := func(seconds int64) time.Time { return time.Unix(1e9+seconds, 0) }
	// batches makes a cheap batch in each of the seconds up to the hundredth.
	batches := func(r *Rest, watermark func(seconds int64) int64) {
		for s := range int64(100) {
			r.Begin(at(s), at(s), watermark(s), 0)
		}
	}
	for name, c := range map[string]struct {
		before func(r *Rest)
		want   time.Duration
	}{
		"a new job":                 {func(*Rest) {}, maxRest},
		"a backfill":                {func(r *Rest) { batches(r, func(s int64) int64 { return 10_000 * s }) }, maxRest},
		"at the speed of the clock": {func(r *Rest) { batches(r, func(s int64) int64 { return 1000 * s }) }, maxLiveRest},
		"at the clock":              {func(r *Rest) { r.Begin(at(99), at(99), at(99).UnixMilli(), 0) }, maxLiveRest},
		"nothing was due":           {func(r *Rest) { r.Begin(at(90), at(91), 0, 0) }, maxLiveRest},
		"under an earlier leader":   {(*Rest).Resume, maxLiveRest},
	} {
		var r Rest
		c.before(&r)
		const watermark = 1e7
		r.Begin(at(100), at(101), watermark, time.Second)
		rested := time.Second
		for left := time.Duration(1); left > 0; rested += left {
			left = r.Left(at(100).Add(rested), watermark+100*rested.Milliseconds())
		}
		if rested != c.want {
			t.Errorf("%s: rows are made after %v, want %v", name, rested, c.want)
		}
	}
}
