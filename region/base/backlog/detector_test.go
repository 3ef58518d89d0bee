package backlog

import (
	"testing"
	"time"
)

func TestABacklogIsDetectedWhenItBeginsEndsAndBeginsAgain(t *testing.T) {
	var d Detector
	p := Position{At: time.Unix(1e9, 0)}
	// read takes a flush of some records every 100 ms for ten seconds, and reports whether the last one counts as part of a backlog.
	read := func(records uint64, eventTime time.Duration) (behind bool) {
		for range 100 {
			p.At = p.At.Add(100 * time.Millisecond)
			p.Records += records
			p.Newest += eventTime.Milliseconds()
			p.Watermark, p.Slowest = p.Newest, p.Newest
			behind = d.Left(p) > 0
		}
		return behind
	}
	for i, c := range []struct {
		records   uint64
		eventTime time.Duration
		behind    bool
	}{
		{1, 100 * time.Millisecond, false},
		{manyRecords, time.Minute, true},
		{manyRecords, 100 * time.Millisecond, false}, // busy, but live
		{manyRecords, time.Minute, true},
		{0, 0, false},
		{1, time.Hour, false}, // a sparse topic
		{floodRecords, 0, true},
	} {
		if got := read(c.records, c.eventTime); got != c.behind {
			t.Errorf("phase %d is a backlog: %v, want %v", i, got, c.behind)
		}
	}
}

func TestABacklogLastsUntilTheOtherSourcesHaveCaughtUp(t *testing.T) {
	for name, c := range map[string]struct{ caughtUp, want time.Duration }{
		"at once":    {0, maxLead},
		"much later": {20 * time.Second, 20 * time.Second},
		"never":      {time.Hour, maxCatchUp},
	} {
		var d Detector
		p := Position{At: time.Unix(1e9, 0)}
		d.Left(p)
		p.Newest, p.Records = time.Hour.Milliseconds(), manyRecords
		var lasted time.Duration
		for ; d.Left(p) > 0; lasted += time.Second {
			p.At, p.Records = p.At.Add(time.Second), p.Records+manyRecords
			if lasted+time.Second >= c.caughtUp {
				p.Slowest = p.Newest
			}
		}
		if lasted != c.want {
			t.Errorf("if they do so %s, it lasts %s, want %s", name, lasted, c.want)
		}
	}
}
