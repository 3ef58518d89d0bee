package shard

import (
	"errors"

	"github.com/watershed-db/watershed/crdt"
)

// ErrRegional refuses another region whatever it asks about a regional job's state.
var ErrRegional = errors.New("the job has `scope: region`, so its state is not shared with other regions")

// Regional reports whether nothing of the generation may leave this region. g may be nil.
func (g *Generation) Regional() bool { return g != nil && g.Plan != nil && g.Plan.Scope.Regional }

// Dormant reports whether the generation runs only in other regions. Nobody reads its sources here, or its rows. g may be nil.
func (g *Generation) Dormant() bool { return g.Regional() && !g.Plan.Scope.RunsIn(g.self[0]) }

// Among returns those of the deployment's members whose sources count in this region's copy of the generation. The caller must not
// change them.
func (g *Generation) Among(members []crdt.RegionID) []crdt.RegionID {
	switch {
	case !g.Regional():
		return members
	case g.Dormant():
		return nil
	}
	return g.self[:]
}

// takes reports whether a generation may hold an origin.
func (a *applier) takes(g *Generation, origin crdt.RegionID) bool {
	return a.knows(origin) && (origin == a.cfg.Self || !g.Regional())
}

// share lets other regions pull the running command. The log outlasts the generation, so this is decided now, and not when they ask.
func (a *applier) share(g *Generation, k PeerEntryKind) {
	if !g.Regional() {
		a.forPeers(k)
	}
}
