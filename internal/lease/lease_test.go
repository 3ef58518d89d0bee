package lease

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
)

// acquireAll returns the leases that a target gets without a wait.
func acquireAll(p *Pool, target string) (leases []*Lease) {
	over, cancel := context.WithCancel(context.Background())
	cancel()
	for {
		l, err := p.Acquire(over, target)
		if err != nil {
			return leases
		}
		leases = append(leases, l)
	}
}

func TestATargetGetsHalfOfWhatIsLeftAndOneAfterAFailure(t *testing.T) {
	p := NewPool(8, 8)
	a, b := acquireAll(p, "a"), acquireAll(p, "b")
	if len(a) != 4 || len(b) != 2 {
		t.Fatalf("of 8 connections the first target gets %d, and the second %d", len(a), len(b))
	}
	for _, l := range a {
		l.Release(true)
	}
	if a = acquireAll(p, "a"); len(a) != 1 {
		t.Fatalf("a target gets %d connections after a failure", len(a))
	}
	a[0].Release(false)
	if a = acquireAll(p, "a"); len(a) != 3 {
		t.Errorf("a target gets %d of 6 connections after a success", len(a))
	}
	if a = acquireAll(NewPool(8, 2), "a"); len(a) != 2 {
		t.Errorf("a target gets %d connections, and may have 2", len(a))
	}
}

func TestTargetsThatWaitTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPool(1, 1)
		first := acquireAll(p, "a")[0]
		var served []string
		for _, writer := range strings.Fields("a1 a2 a3 b1 b2 c1") {
			go func() {
				l, _ := p.Acquire(t.Context(), writer[:1])
				served = append(served, writer)
				l.Release(false)
			}()
			synctest.Wait()
		}
		first.Release(false)
		synctest.Wait()
		if got := strings.Join(served, " "); got != "a1 b1 c1 a2 b2 a3" || len(p.targets)+len(p.turns) > 0 {
			t.Errorf("served %s, and still knows %v", got, p.targets)
		}
	})
}
