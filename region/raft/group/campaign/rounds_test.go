package campaign

import (
	"testing"
	"time"
)

func TestEachFailedElectionDoublesTheWaitUpToABound(t *testing.T) {
	var r Rounds
	now := time.Unix(1_800_000_000, 0)
	step := func(after time.Duration, term uint64, led bool, jitter float64, over bool) {
		t.Helper()
		now = now.Add(after)
		r.See(now, term, led, false, jitter)
		if r.Over(now) != over {
			t.Errorf("%v after the last step, at term %d: over is %v", after, term, !over)
		}
	}
	step(0, 5, false, 0, true) // what a node finds when it starts is no election
	step(time.Second, 6, false, 0, false)
	step(First-1, 6, false, 0, false) // looking again does not make it longer
	step(1, 5, false, 0, true)        // an old term is no news
	step(0, 7, false, 0.5, false)
	step(3*First-1, 7, false, 0, false)
	step(1, 7, false, 0, true)
	for term := uint64(8); term < 100; term++ {
		step(0, term, false, 0, false)
	}
	step(Most, 99, false, 0, true)
	step(0, 100, true, 0, true) // somebody was elected
	step(0, 101, false, 0, false)
	step(First, 101, false, 0, true)
}

// A candidate that is known to wait for votes is left alone for longer, and no longer than it waits.
func TestAKnownCandidateIsLeftAloneWhileItWaitsForVotes(t *testing.T) {
	for _, x := range []struct {
		name  string
		at    time.Duration
		asks  bool
		looks time.Duration
		over  bool
	}{
		{"it still waits", 0, true, 2 * time.Second, false},
		{"it waits for ever", 0, true, Most, true},
		{"it was heard of late", First / 2, true, 2 * time.Second, false},
		{"it has lost", 0, false, time.Millisecond, true},
	} {
		var r Rounds
		now := time.Unix(1_800_000_000, 0)
		r.See(now, 5, false, false, 0)
		r.See(now, 6, false, x.at == 0, 0)
		r.See(now.Add(x.at), 6, false, true, 0)
		now = now.Add(x.looks)
		r.See(now, 6, false, x.asks, 0)
		if r.Over(now) != x.over {
			t.Errorf("%s: over is %v", x.name, !x.over)
		}
	}
}
