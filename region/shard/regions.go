package shard

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/members"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
)

// Removed reports whether the shard was told that its own region was removed from the deployment: then it owns nothing, takes nothing
// and emits nothing, whatever its record of the owned log says.
func (s *State) Removed() bool { return s.removed }

// Regions returns what the shard was told of regions.
func (s *State) Regions() *members.State { return s.regions }

// Members lists the regions that hold data and are members of the deployment, sorted. The caller must not change it.
func (s *State) Members(c *Config) []crdt.RegionID { return s.regions.List(c.Regions, c.Witnesses) }

// knows reports whether a region is or was a member: the shard still accepts a removed region's data from other regions.
func (a *applier) knows(region crdt.RegionID) bool {
	return slices.Contains(a.cfg.Regions, region) || a.st.regions.Stage(region) != 0
}

// Leaves reports whether this region is leaving, and so accepts nothing new.
func (a *applier) Leaves() bool { return a.st.regions.Stage(a.cfg.Self) > catalog.Member }

func (a *applier) tellRegions(c *members.Tell) {
	if !a.st.regions.Before(c.At) {
		a.end(Duplicate, "")
		return
	}
	before, told := a.st.removed, c.State()
	holders := a.st.Members(a.cfg)
	a.resume(func() { a.st.regions, a.st.removed = told, told.Removed(a.cfg.Self) })
	a.Set(c.Record())
	if a.st.removed && !before {
		a.ownedLog(func(s *ownedlog.Step) { s.Yield(election.Epoch(catalog.EpochOf(c.At))) })
	}
	shrunk := slices.ContainsFunc(holders, func(r crdt.RegionID) bool { return !slices.Contains(a.st.Members(a.cfg), r) })
	for _, g := range a.st.Generations() {
		g = a.edit(g.ID)
		a.tick(g)
		for box := range a.outboxes(g) {
			if shrunk && !g.Regional() {
				box.LoseRegion()
			}
		}
	}
	a.end(Applied, "")
}
