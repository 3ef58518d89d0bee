package service

import (
	"testing"
	"testing/synctest"
)

func TestCallersShareOnlyAWaitThatBeganAfterThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, passed, waits := newSharedWait(), make(chan error), 0
		for range 5 {
			go func() {
				_ = w.do(t.Context(), func() error {
					waits++
					return <-passed
				})
			}()
			synctest.Wait()
		}
		close(passed)
		synctest.Wait()
		if waits != 2 {
			t.Errorf("%d waits, want one for the first caller and one for the others", waits)
		}
	})
}
