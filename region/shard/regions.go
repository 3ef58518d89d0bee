package shard

import (
	"encoding/binary"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/region/internal/state/members"
	"github.com/watershed-db/watershed/region/internal/state/ownedlog"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// ChangeRegion records a region's new stage in the registry. It is accepted only in the region that owns shard 0.
type ChangeRegion struct {
	Epoch  uint64 // of the owner
	Region crdt.RegionID
	Stage  registry.Stage
}

func (c *ChangeRegion) AppendBody(b []byte) []byte {
	return registry.RegionStage{Region: c.Region, Stage: c.Stage}.AppendTo(appendUvarint(b, c.Epoch))
}

func (c *ChangeRegion) ReadBody(r *registry.Reader) {
	c.Epoch = r.Uvarint()
	x := r.RegionStage()
	c.Region, c.Stage = x.Region, x.Stage
}

func (a *applier) changeRegion(c *ChangeRegion) {
	if !a.ownsRegistry(c) {
		return
	}
	now, known := a.st.registry.Region(c.Region)
	if !known && slices.Contains(a.cfg.Regions, c.Region) {
		now = registry.Member
	}
	switch {
	case now == c.Stage:
		a.end(Duplicate, "")
	case now == registry.Removed:
		a.end(Refused, "region %s was removed; a region that is added needs a name that none ever had", c.Region)
	case c.Region == a.cfg.Self && c.Stage != registry.Member:
		a.end(Refused, "region %s owns the registry", c.Region)
	default:
		r := a.editRegistry()
		e := r.Next(c.Epoch, c.Stage.Op())
		e.Name = string(c.Region)
		a.enter(r, e)
		a.end(Applied, "")
	}
}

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
func (a *applier) Leaves() bool { return a.st.regions.Stage(a.cfg.Self) > registry.Member }

func (a *applier) tellRegions(c *members.Tell) {
	if !a.st.regions.Before(c.At) {
		a.end(Duplicate, "")
		return
	}
	before, told := a.st.removed, c.State()
	a.resume(func() { a.st.regions, a.st.removed = told, told.Removed(a.cfg.Self) })
	a.Set(c.Record())
	if a.st.removed && !before {
		a.ownedLog(func(s *ownedlog.Step) { s.Yield(election.Epoch(binary.BigEndian.Uint64(c.At[:]))) })
	}
	for _, g := range a.st.Generations() {
		a.tick(a.edit(g.ID))
	}
	a.end(Applied, "")
}
