package emission

import (
	"context"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/region/shard"
)

// Batch describes a batch that its sinks have received.
type Batch struct {
	Generation *shard.OutletView
	Index      uint64 // up to which its rows reflect the shard's log
	End        int64  // the window end up to which it sends
	Rows       int    // may be 0
	Sinks      []sinks.Sink
	Began      time.Time
}

// reportBatch reports the open batch to Config.Sent, if it was delivered.
func (r *runner) reportBatch(w *writer, began time.Time) {
	o := w.g.Outbox
	if r.e.c.Sent != nil && r.outlet.IsOpen() && r.cursor.N == o.Last && r.cursor.Index == w.index {
		r.e.c.Sent(Batch{Generation: w.g, Index: w.index, End: max(o.Open.To, o.Full), Rows: w.sent, Sinks: r.spec.Sinks, Began: began})
	}
}

// withBurst makes a command wait a millisecond for those of the node's other shards, which close the same window. They then share
// an fsync and their messages.
func withBurst(ctx context.Context) context.Context {
	burst := clock.NewBurst(2) // how many there are is not known, so it never completes
	burst.Urgent = true
	return clock.WithBurst(ctx, burst)
}
