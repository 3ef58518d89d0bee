package pace

import (
	"testing"
	"time"
)

func TestABucketKeepsItsBurstAndGoesIntoDebt(t *testing.T) {
	const burst = 2 * time.Second
	var paid, reserved Bucket
	for i, x := range []struct{ at, cost, pay, reserve time.Duration }{ // in seconds
		{0, 1, 0, 0},
		{0, 4, 3, 0}, // more than the burst
		{1, 1, 3, 2},
		{5, 2, 1, 0},   // one second was not used
		{100, 5, 3, 0}, // a long rest earns only the burst
		{100, 0, 3, 3},
	} {
		now, cost := time.Unix(int64(x.at), 0), x.cost*time.Second
		if got := paid.Pay(now, cost, burst); got != x.pay*time.Second || paid.Debt(now) != got {
			t.Errorf("step %d: Pay waits %v with a debt of %v, want %ds", i, got, paid.Debt(now), x.pay)
		}
		if got := reserved.Reserve(now, cost, burst); got != x.reserve*time.Second {
			t.Errorf("step %d: Reserve waits %v, want %ds", i, got, x.reserve)
		}
	}
}

func TestCapDebtOnlyLowersADebt(t *testing.T) {
	var b Bucket
	now := time.Unix(0, 0)
	b.Pay(now, time.Hour, 0)
	for _, limit := range []time.Duration{time.Minute, time.Hour} {
		if b.CapDebt(now, limit); b.Debt(now) != time.Minute {
			t.Errorf("the debt is %v after a cap of %v, want a minute", b.Debt(now), limit)
		}
	}
}
