package shard

import (
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// Handover is a former owner's report to the next owner of the rows it has sent for a generation: all rows of windows that
// end at or below the cursors, as of its points, except those in Dirty. The next owner then sends only what has changed
// since.
type Handover struct {
	Full, Partial int64 // as in its Outbox
	Shown         int64 // of all its outlets, see maxShown
	Points        crdt.Frontier
	Dirty         []outbox.DirtyRow // their Index is not used
	Timeline      uint64            // the Digest of its Share: the handover is of use only under that timeline
	Corrections   outbox.Corrections
	RepairOwed    bool   // the sinks may hold rows that are to be retracted
	Theirs        *int64 // as in its Outbox; nil from a build that does not tell
}

// SinkRead asks another region what its target holds of the shard's rows.
type SinkRead struct {
	Generation crdt.GenerationID
	Outlet     string
	Place      uint32    // among the outlet's sinks
	Epoch      uint64    // of the owner that asks
	After      int64     // only windows that end later
	Tail       *SinkTail // if set, it replaces Place and Epoch
}

// SinkTail asks for the keys in the last part of an upsert topic that every region writes.
type SinkTail struct {
	Reader     crdt.RegionID // the region that asks
	Topic      string
	From       []int64 // an offset for each partition; one that is missing is 0
	Tombstones bool    // other records don't count
	Restated   bool    // fail while the region has yet to restate keys there itself
	// Frozen asks instead for the keys of the whole topic whose last record is a row. With Records they come with that record.
	Frozen, Records bool
}

// Check fails if the handover contradicts itself or is too big for an Inherit.
func (a *Handover) Check() error {
	if a.Full == crdt.MaxTime || a.Partial < a.Full || len(a.Points) > catalog.MaxSources || len(a.Dirty) > outbox.MaxDirty {
		return fmt.Errorf("%w: the shard's previous owner region sent an inconsistent or oversized list of what it wrote to the sink. No action is needed: unless a valid list arrives, the sink is repaired or written again automatically. The list has final rows up to time %d, partial rows up to time %d, %d partitions and %d changed rows", ErrInvalid, a.Full, a.Partial, len(a.Points), len(a.Dirty))
	}
	for _, m := range a.Dirty {
		if len(m.Key) > outbox.MaxDirtyKey {
			return fmt.Errorf("%w: the shard's previous owner region sent a corrupt list of what it wrote to the sink: a key has %d bytes, and the limit is %d. Unless a valid list arrives, the sink is repaired or written again automatically", ErrInvalid, len(m.Key), outbox.MaxDirtyKey)
		}
	}
	return nil
}

var (
	// ErrHandoverLater means that a region can't report yet what it has sent.
	ErrHandoverLater = errors.New("the previous owner region can't report yet which rows it wrote to the sink")
	// ErrNoHandover means that a region will never be able to report what it has sent.
	ErrNoHandover = errors.New("the shard's previous owner region has no record of which rows it wrote to the sink")
)

// Handover returns what this region sent through an outlet before the owner of an epoch took over, as of the given points or
// later ones. Without points it omits Dirty. A handover stays true, whichever replica gave it and however old it is.
func (s *Snapshot) Handover(id crdt.GenerationID, outlet string, epoch uint64, at crdt.Frontier) (*Handover, error) {
	g, next := s.Generation(id).For(outlet), election.Epoch(epoch)
	switch {
	case s.Generation(id).Regional():
		return nil, fmt.Errorf("%w: %w", ErrNoHandover, ErrRegional)
	case s.Epoch() < next:
		return nil, fmt.Errorf("%w: that region has not yet learned of the shard's failover (epoch %v); this is temporary, and the new owner asks again", ErrHandoverLater, next)
	case g == nil || g.Outbox.Until != next:
		return nil, fmt.Errorf("%w: the current owner (epoch %v) did not take over directly from that region. No action is needed: the sink is repaired or written again automatically", ErrNoHandover, next)
	case g.Outbox.Open != nil:
		return nil, fmt.Errorf("%w: batch %d is still being written to the sink; this is temporary", ErrHandoverLater, g.Outbox.Last)
	case !g.Reached(at):
		return nil, fmt.Errorf("%w: that region has not caught up with the input offsets of the shard's new owner; this is temporary, and the new owner asks again", ErrHandoverLater)
	}
	a := &Handover{Full: g.Outbox.Full, Partial: g.Outbox.Partial, Shown: s.Generation(id).maxShown(), Points: g.Points(),
		Timeline: g.Outbox.Share.Digest(), Corrections: g.Outbox.Corrections, RepairOwed: g.Outbox.Away, Theirs: &g.Outbox.Theirs}
	var err error
	if len(at) > 0 {
		a.Dirty, err = s.DirtyRows(g, outbox.MaxDirty)
	}
	return a, err
}

// maxShown returns the highest value that Shown can reach in a region that plans no more batches. Regions tell each other
// one Shown for all outlets. If a handover named less, the next owner would treat the difference as new, and retract hidden
// rows a second time.
func (g *Generation) maxShown() int64 {
	most := g.ShownByOwners()
	for _, box := range g.Outboxes() {
		if box.Open != nil && !box.EveryRegion(g.Plan) {
			most = max(most, box.Open.To)
		}
	}
	return most
}

// Reached reports whether the shard is at or above the given point of every source, and has those records in its slots.
func (g *Generation) Reached(at crdt.Frontier) bool {
	for s, p := range at {
		if st, ok := g.SourceState(s); !ok || st.Point.Offset < p.Offset || g.mayHaveParked(s, p) {
			return false
		}
	}
	return true
}
