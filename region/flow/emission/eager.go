package emission

import (
	"context"
	"fmt"

	"github.com/watershed-db/watershed/internal/beat"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// eager reports whether the open batch, which the sink has, may stay open until more rows change. The command that closes it then
// opens the next one, so the runner decides nothing in between.
func (s *situation) eager() bool {
	g, o := s.g, &s.g.Outbox
	switch {
	case !hasMarks(g) || !o.SendsOnlyChanges():
		return false
	// Without a transaction, a new leader would send the open batch again.
	case sinks.Exposes(o.Outlet):
		return false
	// Something other than the node's pacer decides when the next batch is due.
	case !s.followsBeat() || g.Delivery.Holds || g.Delivery.Every > 0 || s.minInterval > 0 || s.throttleLeft() > 0 || s.hurries():
		return false
	// The next batch could not be sent yet, and a sibling generation may wait for its end.
	case s.awaitsSibling:
		return false
	// Other work waits for a moment without an open batch.
	case s.mustFence || s.othersSentMore || s.pass != noPass || s.repairStep().verb != wait || s.stale(s.st, s.epoch, g):
		return false
	}
	return s.beat.Steady() && s.rest.Left(s.now, g.Stage(0).Watermark) == 0
}

// closeEagerly is recordDone for an outlet that is eager. Its batch has covered all marks.
func (r *runner) closeEagerly(ctx context.Context, g *shard.OutletView) error {
	done := &outbox.Done{Generation: r.id, N: r.cursor.N, Index: r.cursor.Index, All: true, Written: r.stored.N == r.cursor.N, Eager: true}
	if err := accepted(r.e.c.Replica.ProposeDeferred(withBurst(ctx), r.command(done), g, beat.SteadyWithin)); err != nil {
		return fmt.Errorf("close plan %d: %w", done.N, err)
	}
	r.planned = r.e.now()
	return nil
}
