package owner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/timing"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// ErrFlipBack means that a planned flip could not finish. The region is still the owner, or lost the shard in some other
// way.
var ErrFlipBack = errors.New("the flip (planned failover) of the shard did not complete. Check which region owns the shard with `watershed owner show`, and try again")

// holdRowsWithin bounds how long a sink may delay a flip.
const holdRowsWithin = timing.FlipDrain

// Handover describes a completed handover. EntryID is this region's last entry; the new owner begins after it.
type Handover struct {
	election.Note
	Since time.Time // when the region began to take no writes any more
}

// Flip hands the shard to another region. No write is lost, and writes that arrive meanwhile wait. A flip that can't finish
// reverts by itself and returns ErrFlipBack. Flip waits if the owner has just begun, is changing members, or has not yet
// heard from the other region. Once it has, that region gets as long again to catch up.
func (s *Shard) Flip(ctx context.Context, to crdt.RegionID) (given Handover, err error) {
	given, err = s.flipWhile(ctx, to, election.ErrBusy, election.ErrUnreachable)
	if errors.Is(err, election.ErrBehind) {
		given, err = s.flipWhile(ctx, to, election.ErrBusy, election.ErrUnreachable, election.ErrBehind)
	}
	if errors.Is(err, election.ErrUnreachable) {
		err = fmt.Errorf("shard %d: %w. Cause: %w", s.id, ErrFlipBack, election.ErrUnreachable)
	}
	return given, err
}

// flipWhile tries again for some time, as long as the flip fails for one of the reasons that pass.
func (s *Shard) flipWhile(ctx context.Context, to crdt.RegionID, passing ...error) (Handover, error) {
	within, cancel := context.WithTimeout(ctx, s.o.Settings.Flip)
	defer cancel()
	for {
		given, err := s.flip(ctx, to)
		passes := slices.ContainsFunc(passing, func(reason error) bool { return errors.Is(err, reason) })
		if !passes || !clock.Sleep(within, retry) {
			return given, err
		}
	}
}

func (s *Shard) flip(ctx context.Context, to crdt.RegionID) (Handover, error) {
	if err := s.mayFlip(to); err != nil {
		return Handover{}, err
	}
	by := s.current()
	within, cancel := context.WithTimeout(ctx, s.o.Settings.Flip)
	release := s.hold(within)
	cancel()
	if s.current() != by { // another node may have led in between, where nothing was held
		release()
		return Handover{}, s.notLeader()
	}
	o := &adminRequest{to: to, release: release}
	if err := s.submit(ctx, o); err != nil {
		return Handover{}, err
	}
	return Handover{o.note, o.since}, nil
}

// mayFlip refuses at once what can't be done.
func (s *Shard) mayFlip(to crdt.RegionID) error {
	st := s.o.Replica.State()
	if !st.Owns() {
		return s.notOwner()
	}
	if m, ok := st.Ownership().Record.Config().Member(string(to)); !ok || m.Role != election.Data {
		return fmt.Errorf("shard %d: region %.64q: %w", s.id, to, election.ErrNoMember)
	}
	if string(to) == string(s.o.Replica.Config().Self) {
		return fmt.Errorf("shard %d: %w", s.id, election.ErrIsOwner)
	}
	return nil
}

// hold pauses this region's duties as owner, other than the owned log, until release is called. The region sends no rows.
// Every flip begins with it.
func (s *Shard) hold(ctx context.Context) (release func()) {
	release = s.holdRows(ctx)
	if s.id != 0 {
		return release
	}
	// Any offer makes the catalog syncer write the entries that have bypassed the log. Failing that, they are offered to the new owner.
	if _, err := s.o.Replica.Propose(ctx, &catalog.Offer{}); err != nil {
		s.logger.Debug("the log may lack entries of the catalog at a handover", "error", err)
	}
	return release
}

// holdRows stops sending rows. A sink that can't be reached does not prevent the flip.
func (s *Shard) holdRows(ctx context.Context) (release func()) {
	if s.o.Rows == nil {
		return func() {}
	}
	ctx, cancel := context.WithTimeout(ctx, holdRowsWithin)
	defer cancel()
	release, err := s.o.Rows.Hold(ctx)
	if err != nil {
		s.logger.Warn("a shard is handed over, but its sinks did not confirm that no rows are on their way", "error", err)
	}
	return release
}
