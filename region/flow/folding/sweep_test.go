package folding

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/shard"
)

// The job ends long after the last sweep, and the catalog says so later still.
func TestSweepsGoOnAfterAnIdleTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.lead(&sink{})
		r.bring("a", some(0, 30, 11, 0)...)
		r.pass(40_000)
		rowsAfterAMinute := func() uint64 {
			clock.Sleep(t.Context(), time.Minute)
			snap, err := r.Snapshot()
			r.check(err)
			defer snap.Close()
			log, err := snap.Owned()
			r.check(err)
			head, err := log.HeadAt(log.Held())
			r.check(err)
			return uint64(head.Rows)
		}
		rowsAfterAMinute()
		r.must(&shard.DropGeneration{ID: r.id})
		if rowsAfterAMinute() == 0 {
			t.Fatal("the fold has no rows, although the catalog has not ended it")
		}
		r.gone.Store(true)
		if n := rowsAfterAMinute(); n > 0 {
			t.Errorf("%d rows are left", n)
		}
	})
}
