package standby

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/internal/clock"
)

func TestTrialsFollowATargetThatBreaksAndIsMended(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hangs atomic.Bool
		sink := func(ctx context.Context) error {
			if hangs.Load() {
				<-ctx.Done()
			}
			return ctx.Err()
		}
		metrics := prometheus.NewRegistry()
		trials := New(func() []Check {
			return []Check{
				{Kind: Sink, Action: "write", OfOwner: true, Try: sink},
				{Kind: Mirror, Try: func(context.Context) error { return Absent("has none") }},
			}
		}, metrics)
		defer clock.Beside(t.Context(), trials.Run)()
		expect := func(after time.Duration, text string, counted float64) {
			t.Helper()
			clock.Sleep(t.Context(), after) // the bubble's time
			synctest.Wait()
			families, _ := metrics.Gather()
			sum := 0.0
			for _, m := range families[0].GetMetric() {
				sum += m.GetGauge().GetValue()
			}
			if o := trials.Last().GetObstacles()[0]; o.GetText() != text || sum != counted || o.GetBlocksFlip() != (counted > 0) {
				t.Errorf("%v, and %v are counted; want %q", o, sum, text)
			}
		}
		expect(0, "has none", 0)
		hangs.Store(true)
		expect(every+again+checkWithin, "can't write: the readiness check got no response within 5s; the check is repeated automatically", 1)
		hangs.Store(false)
		expect(again+checkWithin, "has none", 0)
	})
}

func TestACheckWithoutTimeIsNeitherPassedNorFailed(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if o := (Check{OfOwner: true, Try: context.Context.Err}).run(ctx); o.GetLevel() != "unknown" || o.GetBlocksFlip() {
		t.Error(o)
	}
}
