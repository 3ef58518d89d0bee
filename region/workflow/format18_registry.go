package workflow

import "github.com/watershed-db/watershed/crdt"

// mayUndoAddition reports whether a region that lacks the entry about an added one could take over the registry. A new region
// can't before it has joined the owned log of shard 0, which it does as soon as its nodes run, admitted or not.
func (w *Runner) mayUndoAddition(region, added string) bool {
	r, _ := w.Member(region)
	_, admitted := w.registry().Region(crdt.RegionID(region))
	_, joined := w.Router.State(0).Ownership().Record.Config().Member(region)
	isNew := r.Added && (region == added || !admitted)
	return !isNew || joined || region == w.Region
}
