package limit

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
)

func TestEachCallerHasItsOwnQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := NewCallers(NewSet())
		q := Quota{PerSecond: 10, Scans: 2}
		expect := func(name string, kind Read, want int) (leave func(), wait time.Duration) {
			t.Helper()
			for n := range want + 1 {
				next, err := c.Admit(name, q, kind)
				if full, ok := errors.AsType[*Exhausted](err); ok && n == want {
					return leave, full.Wait
				} else if ok {
					t.Fatalf("read %d of %s: %v", n, name, err)
				}
				leave = next
			}
			t.Fatalf("%s gets more than %d", name, want)
			return nil, 0
		}
		leave, _ := expect("ana", Scan, 2)
		_, wait := expect("ana", Lookup, 8)
		expect("bo", Lookup, 10)
		clock.Sleep(t.Context(), wait)
		expect("ana", Lookup, 1)
		clock.Sleep(t.Context(), time.Hour) // of the bubble
		leave()
		expect("ana", Scan, 1)
		expect("ana", Watch, 9)
	})
}
