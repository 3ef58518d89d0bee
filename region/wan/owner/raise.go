package owner

import (
	"context"
	"fmt"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/region/raft/group"
)

// Raise makes this region own the shard with an epoch above one that was found in a sink.
//
// An epoch of its own takes a majority of the voters: Raise fails with election.ErrChecking until they have answered. Another
// member's is for the only region of a deployment that holds data, when it was restored from before that epoch and nobody is
// left who owned it. That fails with election.ErrNotAlone if another region may be alive, even one that was left out by force
// and not removed.
func (s *Shard) Raise(ctx context.Context, above election.Epoch) error {
	st := s.o.Replica.State()
	if above.Owner() != st.Ownership().Record.Self && len(st.Members(s.o.Replica.Config())) > 1 {
		return fmt.Errorf("shard %d: %w", s.id, election.ErrNotAlone)
	}
	return s.submit(ctx, &adminRequest{above: above})
}

// renew moves the owner above an epoch of its own.
func (l *leading) renew(ctx context.Context, o *adminRequest) error {
	out, _, err := l.stepFor(ctx, election.Renew{Above: o.above, Leap: epochsToSkip()}, l.o.Clock.Now(), nil)
	switch {
	case err != nil:
		o.finish(election.Note{}, err)
	case out.Refused != nil:
		o.finish(election.Note{}, l.requestRefused(out.Refused))
	case l.state.Record.Promised <= o.above:
		o.finish(election.Note{}, l.errUnconfirmed())
	default:
		o.finish(election.Note{}, nil)
	}
	return err
}

func (l *leading) raise(ctx context.Context, o *adminRequest) error {
	out, _, err := l.stepFor(ctx, election.Raise{Above: o.above}, l.o.Clock.Now(), nil)
	switch {
	case err == nil && out.Refused != nil:
		o.finish(election.Note{}, fmt.Errorf("shard %d: %w", l.id, out.Refused))
		return nil
	case err == nil:
		l.logger.Warn("a sink holds rows of an epoch that nobody owns any more: this region goes on above it", "epoch", o.above)
	}
	o.finish(election.Note{}, err)
	return err
}

// errUnconfirmed is the error of a call that has to wait until the voters have confirmed the owner.
func (s *Shard) errUnconfirmed() error {
	return fmt.Errorf("shard %d: %w: %w", s.id, group.ErrUnavailable, election.ErrChecking)
}
