package emission

import (
	"context"
	"errors"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

var errNotOpen = errors.New("the sink is not open")

// verifier is a sink that can check at once whether it has lost rows since it was opened. Any goroutine may ask it.
type verifier interface {
	Verify(context.Context) error
}

// progress is what a barrier between regions needs to know of a runner, beyond the replicated outbox.
type progress struct {
	sink     verifier       // nil while the outlet is closed
	released outbox.Release // one that would send no row; zero while rows are due
}

func (r *runner) publishProgress(s *situation) {
	var now progress
	if s.open && !s.lostRows {
		now.sink, _ = r.outlet.Sink().(verifier)
	}
	if s.g.Delivery.Holds && s.g.Outbox.Open == nil && s.g.Fed() && s.isCalm() {
		now.released = s.g.NextRelease()
	}
	if was := r.progress.Load(); was == nil || *was != now {
		r.progress.Store(new(now))
	}
}

// Progress fails unless an outlet's outbox, read after the call, accounts for its sink. That takes an open outlet, since opening one
// is what reveals a restore or a loss. With verify, the sink is also checked for a loss that has not been noticed yet.
// The Release is zero, or one that would send no row.
func (e *Emission) Progress(ctx context.Context, id crdt.GenerationID, outlet string, verify bool) (outbox.Release, error) {
	var p progress
	if r, runs := e.runners.Runner(outletID{id, outlet}); runs && r.progress.Load() != nil {
		p = *r.progress.Load()
	}
	switch g := e.c.Replica.State().Generation(id).For(outlet); {
	case p.sink == nil && (g == nil || g.Outbox.Planned() > crdt.MinTime):
		return outbox.Release{}, errNotOpen
	case p.sink != nil && verify:
		return p.released, p.sink.Verify(ctx)
	}
	return p.released, nil
}
