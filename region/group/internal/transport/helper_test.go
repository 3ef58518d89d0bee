package transport

import (
	"testing"
	"time"
)

const (
	patience  = 2 * time.Minute
	testShard = 7
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func awaitCondition(t testing.TB, what string, condition func() bool) {
	t.Helper()
	deadline := time.NewTimer(patience)
	defer deadline.Stop()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for !condition() {
		select {
		case <-deadline.C:
			t.Fatalf("waited %v in vain for %s", patience, what)
		case <-tick.C:
		}
	}
}
