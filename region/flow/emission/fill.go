package emission

import (
	"context"
	"errors"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// A topic that is added to an outlet is filled by a repair. If that has no other cause, it neither reads nor writes the other topics.

// fills reports whether the sink diff is for such a repair.
func (s *sinkDiff) fills() bool { return !s.dry && s.g.Outbox.OnlyFills() }

// fillSink is runSink for a sink diff that fills. A topic that can't be read counts as empty.
func (s *sinkDiff) fillSink(ctx context.Context, place uint32) error {
	if !s.g.Outbox.IsUnfilled(int(place)) {
		return nil
	}
	err := s.runSink(ctx, place)
	if !errors.Is(err, emit.ErrUnreadable) {
		return err
	}
	nothing := repair.NewSorter(s.differences.Dir, s.order(), s.r.e.c.SinkMemory)
	defer nothing.Close()
	return s.compare(ctx, nothing, nil)
}

// fillsInOrder reports whether new windows wait until an added topic has the earlier rows, since its readers rely on their order.
// Only a topic by shard makes a new owner wait.
func fillsInOrder(g *shard.OutletView) bool {
	o := &g.Outbox
	if !o.PendingRepair.Causes.Has(outbox.Added) || !o.PassDue() {
		return false
	}
	for place, sink := range g.Plan.Emit.SinksOf(o.Outlet) {
		if o.IsUnfilled(place) && (sinks.TraitsOf(sink).Ordered || (sinks.Appends(sink) && g.EveryRegion())) {
			return true
		}
	}
	return false
}
