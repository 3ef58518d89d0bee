package registry

import (
	"maps"

	"github.com/watershed-db/watershed/crdt"
)

// Before format.Catalog, the registry is a log that regions copy from each other, beside the owned log. An entry's id is its epoch and
// position. Where two logs have parted, the one whose last entry has the higher epoch wins, and the other is cut back.

// Copied reports whether the registry has only entries that came that way. The first one from the owned log ends that for good.
func (r *Registry) Copied() bool { return !r.merged }

// Last returns epoch and position of the last entry, 0 before the first. If two registries have diverged, the one whose
// last entry has the higher epoch wins.
func (r *Registry) Last() (epoch, position uint64) {
	if n := len(r.entries); n > 0 {
		return r.entries[n-1].Epoch, uint64(n)
	}
	return 0, 0
}

// listCopied prepares for such an entry. The owner of a new epoch may have lacked entries that shards here were told of.
func (r *Registry) listCopied(e Entry) {
	last := uint64(1<<17 - 1) // no deployment begins with a higher epoch
	if len(r.entries) > 0 {
		last, _ = r.Last()
	}
	if last < e.Epoch || e.displaced() {
		r.restate(e)
	}
	if Earlier(r.lastCopied, e.ID()) {
		r.lastCopied = e.ID()
	}
}

// displaced reports whether a copied entry stands behind those of another registry, which had parted from its own.
func (e Entry) displaced() bool { return e.Serial != 0 && e.Serial != e.Position && !Drawn(e.ID()) }

// linked returns a copied entry as one that can be merged. tip is the entry before it about the same subject.
func linked(e Entry, tip crdt.GenerationID) Entry {
	e.Serial, e.Follows = e.Position, tip
	return e
}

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
