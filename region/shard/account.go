package shard

import (
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/ownership"
	"github.com/watershed-db/watershed/region/outbox"
	"github.com/watershed-db/watershed/region/registry"
)

// Account is what a former owner tells the next one about the rows of a generation that it has sent: all rows of windows that end
// at or below the cursors, as they stand at its points, except those that Dirty names. So the next owner sends what has changed
// since, and nothing twice.
type Account struct {
	Full, Partial int64 // as in its Outbox
	Shown         int64 // of all its outlets, see mostShown
	Points        crdt.Frontier
	Dirty         []outbox.DirtyRow // their Index is not used
}

// Check fails if the account contradicts itself or is too big for an Inherit.
func (a *Account) Check() error {
	if a.Full == crdt.MaxTime || a.Partial < a.Full || len(a.Points) > registry.MaxSources || len(a.Dirty) > outbox.MaxDirty {
		return fmt.Errorf("%w: cursors %d and %d, %d sources, %d changes", ErrInvalid, a.Full, a.Partial, len(a.Points), len(a.Dirty))
	}
	for _, m := range a.Dirty {
		if len(m.Key) > outbox.MaxDirtyKey {
			return fmt.Errorf("%w: a key of %d bytes", ErrInvalid, len(m.Key))
		}
	}
	return nil
}

var (
	// ErrAccountLater says that a region can't tell yet what it has sent.
	ErrAccountLater = errors.New("what was sent can't be told yet")
	// ErrNoAccount says that a region will never be able to tell what it has sent.
	ErrNoAccount = errors.New("what was sent is not known")
)

// Account returns what this region has sent by an outlet before the owner of an epoch took over from it, as it stands at or above some points;
// without its Dirty where there are none. What it says once stays true, of any replica and however old.
func (s *Snapshot) Account(id crdt.GenerationID, outlet string, epoch uint64, at crdt.Frontier) (*Account, error) {
	g, next := s.Generation(id).For(outlet), ownership.Epoch(epoch)
	switch {
	case s.Epoch() < next:
		return nil, fmt.Errorf("%w: the region has not heard of epoch %v", ErrAccountLater, next)
	case g == nil || g.Outbox.Until != next:
		return nil, fmt.Errorf("%w: epoch %v is not the one that took over here", ErrNoAccount, next)
	case g.Outbox.Open != nil:
		return nil, fmt.Errorf("%w: batch %d is under way", ErrAccountLater, g.Outbox.Last)
	case !g.Reached(at):
		return nil, fmt.Errorf("%w: the region is behind", ErrAccountLater)
	}
	a := &Account{Full: g.Outbox.Full, Partial: g.Outbox.Partial, Shown: s.Generation(id).mostShown(), Points: g.Points()}
	var err error
	if len(at) > 0 {
		a.Dirty, err = s.DirtyRows(g, outbox.MaxDirty)
	}
	return a, err
}

// mostShown returns the most that Shown can come to in a region that plans no more batches. Regions tell each other one Shown for all
// outlets. If an account named less, the next owner would take the difference for news, and retract hidden rows a second time.
func (g *Generation) mostShown() int64 {
	most := g.Shown()
	for _, box := range g.Outboxes() {
		if box.Open != nil {
			most = max(most, box.Open.To)
		}
	}
	return most
}

// Reached says whether the shard stands at or above points, of all their sources.
func (g *Generation) Reached(at crdt.Frontier) bool {
	for s, p := range at {
		if st, ok := g.SourceState(s); !ok || st.Point.Offset < p.Offset {
			return false
		}
	}
	return true
}
