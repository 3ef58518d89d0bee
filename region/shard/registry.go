package shard

import (
	"errors"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// holdsRegistry ends the command unless this shard holds the registry.
func (a *applier) holdsRegistry() bool {
	if a.cfg.Shard != 0 {
		a.end(Malformed, "the registry is on shard 0")
	}
	return a.cfg.Shard == 0
}

func (a *applier) enter(r *registry.Registry, e registry.Entry) {
	r.Enter(e)
	a.Set(entryKey(e.Position), e.AppendTo(nil))
}

// addEntry applies a registry command, if this shard and region write the registry.
func (a *applier) addEntry(c registry.Command) {
	if !a.holdsRegistry() {
		return
	}
	if !a.st.Owns() {
		a.end(Elsewhere, "another region owns the registry")
		return
	}
	e, followers, err := registry.Entries(c, a.st.registry, registry.Deployment{Self: a.cfg.Self, Founders: a.cfg.Regions, Shards: a.cfg.Shards})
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

// NoSourcesFormat is the first format in which a region can decide that it has no sources of a generation.
const NoSourcesFormat = format.Evolution

func (a *applier) sourcesDecided(c *SourcesDecided) {
	if !a.holdsRegistry() {
		return
	}
	r := a.editRegistry()
	list, known := slices.Clone(r.Decided(c.Generation)), len(r.Decided(c.Generation))
	var mismatched []crdt.Source
	for _, d := range c.Sources {
		i, ok := slices.BinarySearchFunc(list, d.Source, registry.Decided.Compare)
		switch {
		case d.Source.Region != a.cfg.Self:
			a.end(Malformed, "%v is not of this region", d.Source)
			return
		case !ok:
			list = slices.Insert(list, i, d)
		case list[i].Point != d.Point:
			mismatched = append(mismatched, d.Source)
			a.res.Points = append(a.res.Points, list[i].SourcePoint)
		}
	}
	switch {
	case !slices.ContainsFunc(r.Jobs(), func(e registry.Entry) bool { return e.Generation == c.Generation }):
		a.unknown()
	case len(mismatched) > 0:
		a.end(Mismatch, "begun at another point")
		a.res.Sources = mismatched
	case len(list) == 0 && !r.HasDecided(c.Generation) && a.st.Format >= NoSourcesFormat:
		r.Decide(c.Generation, nil)
		a.Set(decidedKey(c.Generation, nil), []byte{registry.RecordVersion})
		a.end(Applied, "")
	case len(list) == known:
		a.end(Duplicate, "")
	default:
		r.Decide(c.Generation, list)
		for _, d := range list { // one that was there stays as it was decided
			a.Set(decidedKey(c.Generation, &d.Source), d.AppendTo(nil))
		}
		a.end(Applied, "")
	}
}

// hasCause begins the stored record of a stopped source that has a cause before its reason. No text in UTF-8 has this byte.
const hasCause = 0xff

func (a *applier) sourceStopped(c *SourceStopped) {
	if !a.holdsRegistry() {
		return
	}
	r := a.editRegistry()
	list := slices.Clone(r.Stopped(c.Generation))
	i, ok := slices.BinarySearchFunc(list, c.Source, registry.Stopped.Compare)
	if ok {
		a.end(Duplicate, "")
		return
	}
	r.Stop(c.Generation, slices.Insert(list, i, registry.Stopped{Source: c.Source, Reason: c.Reason, Cause: c.Cause}))
	value := []byte{} // nil would delete the record
	if c.Cause != "" {
		value = wire.AppendBytes([]byte{hasCause}, c.Cause)
	}
	a.Set(stoppedKey(c.Generation, &c.Source), append(value, c.Reason...))
	a.end(Applied, "")
}

func (a *applier) sourceResumed(c *SourceResumed) {
	if !a.holdsRegistry() {
		return
	}
	if a.st.seals.Frozen(registry.LogOf(c.Source)) {
		a.end(Refused, "a seal of %v was proposed", registry.LogOf(c.Source))
		return
	}
	r := a.editRegistry()
	left := slices.DeleteFunc(slices.Clone(r.Stopped(c.Generation)), func(x registry.Stopped) bool { return x.Source == c.Source })
	if len(left) == len(r.Stopped(c.Generation)) {
		a.end(Duplicate, "")
		return
	}
	r.Stop(c.Generation, left)
	a.Set(stoppedKey(c.Generation, &c.Source), nil)
	a.end(Applied, "")
}
