package clock

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestBackoffDoublesUpToItsBound(t *testing.T) {
	b := Backoff{First: 2, Last: 7}
	got := []time.Duration{b.Next(), b.Next(), b.Next(), b.Next()}
	b.Reset()
	if got = append(got, b.Next()); !slices.Equal(got, []time.Duration{2, 4, 7, 7, 2}) {
		t.Errorf("pauses: %v", got)
	}
}

func TestLogLimiterLetsEachLineThroughOnceInAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := LogLimiter{Lines: 2}
		got := []bool{s.Due("a"), s.Due("a"), s.Due("b"), s.Due("c")}
		Sleep(t.Context(), time.Minute)
		if got = append(got, s.Due("c"), s.Due("a")); !slices.Equal(got, []bool{true, false, true, false, true, true}) {
			t.Errorf("due: %v", got)
		}
	})
}

func TestRoundsBeginAtOnceAndTicksDoNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		within := func() context.Context {
			ctx, cancel := context.WithTimeout(t.Context(), 2500*time.Millisecond)
			t.Cleanup(cancel)
			return ctx
		}
		if got := slices.Collect(Rounds(within(), time.Second)); !slices.Equal(got, []int{0, 1, 2}) {
			t.Errorf("rounds: %v", got)
		}
		if got := slices.Collect(Ticks(within(), time.Second)); len(got) != 2 {
			t.Errorf("ticks: %v", got)
		}
	})
}
