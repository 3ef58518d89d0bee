package catalog

import (
	"github.com/watershed-db/watershed/crdt"
)

// A catalog may begin with copied entries, which no Writer has made. The id of such an entry is its epoch and position.

// Copied reports whether the catalog has only copied entries. The first one from the owned log ends that for good.
func (r *Catalog) Copied() bool { return !r.merged }

// Last returns epoch and position of the last entry, 0 before the first.
func (r *Catalog) Last() (epoch, position uint64) {
	if n := len(r.entries); n > 0 {
		return r.entries[n-1].Epoch, uint64(n)
	}
	return 0, 0
}

// listCopied prepares for a copied entry. The owner of a new epoch may have lacked entries that shards here were told of.
func (r *Catalog) listCopied(e Entry) {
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

// displaced reports whether a copied entry stands behind those of another catalog, which had parted from its own.
func (e Entry) displaced() bool { return e.Serial != 0 && e.Serial != e.Position && !Drawn(e.ID()) }

// linked returns a copied entry as one that can be merged. tip is the entry before it about the same subject.
func linked(e Entry, tip crdt.GenerationID) Entry {
	e.Serial, e.Follows = e.Position, tip
	return e
}
