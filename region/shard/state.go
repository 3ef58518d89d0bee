package shard

import (
	"bytes"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rowid"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/members"
	"github.com/watershed-db/watershed/region/shard/outbox"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
	"github.com/watershed-db/watershed/region/shard/seals"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// State is what a shard holds beside its slots. A published State never changes: applying a command makes the next one,
// which shares the unchanged parts.
type State struct {
	Shard       keyspace.ShardID
	Index       uint64          // of the last command applied
	Chain       crdt.Hash       // over all commands applied, their result codes and logical writes
	Format      uint32          // in force: commands above it are refused, see Raise
	Unreachable []crdt.RegionID // as the last Reach said; sorted

	own         ownedlog.State
	restored    bool // the record is of another incarnation than the configuration: it owns nothing
	removed     bool // the shard was told that its own region was removed
	generations map[crdt.GenerationID]*Generation
	ids         []crdt.GenerationID               // of the generations, in order; replaced, never changed
	shelf       map[crdt.GenerationID]*Generation // see Shelved; replaced, never changed
	catalog     *catalog.Catalog
	regions     *members.State
	seals       *seals.State
	tells       []catalog.Tell      // the latest of each kind in catalog.Tells; replaced, never changed
	notes       map[string]KeptNote // replaced, never changed
	tables      *tables.State       // never nil
}

// Generation is one live generation of a job on the shard. Its times are those of its sources: a StageView has those of a stage.
// It is immutable once it was handed out.
type Generation struct {
	ID      crdt.GenerationID
	Name    string
	Meaning [32]byte
	Pinned  []job.Pinned
	Secret  rowid.Secret // of its rows' ids
	Plan    *plan.Plan
	Shards  keyspace.ShardRange // that hold its keys
	// Keyless says that this is shard 0, and not one of those. It has the generation's points and the times that follow from them, but no
	// slots and no outlets, and its later stages are never fed.
	Keyless bool

	// Horizon is the window end at and below which the shard holds nothing; crdt.MinTime at first.
	Horizon int64
	// Watermark is the least watermark of the active sources, Partial the same without those that are left out. Both are of
	// the clock part and never go back. Partial is never below Watermark.
	Watermark, Partial int64
	Excluded           []crdt.RegionID // unreachable regions that Partial leaves out as a whole, until the next Reach; sorted
	Absence            Absence         // what Partial leaves out
	// Expired counts records of this region's Advances that the horizon had already passed: it is a metric, and not part of
	// any digest.
	Expired uint64
	dropped *droppedDeletes // nil before the first; replaced, never changed
	hidden  *hiddenEvents   // nil before the first Hide; replaced, never changed

	self [1]crdt.RegionID // this region, as a list; set only if the generation is regional

	outboxes outbox.Set

	origins map[crdt.RegionID]*originState

	edges   []edge // by number; replaced, never changed
	queried bool   // see Queried
	oldest  *int64 // see Dropped; nil before the first row
	steps   steps  // zero unless the job is consistent
}

// originState is what a generation holds of one origin: of all sources whose logs are in one region.
type originState struct {
	declared bool   // its sources are known; else its watermark is crdt.MinTime
	copy     uint32 // which copy readers and Advances use
	next     uint32 // the number of the next staged copy
	staged   *staged
	sources  sourceList
	eras     Ring
	inEra    uint64        // how many marks the latest era has after its first row
	moved    sourceMarkRow // by the running command

	beganEmpty bool            // see beginsEmpty and endsCopy
	copiedAt   catalog.Offsets // see CopiedAt
	failures   uint64          // see ConversionFailures
}

// staged is a copy that is being filled.
type staged struct{ copy, chunks uint32 }

// SourceState is the shard's progress in one source.
type SourceState struct {
	Source  crdt.Source
	Point   crdt.Point
	First   *crdt.Point // where it began; nil if the source came by a state join and nobody has said yet
	Idle    bool        // flagged idle at Point
	Through int64       // as in the Idle that has flagged it
	Ring                // of its marks that are in no era; see ringmarks.go
	// Expired counts the expired records that this region's workers have read of it.
	Expired uint64

	superseded bool // see Generation.Superseded
	clock      bool // see Generation.IsClock
}

// Superseded is Generation.Superseded without a search.
func (s *SourceState) Superseded() bool { return s.superseded }

// Unread reports whether the source is still at its first point.
func (s *SourceState) Unread() bool { return s.First != nil && s.Point == *s.First }

func newState() *State {
	return &State{Format: format.Newest, generations: map[crdt.GenerationID]*Generation{}, catalog: catalog.New(), regions: &members.State{},
		seals: &seals.State{}, tables: tables.New(), tells: lists.Map(catalog.Tells, func(k catalog.TellKind) catalog.Tell { return k.New() })}
}

// Generations lists the live generations in order of their ids.
func (s *State) Generations() []*Generation { return lists.Map(s.ids, s.Generation) }

// setGeneration adds a generation or replaces it, or with nil removes it.
func (s *State) setGeneration(id crdt.GenerationID, g *Generation) {
	i, known := slices.BinarySearchFunc(s.ids, id, func(a, b crdt.GenerationID) int { return bytes.Compare(a[:], b[:]) })
	s.generations[id] = g
	switch {
	case g == nil:
		delete(s.generations, id)
		s.ids = slices.DeleteFunc(slices.Clone(s.ids), func(other crdt.GenerationID) bool { return other == id })
	case !known:
		s.ids = slices.Insert(slices.Clip(s.ids), i, id)
	}
}

func byID(generations map[crdt.GenerationID]*Generation) []*Generation {
	list := slices.AppendSeq(slices.Grow([]*Generation(nil), len(generations)), maps.Values(generations))
	slices.SortFunc(list, func(a, b *Generation) int { return bytes.Compare(a.ID[:], b.ID[:]) })
	return list
}

// Generation returns a live generation, nil for an unknown one.
func (s *State) Generation(id crdt.GenerationID) *Generation { return s.generations[id] }

// Catalog returns the region's copy of the catalog. It is empty on every shard but 0.
func (s *State) Catalog() *catalog.Catalog { return s.catalog }

// Told returns the tables that the shard was told of.
func (s *State) Told() *tables.Told { return s.tables.Told }

// Tables returns what the shard holds of tables. It is never nil.
func (s *State) Tables() *tables.State { return s.tables }

// Origins lists the regions that have any state here, sorted.
func (g *Generation) Origins() []crdt.RegionID { return lists.SortedKeys(g.origins) }

// Declared reports whether the sources of a region are known.
func (g *Generation) Declared(region crdt.RegionID) bool {
	origin := g.origins[region]
	return origin != nil && origin.declared
}

// Copy returns the number of the copy that holds an origin's slots.
func (g *Generation) Copy(region crdt.RegionID) uint32 {
	if origin := g.origins[region]; origin != nil {
		return origin.copy
	}
	return 0
}

// Staged returns the number of the copy of an origin that is being filled, if one is: the region's own workers pause that
// origin meanwhile.
func (g *Generation) Staged(region crdt.RegionID) (copy, chunks uint32, ok bool) {
	if origin := g.origins[region]; origin != nil && origin.staged != nil {
		return origin.staged.copy, origin.staged.chunks, true
	}
	return 0, 0, false
}

// clone copies what commands change in place; origins are cloned when one is edited.
func (g *Generation) clone() *Generation {
	c := *g
	c.origins, c.outboxes = maps.Clone(g.origins), slices.Clone(g.outboxes)
	return &c
}

func (origin *originState) clone() *originState {
	c := *origin
	c.sources = origin.sources.clone()
	if origin.staged != nil {
		s := *origin.staged
		c.staged = &s
	}
	return &c
}
