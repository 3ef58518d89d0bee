package shard

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/changecache"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
)

// Config says which shard this is. It must be the same on all replicas and for the life of the shard. Format, Found and Owner
// are only used before the first command.
type Config struct {
	Self    crdt.RegionID
	Regions []crdt.RegionID // all members, Self among them; sorted
	Shard   keyspace.ShardID
	Shards  int
	// Format is the one that the shard begins in; 0 means format.Newest. A node gives Unfounded, and leaves the choice to the log.
	Format uint32
	// Found is the record of ownership that the shard begins with, the same on all replicas. Without one (Self 0) the
	// members are the Regions, numbered in order, and Owner says whether this one owns the shard first, or the first other.
	Found election.Record
	Owner bool
	// Joins says that the region was added to a running deployment: it is not a member of the owned log until the others
	// admit it.
	Joins bool
	// Witness marks the region as a witness, even before the owned log's configuration does.
	Witness bool
	// Witnesses are the other regions that are witnesses. The catalog records their removal; otherwise the shard ignores
	// them.
	Witnesses []crdt.RegionID
	// Marks and PeerEntries replace KeptSourceMarks and KeptPeerEntries in tests.
	Marks, PeerEntries uint64
	// Replaced replaces maxReplaced in tests.
	Replaced int
	// Rounds leaves every change to a feeder, in tests; see Generation.FeedsInline.
	Rounds bool

	unfed func(*Generation) bool // see NewConversion; nil in a Machine
}

// Check fails if the configuration contradicts itself.
func (c *Config) Check() error {
	switch {
	case c.Self.Validate() != nil || !slices.Contains(c.Regions, c.Self):
		return fmt.Errorf("invalid shard configuration: the local region %q must have a valid name, and be one of the regions %q", c.Self, c.Regions)
	case !slices.IsSorted(c.Regions) || len(slices.Compact(slices.Clone(c.Regions))) != len(c.Regions):
		return fmt.Errorf("invalid shard configuration: the regions %q must be sorted and unique", c.Regions)
	case c.Shards < 1 || int(c.Shard) >= c.Shards:
		return fmt.Errorf("invalid shard configuration: shard number %d is out of range for %d shards", c.Shard, c.Shards)
	}
	return nil
}

// Change says what a command changed, for watchers. It is derived, never stored.
type Change struct {
	Generation crdt.GenerationID
	Stage      int                 // that was fed; 0 for the slots that topics give. See Of
	Added      []crdt.Delta        // to slots, or in place of them in a later stage; valid during the call only
	Whole      bool                // anything may have changed: the horizon moved, or a copy was installed
	Restored   bool                // the whole state was replaced by another replica's, without applying the commands here
	Shelved    []crdt.GenerationID // that are not live any more
	Out        PeerEntryKind       // the command's kind of peer entry; 0 if other regions don't need it
	Actor      table.Actor         // PeerTable: whose entry the command is
	Tip        table.Tip           // and the actor's tip after it

	touched []touched
	inline  []touched // the further stages that it has fed
}

// Of returns those of the slots that are a stage's, and whether the change can concern that stage at all.
func (c *Change) Of(stage *plan.Stage) (added []crdt.Delta, concerns bool) {
	switch {
	case c.Stage == 0 && stage.ReadsTopics():
		added, concerns = stage.Own(c.Added), true
	case c.Stage == stage.Number:
		added, concerns = c.Added, true
	}
	for _, t := range c.inline {
		if t.stage.number == stage.Number {
			added, concerns = append(slices.Clip(added), t.deltas...), true
		}
	}
	return added, concerns
}

// storeReader gives commands the store's small values as the previous command left them. A command must remember its own writes. A
// failed read returns nothing and is reported to the Machine, which then discards the command's work.
type storeReader interface {
	Get(key []byte) (value []byte, ok bool)
	// View returns the store with its slots, valid during the command. It is expensive, so few commands use it.
	View() (*keyspace.View, error)
	// Stretches returns what is cached of the sessions in View, or nil.
	Stretches(*StageView) keyspace.Stretches
	// SetCache returns what is cached of a global window's sets in View, or nil.
	SetCache(*StageView) rows.SetCache
	// ChangeCache returns what is cached for an outlet.
	ChangeCache(*OutletView) changecache.Reader
	// Fail tells the Machine that the stored data is unusable.
	Fail(err error)
}

// applier applies one command: it makes the next State and collects the writes.
type applier struct {
	storeReader
	Writes
	cfg           *Config
	before        *State
	st            *State // the next state; what it shares with the last is cloned before it changes
	index         uint64
	raw           []byte // the command's encoding
	edited        map[crdt.GenerationID]*Generation
	touched       map[touchedOrigin]*originState
	catalogEdited bool
	headChanged   bool
	near          place  // of the source that was looked up last
	records       []byte // keys and values of sources, so that each needs no buffer of its own

	res    Result
	change Change
}

const (
	// sourceRecordBytes is enough for most keys and values of sources.
	sourceRecordBytes = 192
	// maxRecords is the size of a buffer for them.
	maxRecords = 16 << 10
	// markBytes is enough for most entries of a sourceMarkRow.
	markBytes = 24
)

type touchedOrigin struct {
	generation crdt.GenerationID
	region     crdt.RegionID
}

// apply is the state machine. It takes a state, the stored rows and the command at index, and returns the next state, the
// writes, the result, and the change for watchers. raw is the command's encoding, for the chain. The given state is not
// modified, except for its outboxes' dirty rows, which only the newest state may use.
func apply(cfg *Config, st *State, stored storeReader, index uint64, raw []byte, c Command) (*State, Writes, Result, Change) {
	a := newApplier(cfg, st, stored, index, raw)
	if f := uint32(commandFormat(c)); f > st.Format {
		a.end(Malformed, "a command of format %d, in force is %d", f, st.Format)
	} else {
		rules[kind(c)].apply(a, c)
		a.feedInline()
	}
	a.conclude()
	return a.st, a.Writes, a.res, a.change
}

// newApplier begins the command at index.
func newApplier(cfg *Config, st *State, stored storeReader, index uint64, raw []byte) *applier {
	next := *st
	next.Index = index
	next.generations = maps.Clone(st.generations)
	a := &applier{cfg: cfg, storeReader: stored, before: st, st: &next, index: index, raw: raw, res: Result{Index: index},
		edited: map[crdt.GenerationID]*Generation{}, touched: map[touchedOrigin]*originState{}}
	a.Writes = newWrites()
	a.records = a.buffers.records[:0]
	if st.Index == 0 {
		a.Set(identityKey(), cfg.identity())
		a.Set(ownedlog.Key(), next.own.Append(nil))
		if st.Founded() {
			a.setFormat(st.Format)
		}
	}
	return a
}

// conclude writes what the command has edited, and extends the hash chain.
func (a *applier) conclude() {
	a.finish()
	h := xxh3.New()
	_, _ = h.Write(a.before.Chain[:])
	_, _ = h.Write(a.raw)
	_, _ = h.Write([]byte{byte(a.res.Code)})
	a.hashInto(h, a.before.Format)
	a.st.Chain = h.Sum128().Bytes()
}

// end sets the result code.
func (a *applier) end(o Code, reason string, args ...any) {
	a.res.Code = o
	if reason != "" {
		a.res.Reason = fmt.Sprintf(reason, args...)
	}
}

// Duplicate, Refuse and Malformed set the result code for the packages that hold parts of the state.
func (a *applier) Duplicate(reason string, args ...any) { a.end(Duplicate, reason, args...) }

func (a *applier) Refuse(reason string, args ...any) { a.end(Refused, reason, args...) }

func (a *applier) Malformed(reason string, args ...any) { a.end(Malformed, reason, args...) }

func (a *applier) unknown() { a.end(Unknown, "the shard has not been told of this generation") }

// edit returns a live generation as part of the next state, where it may be changed.
func (a *applier) edit(id crdt.GenerationID) *Generation {
	g, ok := a.edited[id]
	if !ok {
		g = a.st.generations[id].clone()
		a.edited[id], a.st.generations[id] = g, g
		a.change.Generation = id
	}
	return g
}

func (a *applier) enterGeneration(g *Generation) {
	a.edited[g.ID] = g
	a.st.setGeneration(g.ID, g)
	a.change.Generation = g.ID
}

// origin returns an origin of an edited generation, which may be changed, and creates it if there is none.
func (a *applier) origin(g *Generation, region crdt.RegionID) *originState {
	k := touchedOrigin{g.ID, region}
	origin, ok := a.touched[k]
	if ok {
		return origin
	}
	if old := g.origins[region]; old != nil {
		origin = old.clone()
	} else {
		origin = &originState{next: 1}
	}
	a.touched[k], g.origins[region] = origin, origin
	return origin
}

func (a *applier) editCatalog() *catalog.Catalog {
	if !a.catalogEdited {
		a.st.catalog, a.catalogEdited = a.st.catalog.Clone(), true
	}
	return a.st.catalog
}

// PeerEntryKind says what kind of command a PeerEntry stands for. Only commands that changed what regions share have one: a
// forwarded duplicate would bounce between regions forever.
type PeerEntryKind uint8

// The kinds of peer entries. The numbers are on disk.
const (
	PeerAdvance PeerEntryKind = iota + 1
	PeerSources
	PeerHorizon
	PeerInstall // only a notice: a peer takes the origin's state
	PeerTable   // one more entry of an actor's history; see PeerEntry.Mark
)

// KeptPeerEntries is how many indexes back the peer entries reach. A peer that is further behind takes the state instead.
const KeptPeerEntries = 1 << 20

// PeerReach returns how many indexes back the peer entries reach.
func (c *Config) PeerReach() uint64 { return cmp.Or(c.PeerEntries, KeptPeerEntries) }

// peerEntryClears is how often old peer entries are cleared within that many indexes.
const peerEntryClears = 1 << 8

// forPeers marks this command as one that other regions want.
func (a *applier) forPeers(k PeerEntryKind) {
	a.Set(keyspace.PeerEntryKey(a.index), []byte{byte(k)})
	a.change.Out = k
}

// ForPeers implements tables.Shard.
func (a *applier) ForPeers(actor table.Actor, m table.Tip) {
	a.change.Out, a.change.Actor, a.change.Tip = PeerTable, actor, m
	a.Set(keyspace.PeerEntryKey(a.index), PeerEntry{Kind: PeerTable, Actor: actor, Tip: m}.append(nil))
}

// finish writes the records of what was edited.
func (a *applier) finish() {
	for _, g := range byID(a.edited) {
		if g = a.st.generations[g.ID]; g == nil {
			continue
		}
		a.Set(headKey(g.ID), g.appendHead(make([]byte, 0, 160)))
		for _, region := range g.Origins() {
			if origin := a.touched[touchedOrigin{g.ID, region}]; origin != nil {
				a.storeMoved(g, region, origin)
				origin.sources.seal()
				a.Set(originKey(g.ID, region), origin.appendHead(nil))
			}
		}
	}
	if a.headChanged {
		a.Set(reachKey(), catalog.AppendRegions([]byte{catalog.RecordVersion}, a.st.Unreachable))
	}
	if reach := a.cfg.PeerReach(); a.index%max(reach/peerEntryClears, 1) == 0 && a.index > reach {
		a.Clear(keyspace.PeerEntryKey(0), keyspace.PeerEntryKey(a.index-reach))
	}
}

// putSource replaces the state of a source in an edited generation, and writes its record.
func (a *applier) putSource(g *Generation, st SourceState) {
	st.clock = g.IsClock(st.Source)
	a.near = a.origin(g, st.Source.Region).sources.put(st, a.near)
	if cap(a.records)-len(a.records) < sourceRecordBytes {
		a.records = make([]byte, 0, maxRecords)
	}
	start := len(a.records)
	a.records = appendSourceKey(a.records, g.ID, st.Source)
	value := len(a.records)
	a.records = st.append(a.records)
	a.Set(slices.Clip(a.records[start:value]), slices.Clip(a.records[value:]))
}
