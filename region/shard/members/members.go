// Package members holds what a shard knows about the deployment's regions. It is pure.
//
// The configured regions are those that founded the deployment. The catalog says which have joined since, are about to
// leave or were removed, and a command tells each shard. So all replicas of a shard count the same regions from the same
// index on, whatever their nodes' files say.
package members

import (
	"cmp"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// State is immutable. The zero State was told nothing.
type State struct {
	at     crdt.GenerationID
	stages map[crdt.RegionID]catalog.Stage
}

func key() []byte { return keyspace.MetaKey([]byte{'e'}) }

// Load reads a state from a shard's small values.
func Load(scan func(prefix []byte, each func(name, value *catalog.Reader))) *State {
	var told Tell
	scan(key(), func(_, value *catalog.Reader) {
		value.RecordVersion()
		told.ReadBody(value)
	})
	return told.State()
}

// Before reports whether the catalog's entry at is later than all that the shard was told.
func (s *State) Before(at crdt.GenerationID) bool { return catalog.Earlier(s.at, at) }

// Stage returns what the shard was told of a region, 0 for nothing.
func (s *State) Stage(region crdt.RegionID) catalog.Stage { return s.stages[region] }

// Removed reports whether a region was removed from the deployment.
func (s *State) Removed(region crdt.RegionID) bool {
	return s.Stage(region) == catalog.Removed
}

// Removals returns how many regions were removed.
func (s *State) Removals() (n int) {
	for region := range s.stages {
		if s.Removed(region) {
			n++
		}
	}
	return n
}

// List returns the members that hold data, sorted, given the sorted founders and the witnesses. The caller must not change it.
func (s *State) List(founders, witnesses []crdt.RegionID) []crdt.RegionID {
	if len(s.stages) == 0 {
		return founders
	}
	list := slices.AppendSeq(slices.Clone(founders), maps.Keys(s.stages))
	slices.Sort(list)
	return slices.DeleteFunc(slices.Compact(list), func(r crdt.RegionID) bool {
		return s.stages[r] == catalog.Removed || slices.Contains(witnesses, r)
	})
}

// Tell tells the shard what the catalog says about regions, as of its last entry about a region.
type Tell struct {
	At      crdt.GenerationID     // that entry's id
	Regions []catalog.RegionStage // by name
}

// NewTell returns the command that tells shards about regions.
func NewTell(r *catalog.Catalog) *Tell { return &Tell{r.RegionAt(), r.Regions()} }

func (c *Tell) AppendBody(b []byte) []byte {
	return wire.AppendList(append(b, c.At[:]...), c.Regions, catalog.RegionStage.AppendTo)
}

func (c *Tell) ReadBody(r *catalog.Reader) {
	c.At = r.Take16()
	c.Regions = wire.List(&r.Reader, catalog.MaxSources, r.RegionStage, func(a, b catalog.RegionStage) int { return cmp.Compare(a.Region, b.Region) })
}

// State returns the state after the command.
func (c *Tell) State() *State {
	s := &State{at: c.At, stages: make(map[crdt.RegionID]catalog.Stage, len(c.Regions))}
	for _, x := range c.Regions {
		s.stages[x.Region] = x.Stage
	}
	return s
}

// Record returns what the shard stores of the command, for Load.
func (c *Tell) Record() (name, value []byte) {
	return key(), c.AppendBody([]byte{catalog.RecordVersion})
}
