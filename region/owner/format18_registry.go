package owner

import (
	"context"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/region/group"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// Before format.Catalog the registry is not in the owned log, so its owner needs the guards of this file.

// registryPause is the pause between checks of a region's progress in the registry.
const registryPause = 10 * time.Millisecond

// MayEnter returns nil when this node may propose an entry of the registry. After a start the disks may be an old copy: then
// another region may own the registry, or hold entries whose numbers this one would use again. So the owner waits for the
// other regions once. Of two voters it goes on without a silent one, as in any network cut, since that can't take over by itself.
func (s *Shard) MayEnter(ctx context.Context) error {
	if s.enters.Load() {
		return nil
	}
	within, cancel := context.WithTimeout(ctx, s.o.Settings.ClaimAfter+s.o.Settings.Lease)
	defer cancel()
	for {
		st := s.o.Replica.State()
		if !st.Owns() || !s.o.Replica.Status().Leads() {
			return nil // the proposal fails, and says where to go
		}
		confirmed, overtaken := s.outcomeOfCheck()
		if confirmed {
			break
		}
		if clock.Sleep(within, registryPause) {
			continue
		}
		if c := st.Ownership().Record.Config(); ctx.Err() != nil || overtaken || len(c.Members) > c.Majority() {
			if err := s.outdated.Load(); err != nil {
				return *err
			}
			return s.errUnconfirmed()
		}
		if err := s.checkSinks(ctx); err != nil {
			return err
		}
		s.goOnUnconfirmed()
		break
	}
	for _, region := range s.o.Replica.State().Members(s.o.Replica.Config()) {
		if err := s.recoverRegistry(ctx, region); err != nil {
			return err
		}
	}
	s.enters.Store(true)
	return nil
}

// checkSinks keeps an owner from going on alone if it is known to be outdated. Its entries would displace those that it has forgotten,
// and to take back a rescale deletes the job's state in the other region.
func (s *Shard) checkSinks(ctx context.Context) error {
	if s.o.CheckSinks == nil {
		return nil
	}
	err := s.o.CheckSinks(ctx)
	if err != nil {
		err = fmt.Errorf("shard %d: %w: %w", s.id, group.ErrUnavailable, err)
		s.outdated.Store(new(err))
	}
	return err
}

// goOnUnconfirmed draws a provisional epoch, once. It is random because an earlier start, now forgotten, may have drawn one too.
func (s *Shard) goOnUnconfirmed() {
	if s.o.Replica.State().Format < format.Provisional {
		s.logger.Warn("jobs and tables are changed although the other region has not answered since the start: " +
			"if these disks are an old copy, the regions' lists will differ (docs/operations/restore.md)")
		return
	}
	s.provisional.CompareAndSwap(0, registry.Provisional(s.EntryEpoch(), epochsToSkip()))
}

// EntryEpoch returns the epoch of a registry entry that is proposed now, or 0 if this region does not own the registry.
func (s *Shard) EntryEpoch() uint64 {
	st := s.o.Replica.State()
	if !st.Owns() {
		return 0
	}
	return max(st.Registry().EpochFor(uint64(st.Epoch())), s.provisional.Load())
}

// outcomeOfCheck tells what the voters have answered since the start. An owner that they have overtaken owns the shard by its record
// until its successor reaches it, so the shard would still accept its entries.
func (s *Shard) outcomeOfCheck() (confirmed, overtaken bool) {
	l := s.current()
	if l == nil {
		return false, false
	}
	state := l.shown.Load()
	overtaken = state.Phase() != election.Owning
	return !overtaken && !state.Checking(), overtaken
}

// recoverRegistry waits until this region has the later entries of another one's registry, if that one answers.
func (s *Shard) recoverRegistry(ctx context.Context, region crdt.RegionID) error {
	if region == s.o.Replica.Config().Self {
		return nil
	}
	ask, cancel := context.WithTimeout(ctx, s.o.Settings.Lease)
	epoch, position, err := s.o.Regions.Registry(ask, region)
	cancel()
	for err == nil {
		st := s.o.Replica.State()
		if last, held := st.Registry().Last(); !st.Owns() || epoch < last || position <= held {
			break
		}
		if !clock.Sleep(ctx, registryPause) {
			return fmt.Errorf("shard %d: %w: this region is still copying missing job and table definitions from region %s; try again", s.id, group.ErrUnavailable, region)
		}
	}
	return ctx.Err()
}

// errUnconfirmed is the error of a call that has to wait until the voters have confirmed the owner.
func (s *Shard) errUnconfirmed() error {
	return fmt.Errorf("shard %d: %w: %w", s.id, group.ErrUnavailable, election.ErrChecking)
}

// awaitRegistry waits until a region has an exact copy of the registry. Its entries are not in the owned log, and a new
// owner that lacked some would reuse their numbers.
func (s *Shard) awaitRegistry(ctx context.Context, region crdt.RegionID) error {
	for {
		registry := s.o.Replica.State().Registry()
		epoch, position, err := s.o.Regions.Registry(ctx, region)
		if err == nil && position >= registry.Position() && registry.Holds(epoch, position) {
			return nil
		}
		if err == nil {
			err = fmt.Errorf("the failover's target region can't take over the shard yet: it has replicated the job and table catalog only up to position %d of %d; try again", position, registry.Position())
		}
		if !clock.Sleep(ctx, registryPause) {
			return fmt.Errorf("region %s: %w", region, err)
		}
	}
}

// holdWithRegistry is Hold for a registry that is copied beside the owned log. It adds no entries until the release, and the future
// owner has them all.
func (s *Shard) holdWithRegistry(ctx context.Context, to crdt.RegionID) (release func(), err error) {
	if err := s.awaitRegistry(ctx, to); err != nil { // first catch up, so that new entries are blocked only briefly
		return nil, err
	}
	rows := s.holdRows(ctx)
	entries, err := s.o.Replica.HoldRegistry(ctx)
	if err != nil {
		rows()
		return nil, err
	}
	release = func() { entries(); rows() }
	if err := s.awaitRegistry(ctx, to); err != nil {
		release()
		return nil, err
	}
	return release, nil
}
