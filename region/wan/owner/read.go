package owner

import (
	"fmt"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/region/raft/group"
)

// Reading is a read of the shard's owned tables in progress, at their owner.
type Reading struct {
	shard *Shard
	by    *leading
	epoch election.Epoch
	// Confirmed is the position up to which tables of `quorum` durability are shown.
	Confirmed election.Position
}

// Read begins a read. The node must already have proved that it leads the shard (Linearizable), and must take its snapshot
// afterwards. The result may be returned only if End succeeds. Read fails with *NotOwnerError, ErrNoLease or ErrClock, or
// if this node does not lead the shard.
//
// One check at the end is not enough: a region that becomes the owner between snapshot and check would answer with what it
// held as a follower, and a leader that is new would show what its predecessor had confirmed as far as it knew then.
func (s *Shard) Read() (Reading, error) {
	l := s.current()
	if l == nil {
		return Reading{}, s.notLeader()
	}
	state := l.latest()
	if err := s.mayServe(state); err != nil {
		return Reading{}, err
	}
	_, epoch := state.Owner()
	return Reading{s, l, epoch, state.Confirmed()}, nil
}

// Confirmed returns the position up to which no later owner can cut the log off. It fails as Read does.
func (s *Shard) Confirmed() (election.Position, error) {
	r, err := s.Read()
	return r.Confirmed, err
}

// End checks that the data read since Read may be returned: this node must have served the shard under one epoch
// throughout.
func (r Reading) End() error {
	if r.shard.current() != r.by {
		return r.shard.notLeader()
	}
	state := r.by.latest()
	if err := r.shard.mayServe(state); err != nil {
		return err
	}
	if _, epoch := state.Owner(); epoch != r.epoch {
		return fmt.Errorf("shard %d: %w: its owner region changed during the read; try again", r.shard.id, group.ErrUnavailable)
	}
	return nil
}

// mayServe returns an error if a state may not answer right now.
func (s *Shard) mayServe(state *election.State) error {
	switch {
	case s.serves(state):
		return nil
	case state.Phase() != election.Owning || s.o.Replica.State().Removed():
		return s.notOwner()
	case !s.o.Clock.Trusted():
		return fmt.Errorf("shard %d: %w: %w", s.id, group.ErrUnavailable, ErrClock)
	}
	return fmt.Errorf("shard %d: %w: %w", s.id, group.ErrUnavailable, ErrNoLease)
}
