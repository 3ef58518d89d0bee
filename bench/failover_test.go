package main

import (
	"fmt"
	"testing"
	"time"
)

func TestRepeatsAreCountedForEachConsumer(t *testing.T) {
	row := func(requests, revision int, complete bool) string {
		return fmt.Sprintf(`{"window_end":"2026-01-01T00:00:00.2Z","key":{"cell":"a"},"requests":%d,"revision":%d,"complete":%t}`,
			requests, revision, complete)
	}
	for from, want := range map[string][4]int{"owner": {1, 1, 1, 2}, "every-region": {2, 1, 1, 1}} {
		o := newSurgeOutput("surge", from)
		for _, text := range []string{row(1, 1, false), row(2, 2, false), row(2, 2, true), row(2, 1002, true)} {
			o.take(0, text, time.Now())
		}
		o.take(1, row(2, 2, true), time.Now())
		if got := [4]int{len(o.complete), o.completed, o.corrected, o.repeats}; got != want {
			t.Errorf("%s: rows, completed, corrected and repeats are %v, want %v", from, got, want)
		}
	}
}
