// Package catalog is the catalog, from which a region's shards learn of jobs, tables, regions and seals. It is a function of a set
// of entries, which only grows. It is pure: its commands decide what is added, and region/shard stores it.
package catalog

import (
	"maps"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace/table"
)

// Decided is a source of this region, the first point that was decided for it, and in which log.
type Decided struct {
	crdt.SourcePoint
	// TopicID is the log's own id for the topic, at most MaxTopicID bytes, or "" if it has none. A recreated topic has a
	// different one.
	TopicID string
}

// Compare orders the records of sources.
func (d Decided) Compare(s crdt.Source) int { return crdt.CompareSources(d.Source, s) }

// AppendTo appends all but the source.
func (d *Decided) AppendTo(b []byte) []byte {
	return wire.AppendBytes(AppendPoint(b, d.Point), d.TopicID)
}

// Read decodes what AppendTo wrote.
func (d *Decided) Read(r *Reader) { d.Point, d.TopicID = r.Point(), r.Text(MaxTopicID) }

// Stopped is a source that its region has stopped.
type Stopped struct {
	Source crdt.Source
	Reason string
	Cause  string // a log.Cause; "" if none was recorded
}

// Compare orders the records of sources.
func (x Stopped) Compare(s crdt.Source) int { return crdt.CompareSources(x.Source, s) }

// Catalog is a region's copy of the catalog's entries and what the region itself has recorded beside it. It is immutable once
// handed out; callers change nothing in it.
type Catalog struct {
	entries []Entry          // see compareOrder
	sums    []uint64         // for each entry, a hash of the ids up to it
	live    map[string]Entry // name to the entry as it stands: file of the last update, Generation of the first; see also unfixEpochs
	decided map[crdt.GenerationID][]Decided
	stopped map[crdt.GenerationID][]Stopped
	tables  map[string]Entry // the live ones by name, each as it was added
	regions map[crdt.RegionID]Stage
	seals   map[crdt.Source]*Seal
	// The stamps of the last entries about a table, a region and a seal, or restatedAt where that is later.
	tableAt          table.ID
	regionAt, sealAt crdt.GenerationID
	restatedAt       crdt.GenerationID             // the stamp of the last entry that may have changed anything; see restate
	changed          map[EntryOp]crdt.GenerationID // the stamp of the last entry since then with each op

	tips      map[subject]crdt.GenerationID // the last entry of the version that stands
	agreed    map[crdt.GenerationID]bool    // see Agreement.Versions
	forked    map[subject]bool              // never changed once the catalog is built
	conflicts []Conflict                    // likewise

	shelved, purged map[crdt.GenerationID]bool // generations and tables
	merged          bool                       // see Copied
	lastCopied      crdt.GenerationID          // the highest id of a copied entry
	writer          *Writer                    // set only while Decide runs
	parts
}

// New returns a catalog without entries.
func New() *Catalog {
	return &Catalog{live: map[string]Entry{}, decided: map[crdt.GenerationID][]Decided{}, stopped: map[crdt.GenerationID][]Stopped{},
		tables: map[string]Entry{}, regions: map[crdt.RegionID]Stage{}, seals: map[crdt.Source]*Seal{},
		changed: map[EntryOp]crdt.GenerationID{}, tips: map[subject]crdt.GenerationID{}, forked: map[subject]bool{},
		agreed: map[crdt.GenerationID]bool{}, shelved: map[crdt.GenerationID]bool{}, purged: map[crdt.GenerationID]bool{}}
}

// Position returns the position of the last entry, 0 before the first.
func (r *Catalog) Position() uint64 { return uint64(len(r.entries)) }

// LastID returns the id of the last entry, zero before the first.
func (r *Catalog) LastID() crdt.GenerationID {
	if len(r.entries) == 0 {
		return crdt.GenerationID{}
	}
	return r.entries[len(r.entries)-1].ID()
}

// Fingerprint identifies the entries up to a position, so that regions can compare their catalogs. It is 0 if there is no such entry.
func (r *Catalog) Fingerprint(position uint64) uint64 {
	if position == 0 || position > r.Position() {
		return 0
	}
	if e := r.entries[position-1]; e.ID() == e.stamp() { // copied entries are compared by their epochs
		return e.Epoch
	}
	return r.sums[position-1]
}

// Holds reports whether the catalog has the same entries up to a position as one with that Fingerprint.
func (r *Catalog) Holds(fingerprint, position uint64) bool {
	return position <= r.Position() && (position == 0 || r.Fingerprint(position) == fingerprint)
}

// PositionOf returns the position of the entry with an id, 0 if the catalog does not have it.
func (r *Catalog) PositionOf(id crdt.GenerationID) uint64 {
	i, found := slices.BinarySearchFunc(r.entries, id, func(e Entry, id crdt.GenerationID) int { return compareOrder(e.ID(), id) })
	if !found {
		return 0
	}
	return uint64(i) + 1
}

// After lists the entries above a position.
func (r *Catalog) After(position uint64) []Entry {
	return r.entries[min(position, r.Position()):]
}

// Jobs lists the live generations by name, each as its last entry left it.
func (r *Catalog) Jobs() []Entry {
	return lists.Map(lists.SortedKeys(r.live), func(name string) Entry { return r.live[name] })
}

// Live returns how many jobs are live.
func (r *Catalog) Live() int { return len(r.live) }

// Job returns a live generation by the name of its entry. Serving takes the name of a job.
func (r *Catalog) Job(name string) (Entry, bool) {
	e, ok := r.live[name]
	return e, ok
}

// Decided lists this region's sources of a generation with their first points, in source order.
func (r *Catalog) Decided(id crdt.GenerationID) []Decided { return r.decided[id] }

// HasDecided reports whether the region has decided a generation's sources. It may have none, if the topics exist only in other regions.
func (r *Catalog) HasDecided(id crdt.GenerationID) bool {
	_, ok := r.decided[id]
	return ok
}

// Stopped lists the stopped sources of a generation, in source order.
func (r *Catalog) Stopped(id crdt.GenerationID) []Stopped { return r.stopped[id] }

// Clone returns a catalog that may be changed.
func (r *Catalog) Clone() *Catalog {
	c := *r
	c.entries, c.sums = slices.Clip(r.entries), slices.Clip(r.sums)
	c.live, c.tables, c.regions, c.seals = maps.Clone(r.live), maps.Clone(r.tables), maps.Clone(r.regions), maps.Clone(r.seals)
	c.decided, c.stopped = maps.Clone(r.decided), maps.Clone(r.stopped)
	c.changed, c.tips, c.agreed = maps.Clone(r.changed), maps.Clone(r.tips), maps.Clone(r.agreed)
	c.shelved, c.purged = maps.Clone(r.shelved), maps.Clone(r.purged)
	return &c
}

// Next returns the entry that follows the last one, with a new id.
func (r *Catalog) Next(epoch uint64, op EntryOp) Entry {
	e := Entry{Epoch: epoch, Position: r.Position() + 1, Op: op}
	if r.writer != nil {
		r.writer.draw(&e, r.LastID())
	}
	e.Generation = e.ID()
	return e
}

// ending returns the next entry, which ends what a live one has begun.
func (r *Catalog) ending(live Entry, epoch uint64, op EntryOp) Entry {
	e := r.Next(epoch, op)
	e.Generation, e.Name, e.Table = live.Generation, live.Name, live.Table
	e.Meaning, e.Pinned, e.Tag, e.Lineage = live.Meaning, live.Pinned, live.Tag, live.Lineage
	e.Secret = live.Secret
	return e
}

// Enter appends an entry and applies it; the catalog must be a clone.
func (r *Catalog) Enter(e Entry) {
	r.list(e)
	r.changed[e.Op] = e.stamp()
	if s := e.subject(); s != "" {
		r.tips[s] = e.ID()
	}
	ops[e.Op].enter(r, e)
	if e.Lineage != nil {
		r.enterLineage(e)
	}
	if e.Op == JobAdded {
		r.inheritVerdicts(e)
	}
	if e.Op == JobAdded || e.Op == JobUpdated {
		r.unfixEpochs(r.LineageOf(e))
	}
}

// list appends an entry without applying it.
func (r *Catalog) list(e Entry) {
	id := e.ID()
	if !Drawn(id) {
		r.listCopied(e)
	}
	var sum uint64
	if n := len(r.sums); n > 0 {
		sum = r.sums[n-1]
	}
	r.entries, r.sums = append(r.entries, e), append(r.sums, xxh3.HashSeed(id[:], sum))
}

// restate has the shards told of everything again, as of an entry.
func (r *Catalog) restate(e Entry) {
	at := e.stamp()
	r.tableAt, r.regionAt, r.sealAt, r.restatedAt = table.ID(at), at, at, at
	clear(r.changed)
}

// Decide records this region's sources of a generation, in source order; the catalog must be a clone.
func (r *Catalog) Decide(id crdt.GenerationID, list []Decided) { r.decided[id] = list }

// Stop records the stopped sources of a generation, in source order; the catalog must be a clone.
func (r *Catalog) Stop(id crdt.GenerationID, list []Stopped) { r.stopped[id] = list }

// Sort brings what was recorded into source order; the catalog must be a clone.
func (r *Catalog) Sort() {
	for _, list := range r.decided {
		slices.SortFunc(list, func(a, b Decided) int { return a.Compare(b.Source) })
	}
	for _, list := range r.stopped {
		slices.SortFunc(list, func(a, b Stopped) int { return a.Compare(b.Source) })
	}
}
