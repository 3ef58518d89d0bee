package shard

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// The kinds of commands about the catalog, beside those in catalog.Commands.
const (
	KindMerge        Kind = 202
	KindOffer        Kind = 203
	KindUpdateTables Kind = 204
)

// holdsCatalog ends the command unless this shard holds the catalog.
func (a *applier) holdsCatalog() bool {
	if a.cfg.Shard != 0 {
		a.end(Malformed, "the registry is on shard 0")
	}
	return a.cfg.Shard == 0
}

// Deployment returns what catalog commands know of the configuration.
func (c *Config) Deployment() catalog.Deployment {
	return catalog.Deployment{Self: c.Self, Founders: c.Regions, Shards: c.Shards}
}

// merge adds entries to the region's catalog. Nothing takes them out again.
func (a *applier) merge(c *catalog.Merge) {
	if !a.holdsCatalog() {
		return
	}
	next, added := a.st.catalog.Merged(c.Entries)
	if len(added) == 0 {
		a.end(Duplicate, "")
		return
	}
	a.st.catalog = next
	for _, e := range added {
		a.Set(mergedKey(e.ID()), e.AppendLinked(nil))
	}
	a.end(Applied, "")
}

func (a *applier) offer(*catalog.Offer) {
	a.end(Malformed, "an offer of entries is for the shard's leader")
}

// CheckEntries fails with ErrInvalid if the shard may not store some entries while its format is in force.
func (s *State) CheckEntries(entries []catalog.Entry) error {
	for _, e := range entries {
		if err := s.checkPins(e.Name, e.Pinned); err != nil {
			return err
		}
		if err := e.CheckFormat(s.Format); err != nil {
			return fmt.Errorf("%w: %w", ErrInvalid, err)
		}
	}
	return nil
}

func (a *applier) sourcesDecided(c *SourcesDecided) {
	if !a.holdsCatalog() {
		return
	}
	r := a.editCatalog()
	list, known := slices.Clone(r.Decided(c.Generation)), len(r.Decided(c.Generation))
	var mismatched []crdt.Source
	for _, d := range c.Sources {
		i, ok := slices.BinarySearchFunc(list, d.Source, catalog.Decided.Compare)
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
	case !slices.ContainsFunc(r.Jobs(), func(e catalog.Entry) bool { return e.Generation == c.Generation }):
		a.unknown()
	case len(mismatched) > 0:
		a.end(Mismatch, "begun at another point")
		a.res.Sources = mismatched
	case len(list) == 0 && !r.HasDecided(c.Generation):
		r.Decide(c.Generation, nil)
		a.Set(decidedKey(c.Generation, nil), []byte{catalog.RecordVersion})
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
	if !a.holdsCatalog() {
		return
	}
	r := a.editCatalog()
	list := slices.Clone(r.Stopped(c.Generation))
	i, ok := slices.BinarySearchFunc(list, c.Source, catalog.Stopped.Compare)
	if ok {
		a.end(Duplicate, "")
		return
	}
	r.Stop(c.Generation, slices.Insert(list, i, catalog.Stopped{Source: c.Source, Reason: c.Reason, Cause: c.Cause}))
	value := []byte{} // nil would delete the record
	if c.Cause != "" {
		value = wire.AppendBytes([]byte{hasCause}, c.Cause)
	}
	a.Set(stoppedKey(c.Generation, &c.Source), append(value, c.Reason...))
	a.end(Applied, "")
}

func (a *applier) sourceResumed(c *SourceResumed) {
	if !a.holdsCatalog() {
		return
	}
	if a.st.seals.Frozen(catalog.LogOf(c.Source)) {
		a.end(Refused, "a seal of %v was proposed", catalog.LogOf(c.Source))
		return
	}
	r := a.editCatalog()
	left := slices.DeleteFunc(slices.Clone(r.Stopped(c.Generation)), func(x catalog.Stopped) bool { return x.Source == c.Source })
	if len(left) == len(r.Stopped(c.Generation)) {
		a.end(Duplicate, "")
		return
	}
	r.Stop(c.Generation, left)
	a.Set(stoppedKey(c.Generation, &c.Source), nil)
	a.end(Applied, "")
}
