package owner

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
)

// Leave removes a region from the owned log's members, as planned. It fails with election.ErrBusy until that is confirmed;
// call it again then. It succeeds if the region is not a member.
func (s *Shard) Leave(ctx context.Context, region crdt.RegionID) error {
	return s.submit(ctx, &adminRequest{leave: region})
}

func (l *leading) removeMember(ctx context.Context, o *adminRequest) error {
	rec := l.state.Record
	m, there := rec.Config().Member(string(o.leave))
	_, epoch := l.state.Owner()
	switch {
	case l.state.Phase() != election.Owning:
		o.finish(election.Note{}, l.notOwner())
		return nil
	case !there && rec.Control[len(rec.Control)-1].EntryID.Position <= l.state.Confirmed():
		o.finish(election.Note{}, nil)
		return nil
	case !there:
		o.finish(election.Note{}, fmt.Errorf("shard %d: %w: epoch %v", l.id, election.ErrBusy, epoch))
		return nil
	}
	out, _, err := l.stepFor(ctx, election.Remove{Member: m.ID}, l.o.Clock.Now(), nil)
	why := cmp.Or(errors.Join(err, out.Refused), election.ErrBusy)
	o.finish(election.Note{}, fmt.Errorf("shard %d: %w", l.id, why))
	return err
}
