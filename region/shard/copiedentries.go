package shard

import (
	"bytes"
	"errors"

	"github.com/watershed-db/watershed/region/shard/catalog"
)

// A catalog may begin with entries that are not in the owned log, but in this shard's alone. While it has no others, it is Copied, and
// the commands of this file add to it. Only a leader of the previous release proposes them.

// catalogCopy appends those of another region's entries that follow the last local one. Catalogs that have diverged are left to Merge.
func (a *applier) catalogCopy(c *CatalogCopy) {
	if !a.holdsCatalog() {
		return
	}
	r, fresh := a.st.catalog, c.Entries
	for len(fresh) > 0 && fresh[0].Position > 0 && r.Holds(fresh[0].Epoch, fresh[0].Position) {
		fresh = fresh[1:]
	}
	if len(fresh) == 0 || !r.Copied() {
		a.end(Duplicate, "")
		return
	}
	epoch, position := r.Last()
	first := fresh[0]
	for i, e := range fresh {
		if e.Position != first.Position+uint64(i) || i > 0 && e.Epoch < fresh[i-1].Epoch {
			a.end(Refused, "entry %d is missing", first.Position+uint64(i))
			return
		}
	}
	switch {
	case first.Position > position+1:
		a.end(Refused, "entry %d is missing", position+1)
		return
	case first.Position <= position || first.Epoch < epoch:
		a.end(Duplicate, "the registry here stands")
		return
	}
	r = a.editCatalog()
	for _, e := range fresh {
		e.File = bytes.Clone(e.File)
		a.enter(r, e)
	}
	a.end(Applied, "")
}

func (a *applier) enter(r *catalog.Catalog, e catalog.Entry) {
	r.Enter(e)
	a.Set(entryKey(e.Position), e.AppendTo(nil))
}

// addEntry applies a catalog command, if this shard and region write the catalog, and that is Copied.
func (a *applier) addEntry(c catalog.Command) {
	if !a.holdsCatalog() {
		return
	}
	if !a.st.Owns() {
		a.end(Elsewhere, "another region owns the registry")
		return
	}
	if !a.st.catalog.Copied() {
		a.end(Elsewhere, "the registry is written through the owned log")
		return
	}
	e, followers, err := catalog.Entries(c, a.st.catalog, a.cfg.Deployment())
	a.res.Generation = e.Generation
	var same catalog.NoChange
	last, _ := a.st.catalog.Last()
	switch {
	case errors.As(err, &same):
		a.end(Duplicate, "%s", same.Reason)
	case err != nil:
		a.end(Refused, "%v", err)
	case e.Epoch < last: // no other region would take the entry
		a.end(Elsewhere, "a later owner has added to the registry")
	default:
		r := a.editCatalog()
		a.enter(r, e)
		for _, next := range followers {
			a.enter(r, next)
		}
		a.end(Applied, "")
	}
}
