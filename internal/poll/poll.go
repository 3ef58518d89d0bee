// Package poll lets a test wait for what other goroutines bring about. A wait fails when progress stops, and not when it is slow.
package poll

import (
	"math"
	"testing"
	"time"
)

// The pause between two looks doubles while nothing happens.
const firstPause, lastPause = time.Millisecond, 4 * time.Millisecond

// Down waits until nothing is left of some work. It fails if left has not reached a new low for as long as patience, so a measure
// that only swings can't keep it waiting. The work is done at zero or below.
func Down(t testing.TB, patience time.Duration, what string, left func() int64) {
	t.Helper()
	if least, done := countDown(patience, left); !done {
		t.Fatalf("waited for %s: no progress in %v, with %d left", what, patience, least)
	}
}

// Until waits for a condition that shows no progress before it holds. Use Down where there is something to count.
func Until(t testing.TB, patience time.Duration, what string, holds func() bool) {
	t.Helper()
	left := func() int64 {
		if holds() {
			return 0
		}
		return 1
	}
	if _, done := countDown(patience, left); !done {
		t.Fatalf("waited %v in vain for %s", patience, what)
	}
}

// countDown returns the least that was left.
func countDown(patience time.Duration, left func() int64) (least int64, done bool) {
	least = math.MaxInt64
	for since, pause := time.Now(), firstPause; ; <-time.After(pause) {
		late := time.Since(since) > patience // before the look, which may itself be slow
		switch now := left(); {
		case now <= 0:
			return now, true
		case now < least:
			least, since, pause = now, time.Now(), firstPause
		case late:
			return least, false
		default:
			pause = min(2*pause, lastPause)
		}
	}
}
