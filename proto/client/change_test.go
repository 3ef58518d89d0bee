package client

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/clock"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func unconfirmed() error {
	s, _ := status.New(codes.Unavailable, "not confirmed").WithDetails(&watershedv1.ErrorDetail{Reason: "unconfirmed"})
	return s.Err()
}

func TestAChangeThatMayHaveTakenEffectHasAnUnknownOutcome(t *testing.T) {
	refuse := func(context.Context) error { return status.Error(codes.Unavailable, "no majority") }
	for name, c := range map[string]struct {
		first   func(context.Context) error
		unknown bool
	}{
		"refused":     {refuse, false},
		"unconfirmed": {func(context.Context) error { return unconfirmed() }, true},
		"unanswered":  {func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := world{}
			n := w.start(t, a)
			n.remove = func(ctx context.Context) error {
				n.change(func(x *answers) { x.remove = refuse })
				return c.first(ctx)
			}
			_, err := w.client(t, []string{a, b}).DeleteJob(t.Context(), "sales")
			if err == nil || errors.Is(err, ErrOutcomeUnknown) != c.unknown {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}

func TestSlowRefusalsUntilTheDeadlineLeaveNoDoubt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := world{}
		w.start(t, a).remove = func(ctx context.Context) error {
			clock.Sleep(ctx, 900*time.Millisecond) // a slow node
			return status.Error(codes.Unavailable, "no majority")
		}
		c := w.client(t, []string{a})
		for limit := 4 * time.Second; limit < 8*time.Second; limit += 300 * time.Millisecond {
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			if _, err := c.DeleteJob(ctx, "sales"); err == nil || errors.Is(err, ErrOutcomeUnknown) {
				t.Errorf("within %v: %v", limit, err)
			}
			cancel()
		}
	})
}

func TestADeletionWhoseResponseWasLostStillSucceeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := world{}
		n := w.start(t, a)
		n.remove = func(context.Context) error {
			n.change(func(x *answers) { x.remove = nil })
			return unconfirmed()
		}
		if out, err := w.client(t, []string{a}).DeleteJob(t.Context(), "sales"); err != nil || !out.GetExisted() {
			t.Errorf("%v, %v", out, err)
		}
	})
}

func TestAChangeLeavesAFrozenNodeAndWaitsForASlowOne(t *testing.T) {
	for frozen, want := range map[bool]time.Duration{true: leastTry + checkWithin, false: 8 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			w := world{}
			w.start(t, b)
			w.start(t, a).change(func(x *answers) {
				x.frozen = frozen
				x.remove = func(ctx context.Context) error {
					clock.Sleep(ctx, 8*time.Second)
					return ctx.Err()
				}
			})
			began := time.Now()
			out, err := w.client(t, []string{a, b}).DeleteJob(t.Context(), "sales")
			if took := time.Since(began); err != nil || took != want || out.GetExisted() != frozen { // the frozen node may have deleted it
				t.Errorf("frozen is %t: %v, %v after %v; want an answer after %v", frozen, out, err, took, want)
			}
		})
	}
}

func TestAChangeLeavesANodeThatIsNotReadyOnlyForOneThatIs(t *testing.T) {
	for both, want := range map[bool]time.Duration{false: leastTry, true: 8 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			w := world{}
			w.start(t, b).change(func(x *answers) { x.unready = both })
			w.start(t, a).change(func(x *answers) {
				x.unready = true
				x.remove = func(ctx context.Context) error {
					clock.Sleep(ctx, 8*time.Second)
					return ctx.Err()
				}
			})
			began := time.Now()
			_, err := w.client(t, []string{a, b}).DeleteJob(t.Context(), "sales")
			if took := time.Since(began); err != nil || took != want {
				t.Errorf("neither is ready is %t: %v after %v; want an answer after %v", both, err, took, want)
			}
		})
	}
}
