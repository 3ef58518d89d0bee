package backpressure

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/region/base/backlog"
)

func TestAnAdvanceWaitsOnlyForTheFullQueueOfAWorkingOutletWhileCPUIsShort(t *testing.T) {
	pause := func(d time.Duration) { <-time.After(d) }
	for name, c := range map[string]struct {
		spare  bool
		lacks  int // marks
		of     Input
		then   func(h *Hold)
		closed bool
	}{
		"overload":          {closed: true},
		"spare CPU":         {spare: true},
		"room in the queue": {lacks: 1},
		"another shard":     {of: Input{Shard: 1}},
		"a sink that hangs": {then: func(*Hold) { pause(maxHold) }},
		"a long round":      {then: func(h *Hold) { pause(maxHold - 1); h.Renew(); pause(maxHold - 1) }, closed: true},
		"between batches":   {then: func(h *Hold) { h.End(nil) }, closed: true},
		"no further batch":  {then: func(h *Hold) { h.End(nil); pause(betweenBatches) }},
		"a sink that fails": {then: func(h *Hold) { h.End(errors.ErrUnsupported) }},
		"a deposed leader":  {then: (*Hold).Release},
	} {
		synctest.Test(t, func(t *testing.T) {
			g := New(func() bool { return !c.spare })
			h := g.For(c.of, "out")
			if h.Begin(backlog.Position{At: time.Now()}); c.then != nil {
				c.then(&h)
			}
			err := g.Await(t.Context(), Input{}, func(string) int { return FullQueue - c.lacks }, func() <-chan struct{} { return nil })
			if (err != nil) != c.closed {
				t.Errorf("%s: an Advance gets %v", name, err)
			}
		})
	}
}

func TestAnAdvanceGoesOnAsSoonAsTheQueueHasRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, changed := New(func() bool { return true }), make(chan struct{})
		h := g.For(Input{}, "out")
		h.Begin(backlog.Position{At: time.Now()})
		var marks atomic.Int64
		marks.Store(FullQueue)
		time.AfterFunc(maxWait/2, func() {
			marks.Store(0)
			close(changed)
		})
		began := time.Now()
		err := g.Await(t.Context(), Input{}, func(string) int { return int(marks.Load()) }, func() <-chan struct{} { return changed })
		if err != nil || time.Since(began) != maxWait/2 {
			t.Errorf("it returns %v after %v", err, time.Since(began))
		}
	})
}

func TestABurstOfRecordsIsNoBackfill(t *testing.T) {
	const between = 500 * time.Millisecond
	var h Hold
	p := backlog.Position{At: time.Unix(1e9, 0)}
	// batches begins some, each so much later in event time than the one before, and reports whether the last one holds input back.
	batches := func(n int, eventTime time.Duration) bool {
		for range n {
			p.At, p.Watermark, p.Records = p.At.Add(between), p.Watermark+eventTime.Milliseconds(), p.Records+FullQueue
			h.Begin(p)
		}
		return h.Hurries(FullQueue)
	}
	if !batches(10, between/5) || !batches(1, 4*between) {
		t.Error("an overload passes for a backfill")
	}
	if batches(1, time.Minute) || batches(10, time.Minute) {
		t.Error("a backfill holds input back")
	}
	if !batches(10, between) {
		t.Error("the backfill never ends")
	}
	p.At = p.At.Add(time.Hour)
	if batches(2, time.Minute) {
		t.Error("a backfill after an idle time holds input back")
	}
}

func TestOneAdvanceASecondPassesWhileTheInputOutrunsAStep(t *testing.T) {
	g, began := New(nil), time.Now()
	for _, c := range []struct {
		after           time.Duration
		outruns, passes bool
	}{
		{0, false, true},
		{0, true, false},
		{trickleEvery - 1, true, false},
		{trickleEvery, true, true},
		{trickleEvery, true, false},
		{trickleEvery, false, true},
	} {
		if got := g.passes(Input{}, c.outruns, began.Add(c.after)); got != c.passes {
			t.Errorf("%+v: %t", c, got)
		}
	}
}
