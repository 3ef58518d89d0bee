package registry

import (
	"maps"

	"github.com/watershed-db/watershed/crdt"
)

// An owner that no other region has confirmed since its start may run on an old copy of its disks. Under its own epoch it would
// give new entries the ids of forgotten ones, and no region could tell them apart. So it enters them under a provisional epoch:
// one with the counter of its own, and a higher number in place of its member's. That ranks above what it has forgotten, and below
// every later owner.

const (
	memberBits     = 1<<16 - 1 // of an epoch
	provisionalBit = 1 << 15
)

// isProvisional reports whether an entry's epoch is a provisional one. That of a member with a number from 32768 counts as one too.
func isProvisional(epoch uint64) bool { return epoch&provisionalBit != 0 }

// Provisional returns a provisional epoch that has the counter of epoch, and is higher by at least leap as far as there is room.
func Provisional(epoch, leap uint64) uint64 {
	return min(max(epoch, epoch&^memberBits|provisionalBit)+leap, epoch|memberBits)
}

// EpochFor returns the epoch of the next entry of an owner: its own, or a provisional one that it has begun.
func (r *Registry) EpochFor(owner uint64) uint64 {
	if last, _ := r.Last(); isProvisional(last) && last|memberBits == owner|memberBits {
		return max(last, owner)
	}
	return owner
}

// Overruling returns an entry that changes nothing, and makes an owner's registry win over provisional entries that have parted from it.
// Without it neither would yield: an owner takes back no entries, and theirs have the higher epoch. A successor's are not overruled.
func (r *Registry) Overruling(theirs []Entry, self crdt.RegionID, owner uint64) (e Entry, ok bool) {
	last := theirs[len(theirs)-1].Epoch
	if !isProvisional(last) || last > owner|memberBits || len(r.Diverging(theirs)) == 0 {
		return e, false
	}
	e = r.Next(max(owner, Provisional(last, 1)), RegionAdded)
	e.Name = string(self)
	return e, true
}

// Cut returns the registry without the entries from a position on, and without what was recorded of the jobs that they began.
func (r *Registry) Cut(from uint64) *Registry {
	c := New()
	c.decided, c.stopped, c.whole = maps.Clone(r.decided), maps.Clone(r.stopped), maps.Clone(r.whole)
	for _, e := range r.entries[:from-1] {
		c.Enter(e)
	}
	for _, e := range r.After(from - 1) {
		if e.Op == JobAdded {
			delete(c.decided, e.Generation)
			delete(c.stopped, e.Generation)
			delete(c.whole, e.Generation)
		}
	}
	return c
}

// Diverging lists the entries that a shard would roll back if its registry were given list.
func (r *Registry) Diverging(list []Entry) []Entry {
	epoch, position := r.Last()
	for _, e := range list {
		if e.Position > 0 && e.Position <= position && !r.Holds(e.Epoch, e.Position) && list[len(list)-1].Epoch > epoch {
			return r.After(e.Position - 1)
		}
	}
	return nil
}
