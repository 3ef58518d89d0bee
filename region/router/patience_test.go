package router

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
)

func TestAReadWaitsForAShardThatIsBusyAndNotForOneWithoutALeader(t *testing.T) {
	for name, c := range map[string]struct {
		led          bool
		takes, until time.Duration // each try, and the call
		fails        bool
	}{
		"it is busy":             {true, 3 * time.Second, 6 * time.Second, false},
		"it has no leader":       {false, time.Hour, time.Second, true},
		"it never gets through":  {true, time.Hour, 31 * time.Second, true},
		"it fails by itself too": {true, 0, 0, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			err := patiently(t.Context(), time.Second, func() bool { return c.led }, func(ctx context.Context) error {
				if c.takes == 0 {
					return context.Canceled
				}
				clock.Sleep(ctx, c.takes)
				return ctx.Err()
			})
			if took := time.Since(began); took != c.until || (err != nil) != c.fails {
				t.Errorf("%s: after %v: %v", name, took, err)
			}
		})
	}
}
