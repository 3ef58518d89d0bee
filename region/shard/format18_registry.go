package shard

import (
	"bytes"
	"errors"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// Before format.Catalog, registries are copied like Raft logs: two that hold the same entry, by epoch and position, are identical up to it. They
// diverge if an owner is lost before the others have all its entries, and the next owner writes its own.

// registryCopy copies entries from another region's registry. It appends those that follow the last local entry, even in
// the owner, which may lack its predecessor's last entries. If the registries diverge, the one whose last entry has the
// higher epoch wins, and the other rolls back to the fork.
func (a *applier) registryCopy(c *RegistryCopy) {
	if !a.holdsRegistry() {
		return
	}
	r, fresh := a.st.registry, c.Entries
	for len(fresh) > 0 && fresh[0].Position > 0 && r.Holds(fresh[0].Epoch, fresh[0].Position) {
		fresh = fresh[1:]
	}
	if len(fresh) == 0 || !r.Copied() {
		a.end(Duplicate, "")
		return
	}
	epoch, position := r.Last()
	first, last := fresh[0], fresh[len(fresh)-1]
	for i, e := range fresh {
		if e.Position != first.Position+uint64(i) || i > 0 && e.Epoch < fresh[i-1].Epoch {
			a.end(Refused, "entry %d is missing", first.Position+uint64(i))
			return
		}
	}
	known := first.Position == 1 || len(fresh) < len(c.Entries) // the entry before the first is the same on both sides
	switch {
	case first.Position > position+1:
		a.end(Refused, "entry %d is missing", position+1)
		return
	case first.Position == position+1 && first.Epoch >= epoch:
	case last.Epoch <= epoch || a.st.Format >= format.Catalog: // then the two are merged
		a.end(Duplicate, "the registry here stands")
		return
	case a.st.Owns(): // as far as it knows: it will hear of its successor
		a.end(Refused, "this region owns the registry")
		return
	case first.Position > position || !known:
		a.end(Refused, "entry %d is missing", first.Position-1)
		return
	default:
		a.cutRegistry(first.Position)
	}
	r = a.editRegistry()
	for _, e := range fresh {
		e.File = bytes.Clone(e.File)
		a.enter(r, e)
	}
	a.end(Applied, "")
}

// cutRegistry rolls back the entries from a position on, and what the region has recorded of the jobs that they began.
func (a *applier) cutRegistry(from uint64) {
	old := a.st.registry
	a.st.registry, a.registryEdited = old.Cut(from), true
	for _, e := range old.After(from - 1) {
		a.Set(entryKey(e.Position), nil)
		if e.Op == registry.JobAdded {
			a.Clear(keyspace.PrefixRange(decidedKey(e.Generation, nil)))
			a.Clear(keyspace.PrefixRange(stoppedKey(e.Generation, nil)))
			if from, _ := old.WholeFrom(e.Generation); from != crdt.MinTime {
				a.Set(wholeKey(e.Generation), nil)
			}
		}
	}
}

func (a *applier) enter(r *registry.Registry, e registry.Entry) {
	r.Enter(e)
	a.Set(entryKey(e.Position), e.AppendTo(nil))
}

// addEntry applies a registry command, if this shard and region write the registry, and that is Copied.
func (a *applier) addEntry(c registry.Command) {
	if !a.holdsRegistry() {
		return
	}
	if !a.st.Owns() {
		a.end(Elsewhere, "another region owns the registry")
		return
	}
	if !a.st.registry.Copied() { // its leader has proposed it just before the format was raised, and is asked again
		a.end(Elsewhere, "the registry is written through the owned log")
		return
	}
	e, followers, err := registry.Entries(c, a.st.registry, a.cfg.Deployment())
	a.res.Generation = e.Generation
	var same registry.NoChange
	last, _ := a.st.registry.Last()
	switch {
	case errors.As(err, &same):
		a.end(Duplicate, "%s", same.Reason)
	case err != nil:
		a.end(Refused, "%v", err)
	case e.Epoch < last && a.st.Format >= format.Succession: // no other region would take the entry
		a.end(Elsewhere, "a later owner has added to the registry")
	default:
		r := a.editRegistry()
		a.enter(r, e)
		for _, next := range followers {
			a.enter(r, next)
		}
		a.end(Applied, "")
	}
}
