package keyspace

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/internal/clock"
)

func TestACommandIsWrittenWithinMaxAgeAfterAnyIdleTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := testOptions(t, vfs.NewMem())
		o.TableBytes, o.MaxAge = 1<<20, 5*time.Second
		s := must[*Store](t)(Open(o))
		defer func() { check(t, s.Close()) }()
		for i, idle := range []time.Duration{0, 0, 1234 * time.Millisecond, time.Hour} {
			clock.Sleep(t.Context(), idle)
			index := uint64(i + 1)
			check(t, s.Apply(both(index)))
			clock.Sleep(t.Context(), o.MaxAge)
			synctest.Wait()
			if m := must[Metrics](t)(s.Metrics()); m.Batches != index {
				t.Fatalf("%d batches after %d commands", m.Batches, index)
			}
			if s.aged.Stop() {
				t.Fatal("the writer's timer runs although everything is written")
			}
		}
	})
}
