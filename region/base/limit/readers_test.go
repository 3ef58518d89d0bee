package limit

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestScansQueueForMemoryButNotBehindASlowClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewReaders(1, 4*scanBytes)
		admit := func() (Place, error) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			return r.Admit(ctx, 32)
		}
		var last Place
		for range 4 {
			var err error
			if last, err = admit(); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := admit(); err == nil {
			t.Fatal("a fifth scan got one of four places")
		}
		err := last.Send(func() error {
			_, err := admit()
			return err
		})
		if err != nil {
			t.Errorf("a scan waits for another's client: %v", err)
		}
		last.Release()
		if _, err := admit(); err == nil {
			t.Error("a place was freed twice")
		}
	})
}
