package shard

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
)

// Ownership returns what the shard's region has promised and holds of the owned log.
func (s *State) Ownership() ownedlog.State { return s.own }

// Owned reads what the entries of the owned log did; see ownedlog.Read.
func (s *Snapshot) Owned() (*ownedtable.Reader, error) { return ownedlog.Read(s.view) }

// Owns reports whether this region owns the shard by what it has promised and holds. Serving tables also needs a lease.
// Emission and the catalog of jobs need none: sinks keep the row of the highest epoch, and no two generations share state.
func (s *State) Owns() bool { return !s.restored && !s.removed && s.own.Record.Owns() }

// Epoch returns the highest epoch that the region has promised; where it Owns the shard, its own.
func (s *State) Epoch() election.Epoch { return s.own.Record.Promised }

// FixedEpoch returns the epoch of the rows of jobs with plan.FixedEpochPin. Flips and takeovers don't change it.
func (s *State) FixedEpoch() election.Epoch { return ownedlog.FirstEpoch(s.Epoch()) }

// EpochConfirmed reports whether a quorum holds the first entry of this region's epoch as owner, so that every later owner will know
// of it.
func (s *State) EpochConfirmed() bool {
	r := s.own.Record
	return r.Holds(election.EntryID{Epoch: r.Promised, Position: r.Confirmed})
}

// Owner returns the region that owns the shard according to this region's owned log, and the epoch; "" where none is known,
// as in a region that was removed.
func (s *State) Owner() (crdt.RegionID, election.Epoch) {
	e := s.own.Record.LastID().Epoch
	if s.removed {
		return "", e
	}
	for i := len(s.own.Record.Control) - 1; i >= 0; i-- {
		if m, ok := s.own.Record.Control[i].Config.Find(e.Owner()); ok {
			return crdt.RegionID(m.Region), e
		}
	}
	return "", e
}

// hasFixedEpochs reports whether any job has plan.FixedEpochPin.
func (s *State) hasFixedEpochs() bool {
	return slices.ContainsFunc(s.ids, func(id crdt.GenerationID) bool { return catalog.HasFixedEpoch(s.generations[id].Pinned) })
}

// founding returns what the shard's ownership begins with.
func (c *Config) founding() ownedlog.State {
	rec := c.Found
	if rec.Self == 0 {
		rec = ownedlog.Found(c.Self, c.Regions, c.Owner)
	}
	return ownedlog.State{Record: rec, Incarnation: rec.Self}
}

// readOwnership reads the stored record; a shard at index 0 has none yet.
func readOwnership(cfg *Config, record []byte, known bool, index uint64) (o ownedlog.State, err error) {
	if !known {
		if index > 0 {
			return o, fmt.Errorf("%w: the record of which region owns the shard is missing. To replace a damaged replica, use `watershed shard rebuild`", catalog.ErrState)
		}
		if o = cfg.founding(); cfg.Joins {
			o.Incarnation = 0
		}
		return o, nil
	}
	r := readerOf(record)
	if o.Read(r); r.Done() != nil {
		return o, fmt.Errorf("%w: ownership: %w", catalog.ErrState, r.Err)
	}
	return o, nil
}

// ownedLog lets change apply a command to the region's part of the owned log.
func (a *applier) ownedLog(change func(s *ownedlog.Step)) {
	alone := len(a.st.Members(a.cfg)) <= 1 && !a.st.hasFixedEpochs()
	s := a.st.own.Step(a, ownedlog.Home{Region: a.cfg.Self, Witness: a.cfg.Witness, Removed: a.st.removed, Alone: alone,
		Tables: a.st.tables.Told.At() != [16]byte{}})
	change(s)
	a.res.Copy, a.res.Entries, a.change.Whole = s.Copy, s.Answers, a.change.Whole || s.Whole
	if was := a.st.own.Incarnation; s.Incarnation != was && was != 0 {
		a.dropFed()
	}
	if s.Revision != a.st.own.Revision {
		a.resume(func() { a.st.own, a.st.restored = s.State, s.Incarnation != a.cfg.founding().Incarnation })
	}
}

// resume calls change, which may alter what the region emits. What it emits as the owner continues from the previous
// owner's handover. What every region emits is restarted, since changed rows were not tracked meanwhile.
func (a *applier) resume(change func()) {
	owned := a.st.Owns()
	former, _ := a.st.Owner()
	var silent []*Generation
	for _, g := range a.st.Generations() {
		if g.sentByEveryRegion() && !a.st.EmitsAny(g) {
			silent = append(silent, g)
		}
	}
	change()
	if owned != a.st.Owns() {
		a.changeOwner(former)
	}
	for _, g := range silent {
		if a.st.EmitsAny(g) {
			g = a.edit(g.ID)
			a.rewind(g, g.Stages()-1)
		}
	}
}
