package emission

import (
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/income"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/region/base/backlog"
	"github.com/watershed-db/watershed/region/shard"
)

// chargeTransaction counts a commit to Kafka against the node's quota. The wait comes between two batches. Within one, it would
// hold a snapshot and a transaction open, and look like a broker that hangs.
func (r *runner) chargeTransaction() {
	if !slices.ContainsFunc(r.spec.Sinks, func(s sinks.Sink) bool { return sinks.TraitsOf(s).Topic != "" }) {
		return
	}
	wait := r.e.c.Transactions.Charge(r.committed, income.Job(r.id))
	r.throttledUntil = r.committed.Add(wait)
	r.throttle.Store(int64(wait))
	r.e.c.Metrics.transactions.WithLabelValues(r.job).Inc()
}

// holdInput lets a batch go before the job's further records, unless those are a backfill.
func (r *runner) holdInput(g *shard.OutletView) {
	r.hold.Begin(backlog.Position{At: r.e.now(), Watermark: g.Stage(0).Watermark, Records: g.Records()})
}

// lastThrottle returns the wait that the last commit has incurred. Any goroutine may call it.
func (r *runner) lastThrottle() time.Duration { return time.Duration(r.throttle.Load()) }

// throttleLeft returns how much longer the quota holds back the next batch. All sinks of a job wait for the last ones before a rescale.
func (s *situation) throttleLeft() time.Duration {
	if s.crowded() || draining(s.g) {
		return 0
	}
	return s.throttledUntil.Sub(s.now)
}
