package poll

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAWaitFailsOnlyWhenProgressStops(t *testing.T) {
	const patience = 3 * time.Second
	for name, c := range map[string]struct {
		left  func(seconds int64) int64
		least int64
		took  time.Duration
	}{
		"slow":    {func(s int64) int64 { return 5 - s/2 }, 0, 10 * time.Second},
		"stuck":   {func(s int64) int64 { return max(5-s, 3) }, 3, 2*time.Second + patience},
		"swings":  {func(s int64) int64 { return 5 - s%2 }, 4, time.Second + patience},
		"growing": {func(s int64) int64 { return 5 + s }, 5, patience},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			least, done := countDown(patience, func() int64 { return c.left(int64(time.Since(began) / time.Second)) })
			if took := time.Since(began).Truncate(time.Second); least != c.least || done != (least == 0) || took != c.took {
				t.Errorf("%s: %d left after %v, done %t; want %d after %v", name, least, took, done, c.least, c.took)
			}
		})
	}
}
