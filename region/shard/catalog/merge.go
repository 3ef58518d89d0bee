package catalog

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
)

// maxMergeBytes is about how much one Merge holds, so that it fits a message between nodes. A JobBatch fits into one.
const maxMergeBytes = maxBatchBytes + maxBatchJobs<<10

// Merge is the command that adds entries to a region's catalog, unless it has them.
type Merge struct{ Entries []Entry }

// AppendBody implements Body.
func (c *Merge) AppendBody(b []byte) []byte { return wire.AppendList(b, c.Entries, Entry.AppendLinked) }

// ReadBody implements Body.
func (c *Merge) ReadBody(r *Reader) { c.Entries = wire.List(&r.Reader, MaxSources, r.LinkedEntry, nil) }

// Offer asks the owner to write entries that the owned log lacks. No shard applies it. An empty one only asks how far the owner is.
type Offer struct{ Merge }

// OnlyAsks reports whether a command is an empty Offer.
func OnlyAsks(c Body) bool {
	offer, ok := c.(*Offer)
	return ok && len(offer.Entries) == 0
}

// Merges divides entries among commands, in order. It never divides a batch, or a takeover could leave half of its jobs.
func Merges(entries []Entry) (list []Merge) {
	size := 0
	for len(entries) > 0 {
		n := min(1+entries[0].Followers(), len(entries))
		more := len(new(Merge{entries[:n]}).AppendBody(nil))
		if list == nil || size+more > maxMergeBytes || len(list[len(list)-1].Entries)+n > MaxSources {
			list, size = append(list, Merge{}), 0
		}
		last := &list[len(list)-1]
		last.Entries, entries, size = append(last.Entries, entries[:n]...), entries[n:], size+more
	}
	return list
}

// AppendLinked appends an entry with its id and what it follows. Its position is no part of that.
func (e Entry) AppendLinked(b []byte) []byte {
	b = append(binary.AppendUvarint(b, e.Serial), e.Follows[:]...)
	e.Position = 0
	return e.AppendTo(b)
}

// LinkedEntry decodes what AppendLinked wrote. The entry shares the buffer's bytes.
func (r *Reader) LinkedEntry() Entry {
	serial, follows := r.Uvarint(), r.Take16()
	e := r.Entry()
	e.Serial, e.Follows = serial, follows
	if r.Err == nil && (serial == 0 || e.Position != 0 || compareOrder(follows, e.ID()) >= 0) {
		r.Fail("registry entry %x at position %d, which follows %x", e.ID(), e.Position, follows)
	}
	return e
}

// All lists the entries as another region can merge them.
func (r *Catalog) All() []Entry {
	all, tips := slices.Clone(r.entries), map[subject]crdt.GenerationID{}
	for i, e := range all {
		if e.Serial != 0 {
			break // the copied entries come first
		}
		s := e.subject()
		all[i] = linked(e, tips[s])
		if s != "" {
			tips[s] = e.ID()
		}
	}
	return all
}

// Merged returns the catalog with some more entries, and those of them that it lacked. The result depends only on the set of all
// entries, not on the order in which they came.
func (r *Catalog) Merged(entries []Entry) (_ *Catalog, added []Entry) {
	added = lists.Filter(entries, func(e Entry) bool { return r.PositionOf(e.ID()) == 0 })
	if len(added) == 0 {
		return r, nil
	}
	slices.SortFunc(added, compareEntries)
	added = slices.CompactFunc(added, func(a, b Entry) bool { return a.ID() == b.ID() })
	for i, e := range added {
		added[i].File = bytes.Clone(e.File)
	}
	next := r.Clone()
	next.merged = true
	for _, e := range added {
		if !next.endsWith(e) {
			return r.rebuilt(added), added
		}
		e.Position = next.Position() + 1
		next.Enter(e)
	}
	return next, added
}

func compareEntries(a, b Entry) int { return compareOrder(a.ID(), b.ID()) }

// endsWith reports whether an entry belongs at the end, and has no bearing on any fork.
func (r *Catalog) endsWith(e Entry) bool {
	return compareOrder(r.LastID(), e.ID()) < 0 && e.Follows == r.tips[e.subject()] && !r.bearsOnForks(e)
}

// bearsOnForks reports whether an entry is about a job or table that has several versions, or is an agreement on one.
func (r *Catalog) bearsOnForks(e Entry) bool {
	a := e.agreement()
	return r.forked[e.subject()] || slices.ContainsFunc(slices.Concat(a.Versions, a.Purged), func(id crdt.GenerationID) bool {
		at := r.PositionOf(id)
		return at > 0 && r.forked[r.entries[at-1].subject()]
	})
}

// rebuilt applies all entries and some more in order, except those of versions that don't stand.
func (r *Catalog) rebuilt(added []Entry) *Catalog {
	all := append(r.All(), added...)
	slices.SortFunc(all, compareEntries)
	forks := findForks(all)

	next := New()
	next.decided, next.stopped, next.whole = maps.Clone(r.decided), maps.Clone(r.stopped), r.whole
	next.merged, next.forked, next.conflicts = true, forks.subjects, forks.conflicts
	for _, e := range all {
		e.Position = next.Position() + 1
		if forks.subjects[e.subject()] && !forks.standing[e.ID()] {
			next.setAside(e)
		} else {
			next.Enter(e)
		}
		if next.bearsOnForks(e) { // it may have made another version stand
			next.restate(e)
		}
	}
	next.shelveConflicts()
	return next
}
