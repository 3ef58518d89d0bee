package autoflip

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/base/overload"
)

var start = time.Unix(1000, 0)

func TestAShardMovesOnlyToARegionThatCanKeepIt(t *testing.T) {
	for name, c := range map[string]struct {
		cause    Cause
		first    Region
		failures int
		want     crdt.RegionID
	}{
		"healthy":             {UnreachableSink, Region{ID: "b"}, 0, "b"},
		"after a failed flip": {UnreachableSink, Region{ID: "b"}, 1, "c"},
		"has the fault too":   {UnreachableSink, Region{ID: "d"}, 0, "c"},
		"unreachable":         {DeadLog, Region{ID: "b", Unreachable: true}, 0, "c"},
		"leaving":             {DeadLog, Region{ID: "b", Leaving: true}, 0, "c"},
		"would hand it back":  {FullDisk, Region{ID: "b", LacksLog: true}, 0, "c"},
		"away":                {UnreachableSink, Region{ID: "b", Away: true}, 0, "c"},
		"away, but needed":    {DeadLog, Region{ID: "b", Away: true}, 0, "b"},
	} {
		h, fault := history{since: start, failures: c.failures}, Fault{Cause: c.cause, Healthy: []crdt.RegionID{"b", "c"}}
		if to, _ := h.decide(start.Add(time.Minute), fault, []Region{c.first, {ID: "c"}}); to != c.want {
			t.Errorf("%s: it moves to %q, want %q", name, to, c.want)
		}
	}
}

func TestTheHoldDownDoublesForEachCauseAndEndsAfterACalm(t *testing.T) {
	var h history
	now := start
	keeps := func(cause Cause, seconds ...time.Duration) {
		t.Helper()
		moves := func() bool {
			_, ok := h.decide(now, Fault{Cause: cause, Healthy: []crdt.RegionID{"b"}}, []Region{{ID: "b"}})
			return ok
		}
		for _, want := range seconds {
			for h = h.owning(now, h.epoch+1); !moves(); h = h.owning(now, h.epoch) {
				now = now.Add(time.Second)
			}
			if got := now.Sub(h.since); got != want*time.Second {
				t.Errorf("cause %d: the shard stays for %v, want %d s", cause, got, want)
			}
			h = h.flipped(now, Fault{Cause: cause}, true)
		}
	}
	keeps(UnreachableSink, 5, 5, 10, 20, 40, 80, 160, 320, 640, 1280, 2560, 3600, 3600)
	keeps(TargetWrites, 5, 600, 1200)
	keeps(DeadLog, 0, 0, 0)
	keeps(FullDisk, 0, 30, 60)
	now = now.Add(3 * time.Hour)
	keeps(UnreachableSink, 5, 5, 10)
}

func TestAnOverloadedOwnerHandsOverOnlyForAFaultThatOutlastsItsPauses(t *testing.T) {
	for name, c := range map[string]struct {
		slack, lasted time.Duration
		want          bool
	}{
		"healthy":         {0, 3 * time.Second, true},
		"overloaded":      {2 * time.Second, 7 * time.Second, false},
		"a lasting fault": {2 * time.Second, 8 * time.Second, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var slack overload.Slack
			slack.Set(c.slack)
			flipped := false
			s := New(Options{
				Regions: func() []Region { return []Region{{ID: "b"}} }, Slack: &slack, Logger: hclog.NewNullLogger(),
				Flip: func(context.Context, crdt.RegionID, Cause) error {
					flipped = true
					return nil
				},
			})
			err := s.Report(t.Context(), Fault{Cause: LogWrites, Began: time.Now().Add(-c.lasted), Healthy: []crdt.RegionID{"b"}})
			if err != nil || flipped != c.want {
				t.Errorf("%s: flipped is %v, with the error %v", name, flipped, err)
			}
		})
	}
}
