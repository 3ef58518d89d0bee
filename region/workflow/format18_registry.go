package workflow

import (
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/internal/state/registry"
	"github.com/watershed-db/watershed/region/internal/switching"
)

// Before format.Catalog, a new owner may lack its predecessor's last entries, and then they are taken back.

// afterLostEdits returns the first edit of a Lineage that a former owner has made before format.Catalog. Shards may know of later edits that
// were lost with that owner, and take this one only under an id above those.
func afterLostEdits(l registry.Lineage, now time.Time) registry.Lineage {
	if l.Rescaling() {
		return switching.NewRescaler(l, now).TakeOver(now)
	}
	return l
}

// mayUndo returns those regions that lack the entry about an added one, and could undo the addition by a takeover.
func (w *Runner) mayUndo(missing []string, added string) []string {
	if w.Router.State(0).Format >= format.Catalog {
		return nil
	}
	return lists.Filter(missing, func(name string) bool { return w.mayUndoAddition(name, added) })
}

// mayUndoAddition reports whether a region that lacks the entry about an added one could take over the registry. A new region
// can't before it has joined the owned log of shard 0, which it does as soon as its nodes run, admitted or not.
func (w *Runner) mayUndoAddition(region, added string) bool {
	r, _ := w.Member(region)
	_, admitted := w.registry().Region(crdt.RegionID(region))
	_, joined := w.Router.State(0).Ownership().Record.Config().Member(region)
	isNew := r.Added && (region == added || !admitted)
	return !isNew || joined || region == w.Region
}
