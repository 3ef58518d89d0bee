package catalog

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
)

// Stage says how a region belongs to the deployment. The numbers are on disk.
type Stage uint8

// The stages of a region.
const (
	Member  Stage = iota + 1
	Leaving       // it takes no new records or writes, so that the others can catch up with it
	Removed       // permanently: its name is never used again
)

var stages = [...]string{"", "member", "leaving", "removed"}

// String returns the stage's name.
func (s Stage) String() string { return stages[min(int(s), len(stages)-1)] }

// RegionStage is a region, and how it belongs to the deployment.
type RegionStage struct {
	Region crdt.RegionID
	Stage  Stage
}

// AppendTo appends the encoding.
func (x RegionStage) AppendTo(b []byte) []byte {
	return append(wire.AppendBytes(b, x.Region), byte(x.Stage))
}

// RegionStage reads a region and its stage.
func (r *Reader) RegionStage() RegionStage {
	x := RegionStage{r.Region(), Stage(r.Byte())}
	if r.Err == nil && (x.Region.Validate() != nil || x.Stage < Member || x.Stage > Removed) {
		r.Fail("region %q in stage %d", x.Region, x.Stage)
	}
	return x
}

var stageOps = [...]EntryOp{Member: RegionAdded, Leaving: RegionLeaves, Removed: RegionRemoved}

// Op returns the catalog operation that puts a region into the stage.
func (s Stage) Op() EntryOp { return stageOps[s] }

// Region returns what the catalog says of a region; false if there is no entry about it, as of one that was always there.
func (r *Catalog) Region(region crdt.RegionID) (Stage, bool) {
	s, ok := r.regions[region]
	return s, ok
}

// Regions lists what the catalog says of regions, by name.
func (r *Catalog) Regions() (list []RegionStage) {
	for _, region := range lists.SortedKeys(r.regions) {
		list = append(list, RegionStage{region, r.regions[region]})
	}
	return list
}

// RegionAt returns the stamp of the last entry about a region.
func (r *Catalog) RegionAt() crdt.GenerationID { return r.regionAt }

// enterRegion applies an entry about a region.
func (r *Catalog) enterRegion(e Entry) {
	r.regionAt = e.stamp()
	if region := crdt.RegionID(e.Name); r.regions[region] != Removed || !Drawn(e.ID()) { // the other side of a fork brings none back
		r.regions[region] = Stage(slices.Index(stageOps[:], e.Op))
	}
}

// ChangeRegion records a region's new stage in the catalog.
type ChangeRegion struct {
	Epoch  uint64 // of the owner
	Region crdt.RegionID
	Stage  Stage
}

func (c *ChangeRegion) AppendBody(b []byte) []byte {
	return RegionStage{Region: c.Region, Stage: c.Stage}.AppendTo(binary.AppendUvarint(b, c.Epoch))
}

func (c *ChangeRegion) ReadBody(r *Reader) {
	c.Epoch = r.Uvarint()
	x := r.RegionStage()
	c.Region, c.Stage = x.Region, x.Stage
}

// Prepare implements Command.
func (c *ChangeRegion) Prepare(o Owner) (Command, error) {
	c.Epoch = o.Epoch
	return c, nil
}

// Raise implements Command.
func (c *ChangeRegion) Raise(epoch uint64) { c.Epoch = max(c.Epoch, epoch) }

// Entry moves the region to the stage. A removed region never returns, and the owner does not leave.
func (c *ChangeRegion) Entry(r *Catalog, d Deployment) (Entry, error) {
	now, known := r.Region(c.Region)
	if !known && slices.Contains(d.Founders, c.Region) {
		now = Member
	}
	switch {
	case now == c.Stage:
		return Entry{}, NoChange{}
	case now == Removed:
		return Entry{}, fmt.Errorf("region %s was removed, and region names can't be reused: add it under a new name", c.Region)
	case c.Region == d.Self && c.Stage != Member:
		return Entry{}, fmt.Errorf("region %s can't be removed while it owns the catalog: move ownership to another region first", c.Region)
	}
	e := r.Next(c.Epoch, c.Stage.Op())
	e.Name = string(c.Region)
	return e, nil
}
